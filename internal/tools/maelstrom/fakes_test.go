package maelstrom

// These fake nodes run inside the test process, so a run takes only a few milliseconds. They share
// their state, which makes them correct without exchanging messages. A behaviour plants one bug.

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/tools/maelstrom/process"
)

// behaviour handles a request and returns the reply, or nil to send none.
type behaviour func(n *fakeNode, request object) object

// memory holds the state for all workloads. Its numbers are float64, as decoded from JSON.
type memory struct {
	set       []any
	counter   float64
	values    map[any]any // registers and lists; a list is never modified in place
	logs      map[string][]any
	committed map[string]any
}

func newMemory() *memory {
	return &memory{values: make(map[any]any), logs: make(map[string][]any), committed: make(map[string]any)}
}

// copy copies the state of sets, counters, registers and lists.
func (m *memory) copy() *memory {
	return &memory{set: slices.Clone(m.set), counter: m.counter, values: maps.Clone(m.values)}
}

// fakeCluster is a [process.Runner].
type fakeCluster struct {
	workload  string
	behaviour behaviour
	shared    *memory
	earlier   *memory        // an older state, for behaviours that serve stale data
	counts    map[string]int // requests seen by nth, by type
	waiting   []object       // requests that a behaviour has deferred
}

func (c *fakeCluster) Start(uint64) process.Process {
	return &fakeNode{fakeCluster: c, own: newMemory()}
}
func (c *fakeCluster) Close() {}

type fakeNode struct {
	*fakeCluster
	name    string
	own     *memory
	now     time.Duration
	from    string // the sender of the current message
	printed []delayedLine
}

type delayedLine struct {
	at   time.Duration
	text string
}

func (n *fakeNode) Step(now time.Duration, input []byte) process.Step {
	n.now = now
	for line := range bytes.Lines(input) {
		var m struct {
			Src, Dest string
			Body      object
		}
		if err := json.Unmarshal(line, &m); err != nil {
			panic(err)
		}
		n.name, n.from = m.Dest, m.Src
		m.Body["client"] = m.Src
		if reply := n.behaviour(n, m.Body); reply != nil {
			n.reply(0, m.Body, reply)
		}
	}
	s := process.Step{Next: process.Never}
	n.printed = slices.DeleteFunc(n.printed, func(l delayedLine) bool {
		if l.at > now {
			s.Next = min(s.Next, l.at)
			return false
		}
		s.Stdout = append(s.Stdout, l.text+"\n"...)
		return true
	})
	return s
}

func (n *fakeNode) print(after time.Duration, line string) {
	n.printed = append(n.printed, delayedLine{n.now + after, line})
}

func (n *fakeNode) send(after time.Duration, dest any, body object) {
	n.print(after, string(encode(object{"src": n.name, "dest": dest, "body": body})))
}

// reply sends a reply to request, filling in type and in_reply_to unless the reply already sets them.
func (n *fakeNode) reply(after time.Duration, request, reply object) {
	body := object{"type": fmt.Sprint(request["type"], "_ok"), "in_reply_to": request["msg_id"]}
	maps.Copy(body, reply)
	n.send(after, request["client"], body)
}

// nth counts requests of the given type, and returns true for every nth such request.
func (n *fakeNode) nth(request object, kind string, nth int) bool {
	if request["type"] != kind {
		return false
	}
	n.counts[kind]++
	return n.counts[kind]%nth == 0
}

func failure(code int) object { return object{"type": "error", "code": code} }

func correct(n *fakeNode, request object) object { return n.apply(n.shared, request) }

// apply executes a request against m and returns the reply.
func (n *fakeNode) apply(m *memory, request object) object {
	switch kind := request["type"]; {
	case kind == "init" || kind == "topology":
		return object{}
	case kind == "echo":
		return object{"echo": request["echo"]}
	case kind == "generate":
		m.counter++
		return object{"id": m.counter}
	case kind == "txn":
		steps := request["txn"].([]any)
		for _, step := range steps {
			m.applyStep(step.([]any))
		}
		return object{"txn": steps}
	case n.workload == "lin-kv":
		return m.applyToRegister(request)
	case n.workload == "kafka":
		return m.applyToLog(request)
	case kind == "read":
		return map[string]object{
			"broadcast": {"messages": m.set}, "g-set": {"value": m.set}, "g-counter": {"value": m.counter}, "pn-counter": {"value": m.counter},
		}[n.workload]
	case kind == "broadcast":
		m.set = append(m.set, request["message"])
	case n.workload == "g-set":
		m.set = append(m.set, request["element"])
	default:
		m.counter += request["delta"].(float64)
	}
	return object{}
}

