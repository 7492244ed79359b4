package maelstrom

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	"quorumlab/lab/workload"
	"quorumlab/linearizability"
)

// call records one client operation in the history.
type call struct {
	operation
	recorded *workload.Operation
	node     string
	process  int
	request  *request // the operation's request, or nil if it needed none

	time, endTime int64 // timestamps in the history; endTime is zero until the call ends
	result        any   // meaningful only if the operation succeeded
	answer        string
	// ignored explains why Maelstrom's checker would not see this result. It is empty if the
	// checker would see it.
	ignored string
	// unavailable reports whether Maelstrom's availability check would treat the operation as
	// unsuccessful, regardless of its outcome.
	unavailable bool

	line, endLine int // line numbers in the history, set by [driver.events]
}

// begin records the invocation of an operation.
func (c *client) begin(op operation) *call {
	text := op.f
	if op.value != nil {
		text += " " + string(encode(op.value))
	}
	op.client = c.number
	call := &call{operation: op, node: c.nodes[c.server], process: c.process, time: c.tick()}
	call.recorded = c.recorder.Call(c.number, op.number, linearizability.Command{Text: text})
	if op.key != nil {
		call.recorded.Key = fmt.Sprint(op.key)
	}
	c.calls = append(c.calls, call)
	return call
}

// end records the result of an operation. A late reply overwrites the result that was recorded at
// the timeout.
func (c *client) end(call *call, r reply, result any) {
	if r.late {
		call.unavailable = true
		call.ignored = "Maelstrom ignores a reply that arrives after the client's timeout, unless it is only slightly late."
		if call.recorded.Outcome == linearizability.OutcomeFailed { // the original process has moved on to other operations
			call.process = c.newProcess()
		}
	} else if r.outcome == linearizability.OutcomeUnknown {
		c.process = c.newProcess()
	}
	call.request = r.request
	call.endTime = c.tick()
	call.result = result
	call.answer = excerpt(r.text, 200)
	c.recorder.Return(call.recorded, r.outcome, call.answer)
}

// processStep is added to a client's Jepsen process ID whenever the client needs a new ID, as it
// does after an operation with an unknown outcome.
const processStep = 1000

func (c *client) newProcess() int {
	c.processes++
	return c.number + c.processes*processStep
}

// tick returns a timestamp for a new history event. Timestamps are unique, so that they preserve
// the order of simultaneous events.
func (d *driver) tick() int64 {
	d.lastTime = max(int64(d.Now()), d.lastTime+1)
	return d.lastTime
}

func (c *call) succeeded() bool { return c.recorded.Outcome == linearizability.OutcomeOK }

func (c *call) String() string {
	what := c.recorded.Input.String()
	if c.key != nil {
		what += fmt.Sprint(" on key ", c.key)
	}
	return fmt.Sprintf("line %d, %.4fs to %.4fs: %s → %s: %s\n    %s",
		c.line, c.recorded.Called.Seconds(), c.recorded.Ended.Seconds(), clientName(c.client), c.node, what, cmp.Or(c.answer, "(no request needed)"))
}

// event is one line of the history: either the invocation or the completion of an operation.
type event struct {
	*call
	at int64
}

// events returns the history's events in time order, and stores the line numbers in each call.
func (d *driver) events() []event {
	var all []event
	for _, c := range d.calls {
		all = append(all, event{c, c.time})
		if c.endTime != 0 {
			all = append(all, event{c, c.endTime})
		}
	}
	slices.SortFunc(all, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	for i, e := range all {
		if e.at == e.time {
			e.line = i + 1
		} else {
			e.endLine = i + 1
		}
	}
	return all
}

// entry contains the details of an operation's result that appear in a history.
type entry struct {
	process int
	outcome linearizability.Outcome
	result  any
	marks   object
}

// view determines how each operation's result appears in a history, so that the history can be
// rechecked with some results hidden or corrected. Every view produces the same operations on the
// same lines.
type view func(*call) entry

func asObserved(c *call) entry { return entry{c.process, c.recorded.Outcome, c.result, c.marks} }

// withoutIgnored returns a variant of the history that hides the results that Maelstrom's checker
// would ignore, such as late replies. It hides only those ignored for one of the given reasons.
func (v view) withoutIgnored(reasons []string) view {
	const unusedProcesses = 1 << 30 // far above the operation limit, yet fits in a 32-bit int
	return func(c *call) entry {
		switch {
		case !slices.Contains(reasons, c.ignored):
			return v(c)
		case c.f == "read":
			return entry{process: c.process, outcome: linearizability.OutcomeFailed, marks: c.marks}
		}
		return entry{process: unusedProcesses + c.line, outcome: linearizability.OutcomeUnknown}
	}
}

// withoutMarks returns the history entry that v produces for c, but without extra fields such as
// the flag that identifies final reads.
func (v view) withoutMarks(c *call) entry {
	e := v(c)
	e.marks = nil
	return e
}

// history encodes the history in Jepsen's format, as JSON Lines.
func (d *driver) history(v view) []byte {
	var lines bytes.Buffer
	for _, e := range d.events() {
		shown := v(e.call)
		line := object{"process": shown.process, "f": e.f, "time": e.at, "node": e.node, "value": e.value}
		switch {
		case e.at == e.time:
			line["type"] = "invoke"
		case shown.outcome == linearizability.OutcomeOK:
			line["type"], line["value"] = "ok", shown.result
		case shown.outcome == linearizability.OutcomeFailed:
			line["type"], line["error"] = "fail", e.answer
		default:
			line["type"], line["error"] = "info", e.answer
		}
		if e.key != nil {
			line["key"] = e.key
		}
		maps.Copy(line, shown.marks)
		lines.Write(encode(line))
		lines.WriteByte('\n')
	}
	return lines.Bytes()
}

// Counts holds the number of operations with each outcome.
type Counts struct {
	OK      int `json:"ok"`
	Failed  int `json:"failed"`
	Unknown int `json:"unknown"`
}

func (c Counts) all() int { return c.OK + c.Failed + c.Unknown }

func (d *driver) counts() (n Counts) {
	for _, c := range d.calls {
		switch {
		case c.f == "crash": // a client crash is not a real operation
		case c.succeeded():
			n.OK++
		case c.recorded.Outcome == linearizability.OutcomeFailed:
			n.Failed++
		default:
			n.Unknown++
		}
	}
	return n
}
