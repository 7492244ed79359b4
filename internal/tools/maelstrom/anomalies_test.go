package maelstrom

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/check"
)

// The following behaviours plant bugs in the fake nodes.

func unreplicated(n *fakeNode, request object) object { return n.apply(n.own, request) }

func forgetting(n *fakeNode, request object) object { return n.apply(n.shared.copy(), request) }

func silent(*fakeNode, object) object { return nil }

func twice(n *fakeNode, request object) object {
	correct(n, request)
	return correct(n, request)
}

func rejecting(code int) behaviour { return func(*fakeNode, object) object { return failure(code) } }

// failingAfterApplying applies a request, and then replies with an error after the given delay.
func failingAfterApplying(after time.Duration) behaviour {
	return func(n *fakeNode, request object) object {
		correct(n, request)
		n.reply(after, request, failure(11))
		return nil
	}
}

// delaying delays the replies of behaviour b.
func delaying(after time.Duration, b behaviour) behaviour {
	return func(n *fakeNode, request object) object {
		n.reply(after, request, b(n, request))
		return nil
	}
}

func isReadOnly(request object) bool {
	steps, _ := request["txn"].([]any)
	return request["type"] == "read" || steps != nil && !slices.ContainsFunc(steps, func(step any) bool { return step.([]any)[0] != "r" })
}

// stale serves read-only requests from the state before the most recent update.
func stale(n *fakeNode, request object) object {
	if isReadOnly(request) {
		return n.apply(n.earlier, request)
	}
	n.earlier = n.shared.copy()
	return correct(n, request)
}

// inBatches collects size transactions, and then passes them to perform as one batch.
func inBatches(size int, perform func(m *memory, txns [][]any)) behaviour {
	return func(n *fakeNode, request object) object {
		if request["type"] != "txn" {
			return correct(n, request)
		}
		if n.waiting = append(n.waiting, request); len(n.waiting) < size {
			return nil
		}
		var txns [][]any
		for _, r := range n.waiting {
			txns = append(txns, r["txn"].([]any))
		}
		perform(n.shared, txns)
		for _, r := range n.waiting {
			n.reply(0, r, object{"txn": r["txn"]})
		}
		n.waiting = nil
		return nil
	}
}

// interleaved executes the transactions' steps in a random interleaving, without any isolation.
func interleaved(m *memory, txns [][]any) {
	r := rand.New(rand.NewPCG(uint64(len(m.values)), uint64(len(txns[0]))))
	for txns = slices.Clone(txns); len(txns) > 0; {
		i := r.IntN(len(txns))
		m.applyStep(txns[i][0].([]any))
		txns[i] = txns[i][1:]
		txns = slices.DeleteFunc(txns, func(steps []any) bool { return len(steps) == 0 })
	}
}

// onOneSnapshot runs all transactions against the same snapshot, and never aborts any of them.
func onOneSnapshot(m *memory, txns [][]any) {
	snapshot := m.copy()
	for _, steps := range txns {
		private := snapshot.copy()
		for _, step := range steps {
			if s := step.([]any); s[0] != "r" {
				m.applyStep(s)
			}
			private.applyStep(step.([]any))
		}
	}
}

func writesKey(steps []any, key any) bool {
	return slices.ContainsFunc(steps, func(step any) bool { return step.([]any)[0] != "r" && step.([]any)[1] == key })
}

// withSnapshotIsolation runs two transactions against the same snapshot, unless they write the same key.
func withSnapshotIsolation(m *memory, txns [][]any) {
	if slices.ContainsFunc(txns[0], func(step any) bool {
		key := step.([]any)[1]
		return writesKey(txns[0], key) && writesKey(txns[1], key)
	}) {
		onOneSnapshot(m, txns[:1])
		txns = txns[1:]
	}
	onOneSnapshot(m, txns)
}

// readingAhead applies the transactions in order. However, if a transaction reads a key without writing it, the
// read returns the key's value at the end of the batch.
func readingAhead(m *memory, txns [][]any) {
	for i := range txns {
		onOneSnapshot(m, txns[i:i+1])
	}
	for _, steps := range txns {
		for _, step := range steps {
			if !writesKey(steps, step.([]any)[1]) {
				m.applyStep(step.([]any))
			}
		}
	}
}