func (m *memory) applyStep(step []any) {
	switch key := step[1]; step[0] {
	case "r":
		step[2] = m.values[key]
	case "w":
		m.values[key] = step[2]
	default:
		list, _ := m.values[key].([]any)
		m.values[key] = append(slices.Clip(list), step[2])
	}
}

func (m *memory) applyToRegister(request object) object {
	key := request["key"]
	switch value, exists := m.values[key]; {
	case request["type"] == "write":
		m.values[key] = request["value"]
	case !exists:
		return failure(keyDoesNotExist)
	case request["type"] == "read":
		return object{"value": value}
	case value != request["from"]:
		return failure(preconditionFailed)
	default:
		m.values[key] = request["to"]
	}
	return object{}
}

func (m *memory) applyToLog(request object) object {
	offsets, _ := request["offsets"].(object)
	switch request["type"] {
	case "send":
		key := request["key"].(string)
		m.logs[key] = append(m.logs[key], request["msg"])
		return object{"offset": len(m.logs[key]) - 1}
	case "poll":
		polled := make(map[string][][]any)
		for key, from := range offsets {
			for offset := int(from.(float64)); offset < len(m.logs[key]); offset++ {
				polled[key] = append(polled[key], []any{offset, m.logs[key][offset]})
			}
		}
		return object{"msgs": polled}
	case "commit_offsets":
		maps.Copy(m.committed, offsets)
		return object{}
	}
	return object{"offsets": m.committed}
}

// editing returns a behaviour that handles requests correctly, but edits its replies to one type of request.
func editing(kind string, edit func(n *fakeNode, reply object)) behaviour {
	return func(n *fakeNode, request object) object {
		reply := correct(n, request)
		if request["type"] == kind && reply["type"] != "error" {
			edit(n, reply)
		}
		return reply
	}
}

// setting returns a behaviour that sets a field, given as JSON, in its replies to one type of request.
func setting(kind, field, value string) behaviour {
	return editing(kind, func(_ *fakeNode, reply object) { reply[field] = json.RawMessage(value) })
}

// sometimes returns a behaviour that uses wrong for every nth request of the given type.
func sometimes(kind string, nth int, wrong behaviour) behaviour {
	return func(n *fakeNode, request object) object {
		if n.nth(request, kind, nth) {
			return wrong(n, request)
		}
		return correct(n, request)
	}
}

// small returns the options for a run of about 100 operations.
func small(workload string) Options {
	o := Defaults()
	o.Workload = workload
	o.Bin = "fake"
	o.Nodes = []string{"n0", "n1"}
	o.Concurrency = "2n"
	o.TimeLimit = 2
	o.Rate = 50
	o.Shrink = 0
	return o
}

func fakeTest(ctx context.Context, t *testing.T, o Options, b behaviour) *test {
	test, err := newTest(ctx, o)
	require.NoError(t, err)
	test.program = &program{runner: func() process.Runner {
		return &fakeCluster{workload: o.Workload, behaviour: b, shared: newMemory(), earlier: newMemory(), counts: make(map[string]int)}
	}}
	return test
}

// runFakes runs a complete test on fake nodes, including output files and shrinking.
func runFakes(t *testing.T, o Options, b behaviour) (*Report, string) {
	r, err := fakeTest(t.Context(), t, o, b).execute()
	require.NoError(t, err)
	return r, r.Text(strings.ToLower)
}

// runFakesOnce runs one seed on fake nodes without repeating it, and returns the run and its report text.
func runFakesOnce(t *testing.T, o Options, b behaviour) (*run, string) {
	test := fakeTest(t.Context(), t, o, b)
	r := test.run(test.Options, o.Seed, nil)
	require.NoError(t, r.Err)
	report := Report{Workload: o.Workload, Summary: test.summary(r), Seeds: make([]SeedResult, 1), command: o.Command}
	return r, report.Text(strings.ToLower)
}
