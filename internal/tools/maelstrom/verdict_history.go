package maelstrom

// This file checks the history against the workload's consistency guarantee.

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

// checkHistory checks the history with package check, so that "quorumlab check" reaches the same
// verdict on the saved history file.
func (d *driver) checkHistory() {
	placeholder, withNulls := d.checkNewKeys()
	defer d.add(placeholder) // add this last, because a consistency violation is more important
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
			d.undecide(fmt.Sprintf("Could not determine whether the history is %s: %s.", r.Promise, d.inRunTerms(r.Reason)))
		default:
			held = append(held, r.Promise)
			if d.Workload == "kafka" && r.Unexamined != "" {
				d.undecide("Maelstrom requires every acknowledged record to be returned by a poll, but " + r.Unexamined + ".")
			}
		}
	}
	d.rest = strings.Join(held, " and ")
}

// levels returns the consistency levels to check, as values of check's --consistency flag.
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

// placeholders lists the default values that programs commonly return for a missing key. No client
// ever writes these values.
var placeholders = []string{"0", "-1", `""`, "false"}

// checkNewKeys finds transactions that read a placeholder value instead of null. It also returns a
// view in which those reads return null, so that this mistake does not hide other violations.
func (d *driver) checkNewKeys() (*finding, view) {
	if d.Workload != "txn-rw-register" {
		return nil, asObserved
	}
	var first *finding
	corrected := make(map[*call]any)
	for _, c := range d.calls {
		var steps [][3]json.RawMessage
		if result, is := c.result.(json.RawMessage); is {
			_ = json.Unmarshal(result, &steps) // the reply has already been validated
		}
		for i, step := range steps {
			if !slices.Contains(placeholders, string(step[2])) {
				continue
			}
			if first == nil {
				detail := fmt.Sprintf("A transaction read %s from key %s, but no client writes that value. Reading a key that has no value must return null.", step[2], step[1])
				first = &finding{Violation: workload.Violation{Invariant: newKeysAreNull, Detail: detail}, stricter: "Maelstrom documents this rule, but does not check it."}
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

// explain adds the findings for a history that violates the workload's guarantee.
func (d *driver) explain(r *check.Result, v view, level string) {
	if len(r.Anomalies) == 0 {
		e := cmp.Or(r.Explanation, &check.Explanation{})
		d.add(d.describe(r, e.Text, d.callsOfCore(append(slices.Clip(r.Core), e.Failed))))
	}
	// Report at most two anomalies: one that Maelstrom also detects, and one that it does not.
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

// explainUnreadable handles an error from package check. Clients write only small integers, so a
// read result that check cannot represent, such as 3.0 instead of 3, is a value that was never
// written.
func (d *driver) explainUnreadable(err error) {
	problem := strings.TrimPrefix(err.Error(), "-: ") // remove the file name that stands for standard input
	calls := d.callsInLines([]int{userfile.LineOf(err)})
	if len(calls) == 0 || !calls[0].succeeded() || calls[0].f != "read" && calls[0].f != "txn" {
		d.undecide("The history cannot be checked: " + problem)
		return
	}
	f := &finding{stricter: calls[0].ignored}
	f.Invariant, f.Detail = d.spec.promise, "A read returned a type of value that no client writes: "+problem+"."
	d.add(f.show(calls[0]))
}

// describe returns a finding for one anomaly or explanation in a check result.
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

// stricterAnomaly explains why Maelstrom might miss an anomaly. It returns "" if Maelstrom would
// detect the anomaly too.
func (d *driver) stricterAnomaly(a check.Anomaly, v view) string {
	if a.Name != "lost" {
		return d.spec.unchecked[a.Name]
	}
	r, err := d.check(v.withoutMarks, d.levels()[0])
	if err != nil || slices.ContainsFunc(r.Anomalies, func(a check.Anomaly) bool { return a.Name == "lost" }) {
		return ""
	}
	return "Maelstrom requires a value to appear only in the very last read, not in every node's final read."
}

// checkWithoutIgnored rechecks the history without the results that Maelstrom's own checker
// ignores, such as late replies. If the violation then disappears, it records in f.stricter why
// Maelstrom might pass the run.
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

// timeOfLoss returns the time at which a lost set element should have been propagated, which is
// usually long before the read that misses it. It returns zero for other anomalies.
func (d *driver) timeOfLoss(a check.Anomaly, witnesses []*call) time.Duration {
	if a.Name != "lost" || len(witnesses) == 0 {
		return 0
	}
	first := witnesses[0]
	if first.value == nil { // the first witness is a read
		return first.recorded.Ended
	}
	return cmp.Or(d.cluster.traffic.firstLossOf(fmt.Sprint(first.value), first.recorded.Called), first.recorded.Ended)
}

var historyNumber = regexp.MustCompile(`\b([cC]lient|at) \d+\b`)

// inRunTerms rewrites a checker's message to use client names instead of Jepsen process IDs, and
// seconds instead of nanoseconds.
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