// blindToOwnWrites serves a transaction's reads from the state before the transaction.
func blindToOwnWrites(n *fakeNode, request object) object {
	before := n.shared.copy()
	reply := correct(n, request)
	steps, _ := reply["txn"].([]any)
	for _, step := range steps {
		if s := step.([]any); s[0] == "r" {
			before.applyStep(s)
		}
	}
	return reply
}

// readingOwnFuture serves a transaction's reads from the state after the transaction.
func readingOwnFuture(n *fakeNode, request object) object {
	reply := correct(n, request)
	steps, _ := reply["txn"].([]any)
	for _, step := range steps {
		if s := step.([]any); s[0] == "r" {
			n.shared.applyStep(s)
		}
	}
	return reply
}

// editingReads applies edit to the value of every read in a transaction.
func editingReads(edit func(value any) any) behaviour {
	return editing("txn", func(_ *fakeNode, reply object) {
		for _, step := range reply["txn"].([]any) {
			if s := step.([]any); s[0] == "r" {
				s[2] = edit(s[2])
			}
		}
	})
}

// editingPolls applies edit to each key's records in a poll response.
func editingPolls(edit func(records [][]any) [][]any) behaviour {
	return editing("poll", func(_ *fakeNode, reply object) {
		polled := reply["msgs"].(map[string][][]any)
		for key, records := range polled {
			polled[key] = edit(records)
		}
	})
}

// shiftingPolls shifts every requested poll offset except 0 by the given amount.
func shiftingPolls(by float64) behaviour {
	return func(n *fakeNode, request object) object {
		offsets, _ := request["offsets"].(object)
		for key, offset := range offsets {
			if request["type"] == "poll" && offset != 0.0 {
				offsets[key] = offset.(float64) + by
			}
		}
		return correct(n, request)
	}
}

func without(offset int) func([][]any) [][]any {
	return func(records [][]any) [][]any {
		return slices.DeleteFunc(records, func(record []any) bool { return record[0] == offset })
	}
}

func asFloat(value any) any {
	if value == nil {
		return nil
	}
	return json.RawMessage(fmt.Sprint(value, ".0"))
}

func atLevel(level string) func(*Options) {
	return func(o *Options) {
		o.ConsistencyModels = []string{level}
		o.Nodes, o.Concurrency = o.Nodes[:1], "8"
		o.KeyCount, o.MaxTxnLength, o.Rate = 3, 6, 100
	}
}

