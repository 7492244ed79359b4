package maelstrom

// The check of a workload's promise.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorumlab/internal/text/userfile"
	"quorumlab/internal/tools/check"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
)

// checkHistory gives the history to the command check, so that it has the same verdict on the file.
func (d *driver) checkHistory() {
	placeholder, withNulls := d.checkNewKeys()
	defer d.add(placeholder) // a violation of the promise matters more
	var held []string
	for _, level := range d.levels() {
		r, err := d.check(withNulls, level)
		if err != nil {
			d.explainUnreadable(err)
			return
		}
		d.checked = r
		switch r.Outcome {
		case linearizability.VerdictViolation:
			d.explain(r, withNulls, level)
			return
		case linearizability.VerdictUnknown:
			d.undecide(fmt.Sprintf("It is not known whether the history is %s: %s.", r.Promise, d.inRunTerms(r.Reason)))
		default:
			held = append(held, r.Promise)
			if d.Workload == "kafka" && r.Unexamined != "" {
				d.undecide("Maelstrom requires that some poll returns each acknowledged record, but " + r.Unexamined + ".")
			}
		}
	}
	d.rest = strings.Join(held, " and ")
}

// levels returns the values of check's flag --consistency.
func (o *Options) levels() []string {
	if strings.HasPrefix(o.Workload, "txn-") {
		return o.ConsistencyModels
	}
	return []string{"linearizable"}
}

func (d *driver) check(v view, level string) (*check.Result, error) {
	return check.File("-", check.Options{
		Model: d.spec.model, Consistency: level, Timeout: time.Minute, Stdin: bytes.NewReader(d.history(v)),
		Note: func(string) {}, Working: func(string) func() { return func() {} },
	})
}

// placeholders are what programs return for a missing key by default. No client writes them.
var placeholders = []string{"0", "-1", `""`, "false"}

// checkNewKeys looks for transactions that read a placeholder from a register. It also returns a view
// in which they have read null, so that this mistake doesn't hide others.
func (d *driver) checkNewKeys() (*finding, view) {
	if d.Workload != "txn-rw-register" {
		return nil, asObserved
	}
	var first *finding
	corrected := make(map[*call]any)
	for _, c := range d.calls {
		var steps [][3]json.RawMessage
		if result, is := c.result.(json.RawMessage); is {
			_ = json.Unmarshal(result, &steps) // it fits
		}
		for i, step := range steps {
			if !slices.Contains(placeholders, string(step[2])) {
				continue
			}
			if first == nil {
				detail := fmt.Sprintf("A transaction read %s from key %s, which no client writes. A read of a key without a value must return null.", step[2], step[1])
				first = &finding{Violation: workload.Violation{Invariant: newKeysAreNull, Detail: detail}, stricter: "Maelstrom states this rule, but doesn't check it."}
				first.show(c)
			}
			steps[i][2] = json.RawMessage("null")
			corrected[c] = steps
		}
	}
	return first, func(c *call) entry {
		e := asObserved(c)
		if steps, is := corrected[c]; is {
			e.result = steps
		}
		return e
	}
}

// explain adds the findings for a history that breaks its promise.
func (d *driver) explain(r *check.Result, v view, level string) {
	if len(r.Anomalies) == 0 {
		e := cmp.Or(r.Explanation, &check.Explanation{})
		d.add(d.describe(r, e.Text, d.callsOfCore(append(slices.Clip(r.Core), e.Failed))))
	}
	// One anomaly that Maelstrom knows is shown, and one that it doesn't know.
	for _, a := range r.Anomalies {
		stricter := d.stricterAnomaly(a, v)
		if !slices.ContainsFunc(d.findings, func(f *finding) bool { return (f.stricter == "") == (stricter == "") }) {
			f := d.describe(r, a.Text, d.callsInLines(a.Lines))
			f.stricter = stricter
			f.focus = d.timeOfLoss(a, f.witnesses)
			d.add(f)
		}
	}
	if i := slices.IndexFunc(d.findings, func(f *finding) bool { return f.stricter == "" }); i >= 0 {
		d.checkWithoutIgnored(d.findings[i], v, level)
	}
}

// explainUnreadable handles an error of check. Clients write only small integers, so a read that check
// can't represent, such as 3.0 for 3, has returned a value that was never written.
func (d *driver) explainUnreadable(err error) {
	problem := strings.TrimPrefix(err.Error(), "-: ") // the name of standard input
	calls := d.callsInLines([]int{userfile.LineOf(err)})
	if len(calls) == 0 || !calls[0].succeeded() || calls[0].f != "read" && calls[0].f != "txn" {
		d.undecide("The history can't be checked: " + problem)
		return
	}
	f := &finding{stricter: calls[0].ignored}
	f.Invariant, f.Detail = d.spec.promise, "A read returned a kind of value that no client writes: "+problem+"."
	d.add(f.show(calls[0]))
}

// describe returns the finding for a part of check's result.
func (d *driver) describe(r *check.Result, text string, witnesses []*call) *finding {
	f := &finding{Violation: workload.Violation{Invariant: d.spec.promise, Detail: "The history is not " + r.Promise + "."}}
	if text != "" {
		f.Detail += "\n" + d.inRunTerms(strings.TrimSpace(text))
	}
	f.Detail += d.services.staleResponseDuring(witnesses)
	return f.show(witnesses...)
}

func (d *driver) callsInLines(lines []int) []*call {
	return slices.DeleteFunc(slices.Clone(d.calls), func(c *call) bool {
		return !slices.Contains(lines, c.line) && !slices.Contains(lines, c.endLine)
	})
}

func (d *driver) callsOfCore(core []json.RawMessage) []*call {
	times := make(map[int64]bool)
	for _, record := range core {
		var op struct{ Call int64 }
		if json.Unmarshal(record, &op) == nil {
			times[op.Call] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(d.calls), func(c *call) bool { return !times[c.time] })
}

// stricterAnomaly says why Maelstrom may miss an anomaly, or returns nothing.
func (d *driver) stricterAnomaly(a check.Anomaly, v view) string {
	if a.Name != "lost" {
		return d.spec.unchecked[a.Name]
	}
	r, err := d.check(v.withoutMarks, d.levels()[0])
	if err != nil || slices.ContainsFunc(r.Anomalies, func(a check.Anomaly) bool { return a.Name == "lost" }) {
		return ""
	}
	return "Maelstrom needs a value only in the last of all reads, not in the final read of every node."
}

// checkWithoutIgnored finds out whether a violation depends on results that Maelstrom ignores.
func (d *driver) checkWithoutIgnored(f *finding, v view, level string) {
	var reasons []string
	for _, c := range slices.Concat(f.witnesses, d.calls) {
		if c.ignored != "" && !slices.Contains(reasons, c.ignored) {
			reasons = append(reasons, c.ignored)
		}
	}
	holdsWithout := func(reasons ...string) bool {
		r, err := d.check(v.withoutIgnored(reasons), level)
		return err == nil && r.Outcome == linearizability.VerdictOK
	}
	if len(reasons) == 0 || !holdsWithout(reasons...) {
		return
	}
	d.rest = d.checked.Promise
	f.stricter = strings.Join(reasons, " ")
	if len(reasons) == 1 {
		return
	}
	if i := slices.IndexFunc(reasons, func(reason string) bool { return holdsWithout(reason) }); i >= 0 {
		f.stricter = reasons[i]
	}
}

// timeOfLoss returns when a value that a set has lost should have spread, or zero for other
// anomalies. The read that misses the value comes long after that.
func (d *driver) timeOfLoss(a check.Anomaly, witnesses []*call) time.Duration {
	if a.Name != "lost" || len(witnesses) == 0 {
		return 0
	}
	first := witnesses[0]
	if first.value == nil { // a read
		return first.recorded.Ended
	}
	return cmp.Or(d.cluster.traffic.firstLossOf(fmt.Sprint(first.value), first.recorded.Called), first.recorded.Ended)
}

var historyNumber = regexp.MustCompile(`\b([cC]lient|at) \d+\b`)

// inRunTerms replaces the processes and the nanoseconds of the history in a text.
func (d *driver) inRunTerms(text string) string {
	return historyNumber.ReplaceAllStringFunc(text, func(words string) string {
		word, digits, _ := strings.Cut(words, " ")
		n, _ := strconv.ParseInt(digits, 10, 64)
		if word != "at" {
			return word + " " + clientName(int(n%processStep))
		}
		if slices.ContainsFunc(d.calls, func(c *call) bool { return c.time == n || c.endTime == n }) {
			return fmt.Sprintf("at %.4fs", time.Duration(n).Seconds())
		}
		return words
	})
}