// anomalies contains a faulty node for each failure that Maelstrom's checkers report, under Maelstrom's name
// for it, and for each of our additional rules. The want field is either an anomaly name from package check or
// a substring of the report.
var anomalies = []struct {
	workload, name string
	behaviour      behaviour
	want           string
	stricter       bool
	options        func(*Options)
}{
	// These cases cover Maelstrom's stats and availability checkers.
	{workload: "g-set", name: "no add succeeds", behaviour: sometimes("add", 1, rejecting(10)), want: "No add request succeeded"},
	{workload: "lin-kv", name: "no cas succeeds", behaviour: sometimes("cas", 1, rejecting(22)), want: "No cas request succeeded", options: func(o *Options) { o.Rate = 200 }},
	{workload: "kafka", name: "no commit succeeds", behaviour: sometimes("commit_offsets", 1, rejecting(10)), want: "No commit_offsets request succeeded"},
	{workload: "echo", name: "all replies malformed", behaviour: setting("echo", "msg_id", "null"), want: `has a non-integer "msg_id" field`},
	{workload: "unique-ids", name: "total availability", behaviour: sometimes("generate", 50, rejecting(11)), want: "but 100 % are required", options: func(o *Options) { o.Availability = "total" }},
	{workload: "unique-ids", name: "some availability", behaviour: sometimes("generate", 2, rejecting(13)), want: "but 60 % are required", options: func(o *Options) { o.Availability = "0.6" }},
	{workload: "unique-ids", name: "late reply counts as unavailable", behaviour: sometimes("generate", 50, delaying(5*time.Second, correct)), want: "arrived after the client's timeout of 5s", options: func(o *Options) { o.Availability = "total" }},
	{workload: "kafka", name: "poll without commit is unavailable", behaviour: sometimes("commit_offsets", 2, rejecting(13)), want: "only if its commit also succeeds", options: func(o *Options) { o.Availability = "0.99" }},

	{workload: "echo", name: "wrong echo", behaviour: sometimes("echo", 50, setting("echo", "echo", `"x"`)), want: "wrong-echo"},
	{workload: "echo", name: "missing echo", behaviour: sometimes("echo", 50, silent), want: "but 100 % are required", options: func(o *Options) { o.Availability = "0.5" }},
	{workload: "unique-ids", name: "duplicated", behaviour: unreplicated, want: "duplicate"},
	{workload: "unique-ids", name: "duplicated late", behaviour: sometimes("generate", 20, delaying(5*time.Second, setting("generate", "id", "1"))), want: "duplicate", stricter: true, options: func(o *Options) { o.TimeLimit, o.Rate = 10, 10 }},

	{workload: "broadcast", name: "lost", behaviour: sometimes("broadcast", 20, forgetting), want: "lost"},
	{workload: "broadcast", name: "lost as a string", behaviour: editing("read", func(n *fakeNode, r object) {
		r["messages"] = mapped(n.shared.set, func(v any) any { return fmt.Sprint(v) })
	}), want: "lost"},
	{workload: "broadcast", name: "lost as a float", behaviour: editing("read", func(n *fakeNode, r object) { r["messages"] = mapped(n.shared.set, asFloat) }), want: "lost"},
	{workload: "g-set", name: "lost", behaviour: unreplicated, want: "lost"},
	{workload: "g-set", name: "element never added", behaviour: editing("read", func(n *fakeNode, r object) { r["value"] = append([]any{-1}, n.shared.set...) }), want: "unexpected", stricter: true},
	{workload: "g-set", name: "added despite an error", behaviour: sometimes("add", 20, failingAfterApplying(0)), want: "unexpected", stricter: true},
	{workload: "g-set", name: "one node is behind", want: "The final read", stricter: true, behaviour: editing("read", func(n *fakeNode, r object) {
		if n.name == "n0" && len(n.shared.set) > 0 {
			r["value"] = n.shared.set[1:]
		}
	})},

	{workload: "g-counter", name: "too low", behaviour: unreplicated, want: "wrong-final-read"},
	{workload: "pn-counter", name: "added twice", behaviour: sometimes("add", 1, twice), want: "wrong-final-read"},
	{workload: "g-counter", name: "added despite an error", behaviour: sometimes("add", 5, failingAfterApplying(0)), want: "wrong-final-read", stricter: true},
	{workload: "g-counter", name: "impossible read", want: "impossible-read", stricter: true, behaviour: editing("read", func(n *fakeNode, r object) {
		if n.now < time.Second {
			r["value"] = 1000
		}
	})},

	{workload: "lin-kv", name: "stale read", behaviour: stale, want: "not linearizable"},
	{workload: "lin-kv", name: "lost write", behaviour: sometimes("write", 3, forgetting), want: "not linearizable"},
	{workload: "lin-kv", name: "failed write happens", behaviour: sometimes("write", 3, failingAfterApplying(0)), want: "not linearizable"},
	{workload: "lin-kv", name: "cas doesn't compare", want: "not linearizable", behaviour: sometimes("cas", 1, func(n *fakeNode, r object) object {
		n.shared.values[r["key"]] = r["to"]
		return object{}
	})},
	{workload: "lin-kv", name: "value as a float", behaviour: editing("read", func(_ *fakeNode, r object) { r["value"] = asFloat(r["value"]) }), want: "not a 64-bit integer"},
	{workload: "lin-kv", name: "value as a string", behaviour: editing("read", func(_ *fakeNode, r object) { r["value"] = fmt.Sprint(r["value"]) }), want: "not linearizable"},
	{workload: "lin-kv", name: "0 for a missing key", want: "not linearizable", behaviour: sometimes("read", 1, func(n *fakeNode, r object) object {
		value, _ := n.shared.values[r["key"]].(float64)
		return object{"value": value}
	})},
	// This case reproduces Maelstrom issue 92.
	{workload: "lin-kv", name: "failed write happens, and the error is late", behaviour: sometimes("write", 3, failingAfterApplying(time.Second)), want: "after the client's timeout", stricter: true, options: func(o *Options) { o.TimeLimit = 5 }},
	{workload: "lin-kv", name: "late stale read", behaviour: sometimes("read", 20, delaying(time.Second, setting("read", "value", "7"))), want: "after the client's timeout", stricter: true},
	{workload: "lin-kv", name: "wrong error 20", behaviour: sometimes("read", 10, rejecting(20)), want: "returns error 20", stricter: true},

	{workload: "txn-list-append", name: "G0", behaviour: inBatches(4, interleaved), want: "G0", options: atLevel("read-uncommitted")},
	{workload: "txn-list-append", name: "G1a", behaviour: sometimes("txn", 5, failingAfterApplying(0)), want: "G1a", options: atLevel("read-committed")},
	{workload: "txn-list-append", name: "G1b", behaviour: inBatches(4, interleaved), want: "G1b", options: atLevel("read-committed")},
	{workload: "txn-list-append", name: "G1c", behaviour: inBatches(4, readingAhead), want: "G1c", options: atLevel("read-committed")},
	{workload: "txn-list-append", name: "G-single", behaviour: inBatches(2, onOneSnapshot), want: "G-single", options: atLevel("snapshot-isolation")},
	{workload: "txn-list-append", name: "G2-item", behaviour: inBatches(2, withSnapshotIsolation), want: "G2-item", options: atLevel("serializable")},
	{workload: "txn-list-append", name: "G-single-realtime", behaviour: stale, want: "G-single-realtime"},
	{workload: "txn-list-append", name: "G-single-process", behaviour: stale, want: "G-single-process", options: func(o *Options) {
		o.ConsistencyModels = []string{"strong-session-serializable"}
	}},
	{workload: "txn-list-append", name: "lost-update", behaviour: inBatches(2, onOneSnapshot), want: "lost-update", options: atLevel("snapshot-isolation")},
	{workload: "txn-list-append", name: "future-read", behaviour: readingOwnFuture, want: "future-read", options: atLevel("read-committed")},
	{workload: "txn-list-append", name: "internal", behaviour: blindToOwnWrites, want: "internal"},
	{workload: "txn-list-append", name: "incompatible-order", behaviour: unreplicated, want: "incompatible-order"},
	{workload: "txn-list-append", name: "duplicate-elements", behaviour: sometimes("txn", 5, twice), want: "duplicate-elements"},
	{workload: "txn-list-append", name: "elements as floats", want: "internal", behaviour: editingReads(func(list any) any {
		elements, _ := list.([]any)
		return mapped(elements, asFloat)
	})},
	{workload: "txn-rw-register", name: "value in a list", want: "internal", behaviour: editingReads(func(value any) any { return []any{value} })},
	{workload: "txn-list-append", name: "different steps", want: "has different steps from the request", stricter: true, behaviour: editing("txn", func(_ *fakeNode, r object) {
		if steps := r["txn"].([]any); len(steps) == 4 {
			r["txn"] = steps[1:]
		}
	})},
	{workload: "txn-rw-register", name: "G0", behaviour: inBatches(4, interleaved), want: "G0", options: atLevel("read-uncommitted")},
	{workload: "txn-rw-register", name: "G1a", behaviour: sometimes("txn", 5, failingAfterApplying(0)), want: "G1a", options: atLevel("read-committed")},
	{workload: "txn-rw-register", name: "G1b", behaviour: inBatches(4, interleaved), want: "G1b", options: atLevel("read-committed")},
	{workload: "txn-rw-register", name: "G1c", behaviour: inBatches(4, readingAhead), want: "G1c", options: atLevel("read-committed")},
	{workload: "txn-rw-register", name: "G2-item", behaviour: inBatches(2, withSnapshotIsolation), want: "G2-item", options: atLevel("serializable")},
	{workload: "txn-rw-register", name: "lost-update", behaviour: inBatches(2, onOneSnapshot), want: "not snapshot", options: atLevel("snapshot-isolation")},
	{workload: "txn-rw-register", name: "internal", behaviour: blindToOwnWrites, want: "internal"},
	{workload: "txn-rw-register", name: "stale read", behaviour: stale, want: "not strict"},
	{workload: "txn-rw-register", name: "value as a float", behaviour: editingReads(asFloat), want: "internal"},
	{workload: "txn-rw-register", name: "0 for a new key", behaviour: editingReads(zeroForNull), want: "must return null", stricter: true},

	{workload: "kafka", name: "inconsistent-offsets", behaviour: unreplicated, want: "inconsistent-offsets"},
	{workload: "kafka", name: "duplicate", behaviour: sometimes("send", 10, twice), want: "duplicate"},
	{workload: "kafka", name: "G1a", behaviour: sometimes("send", 10, failingAfterApplying(0)), want: "aborted-read"},
	{workload: "kafka", name: "lost-write", behaviour: editingPolls(without(1)), want: "lost-write"},
	{workload: "kafka", name: "int-poll-skip", behaviour: editingPolls(without(1)), want: "int-poll-skip"},
	{workload: "kafka", name: "unseen", behaviour: editingPolls(without(15)), want: "unseen", options: func(o *Options) { o.Rate = 100 }},
	{workload: "kafka", name: "poll-skip", behaviour: shiftingPolls(1), want: "poll-skip"},
	{workload: "kafka", name: "nonmonotonic-poll", behaviour: shiftingPolls(-1), want: "nonmonotonic-poll"},
	{workload: "kafka", name: "int-nonmonotonic-poll", want: "int-nonmonotonic-poll", behaviour: editingPolls(func(records [][]any) [][]any { return append(records, records[len(records)-1]) })},
	{workload: "kafka", name: "nonmonotonic-send", want: "nonmonotonic-send", behaviour: editing("send", func(_ *fakeNode, r object) { r["offset"] = 100 - r["offset"].(int) })},
	{workload: "kafka", name: "poll-skip after a rejected commit", behaviour: sometimes("commit_offsets", 3, rejecting(22)), want: "rejected a commit", options: func(o *Options) { o.Rate = 100 }},
	{workload: "kafka", name: "invented commit", behaviour: setting("list_committed_offsets", "offsets", `{"9":1000}`), want: "no client had committed", stricter: true},
	{workload: "kafka", name: "log end reported as committed", want: "no client had committed", stricter: true, behaviour: editing("send", func(n *fakeNode, _ object) {
		for key, log := range n.shared.logs {
			n.shared.committed[key] = len(log) - 1
		}
	})},
}

func zeroForNull(value any) any {
	if value == nil {
		return 0
	}
	return value
}

func mapped(values []any, f func(any) any) (results []any) {
	for _, value := range values {
		results = append(results, f(value))
	}
	return results
}

func TestAnomalies(t *testing.T) {
	testflags.OnlySlow(t)
	for _, c := range anomalies {
		t.Run(c.workload+"/"+c.name, func(t *testing.T) {
			if strings.HasPrefix(c.workload, "txn-") {
				testflags.OnlySlow(t) // package transactions has fast tests for the same anomalies
			}
			o := small(c.workload)
			if c.options != nil {
				c.options(&o)
			}
			r, text := runFakesOnce(t, o, c.behaviour)
			require.Equal(t, "violation", r.verdict().String(), text)
			var names []string
			for _, a := range cmp.Or(r.driver.checked, &check.Result{}).Anomalies {
				names = append(names, a.Name)
			}
			assert.True(t, slices.Contains(names, c.want) || strings.Contains(c.want, " ") && strings.Contains(text, c.want), "%v\n%s", names, text)
			assert.Equal(t, c.stricter, r.driver.violation().stricter != "", text)
			assert.NotRegexp(t, `at \d{5}|lient \d`, text)
		})
	}
}
