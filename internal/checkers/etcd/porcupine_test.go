package etcd

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
)

var (
	histories   = flag.Int("histories", 0, "number of small random histories to compare with Porcupine (default: 50, or 5,000 with the slow checks)")
	historySeed = flag.Uint64("history-seed", 1, "seed for generating the random histories")
)

// These types mirror the parts of etcd's robustness report format that the test needs.
type (
	request struct {
		Type                    string
		LeaseGrant, LeaseRevoke *leaseRequest `json:",omitempty"`
		Range                   *rangeRequest `json:",omitempty"`
		Txn                     *txnRequest   `json:",omitempty"`
	}
	leaseRequest struct{ LeaseID int64 }
	rangeRequest struct {
		Start, End      string
		Limit, Revision int64
	}
	txnRequest struct {
		Conditions                               []expectation
		OperationsOnSuccess, OperationsOnFailure []part
	}
	expectation struct {
		Key              string
		ExpectedRevision int64
	}
	part struct {
		Type   string
		Range  rangeRequest
		Put    putPart
		Delete struct{ Key string }
	}
	putPart struct {
		Key     string
		Value   content
		LeaseID int64
	}
	content  struct{ Value string }
	response struct {
		Txn      *txnResponse
		Range    *rangeResponse
		Revision int64
		Error    string
	}
	txnResponse struct {
		Failure bool
		Results []partResponse
	}
	partResponse struct {
		rangeResponse
		Deleted int64
	}
	rangeResponse struct {
		KVs   []keyValue
		Count int64
	}
	keyValue struct {
		Key                  string
		Value                content
		ModRevision, Version int64
	}
	recorded struct {
		ClientId     int
		Input        request
		Call, Return int64
		Output       response
	}
)

// store is a simple model of etcd. Each step copies the maps, so a store is immutable.
type store struct {
	revision int64
	pairs    map[string]keyValue
	leases   map[string]int64 // by key
	granted  map[int64]bool
}

func (s store) ranged(r rangeRequest) rangeResponse {
	answer := rangeResponse{KVs: []keyValue{}}
	for _, key := range slices.Sorted(maps.Keys(s.pairs)) {
		if key == r.Start || r.End != "" && key >= r.Start && key < r.End {
			answer.KVs = append(answer.KVs, s.pairs[key])
			answer.Count++
		}
	}
	if r.Limit > 0 && answer.Count > r.Limit {
		answer.KVs = answer.KVs[:r.Limit]
	}
	return answer
}

func (s store) branch(txn *txnRequest) []part {
	for _, c := range txn.Conditions {
		if s.pairs[c.Key].ModRevision != c.ExpectedRevision {
			return txn.OperationsOnFailure
		}
	}
	return txn.OperationsOnSuccess
}

func (s store) step(in request) (store, response) {
	before := s.revision
	s.pairs, s.leases, s.granted = maps.Clone(s.pairs), maps.Clone(s.leases), maps.Clone(s.granted)
	out := response{}
	remove := func(key string) (removed int64) {
		if _, exists := s.pairs[key]; exists {
			removed, s.revision = 1, before+1
		}
		delete(s.pairs, key)
		delete(s.leases, key)
		return removed
	}
	if in.Type == "txn" && !s.granted[7] && slices.ContainsFunc(s.branch(in.Txn), func(p part) bool { return p.Put.LeaseID != 0 }) {
		return s, response{Error: "lease not found"}
	}
	switch in.Type {
	case "range":
		answer := s.ranged(*in.Range)
		out.Range = &answer
	case "leaseGrant":
		s.granted[in.LeaseGrant.LeaseID] = true
	case "leaseRevoke":
		for key, lease := range maps.Clone(s.leases) {
			if lease == in.LeaseRevoke.LeaseID {
				remove(key)
			}
		}
		delete(s.granted, in.LeaseRevoke.LeaseID)
	case "txn":
		out.Txn = &txnResponse{Results: []partResponse{}}
		parts := in.Txn.OperationsOnSuccess
		for _, c := range in.Txn.Conditions {
			if s.pairs[c.Key].ModRevision != c.ExpectedRevision {
				out.Txn.Failure, parts = true, in.Txn.OperationsOnFailure
			}
		}
		for _, p := range parts {
			result := partResponse{}
			switch p.Type {
			case "range-operation":
				result.rangeResponse = s.ranged(p.Range)
			case "put-operation":
				s.pairs[p.Put.Key] = keyValue{p.Put.Key, p.Put.Value, before + 1, s.pairs[p.Put.Key].Version + 1}
				delete(s.leases, p.Put.Key)
				if p.Put.LeaseID != 0 {
					s.leases[p.Put.Key] = p.Put.LeaseID
				}
				s.revision = before + 1
			case "delete-operation":
				result.Deleted = remove(p.Delete.Key)
			}
			out.Txn.Results = append(out.Txn.Results, result)
		}
	}
	out.Revision = s.revision
	return s, out
}

func empty() store {
	return store{revision: 1, pairs: map[string]keyValue{}, leases: map[string]int64{}, granted: map[int64]bool{}}
}

func randomRequest(r *rand.Rand, i int) request {
	key := func() string { return []string{"a", "b", "c"}[r.IntN(3)] }
	write := func(i int) part {
		if r.IntN(4) == 0 {
			return part{Type: "delete-operation", Delete: struct{ Key string }{key()}}
		}
		return part{Type: "put-operation", Put: putPart{key(), content{fmt.Sprint(i - i*r.IntN(8)/7)}, int64(r.IntN(3) / 2 * 7)}}
	}
	look := func() part { return part{Type: "range-operation", Range: rangeRequest{Start: key()}} }
	switch r.IntN(10) {
	case 9:
		return request{Type: "leaseGrant", LeaseGrant: &leaseRequest{7}}
	case 0, 1:
		return request{Type: "range", Range: &rangeRequest{Start: key()}}
	case 2:
		return request{Type: "range", Range: &rangeRequest{Start: key(), End: "d", Limit: int64(r.IntN(3))}}
	case 3:
		return request{Type: "leaseRevoke", LeaseRevoke: &leaseRequest{7}}
	case 4, 5:
		return request{Type: "txn", Txn: &txnRequest{[]expectation{{key(), int64(r.IntN(4))}}, []part{write(i)}, []part{look()}}}
	case 6:
		return request{Type: "txn", Txn: &txnRequest{nil, []part{write(i), look()}, nil}}
	}
	return request{Type: "txn", Txn: &txnRequest{nil, []part{write(i)}, nil}}
}

// randomHistory returns a short history. Half of the time, it simulates a faulty store, in
// which some operations take effect too early or too late, or return a slightly wrong
// response. For a correct store, it also returns the events that a watch on all keys
// would receive.
func randomHistory(r *rand.Rand) (h []recorded, events []string) {
	free := make([]int, 3)
	broken := r.IntN(2) == 0
	var points []int
	for i := range 2 + r.IntN(7) {
		c := r.IntN(3)
		call := free[c] + r.IntN(4)
		length := r.IntN(6)
		free[c] = call + length + 1
		point := call + r.IntN(length+1)
		if broken && r.IntN(4) == 0 {
			point += r.IntN(9) - 4
		}
		h = append(h, recorded{ClientId: c, Input: randomRequest(r, i), Call: int64(call), Return: int64(call + length)})
		if r.IntN(6) == 0 {
			h[i].Output.Error = "timeout"
			if point = call + r.IntN(20); r.IntN(2) == 0 {
				point = 1000 // never takes effect
			}
		}
		points = append(points, point)
	}
	order := make([]int, len(h))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return points[a] - points[b] })
	s := empty()
	for _, i := range order {
		var out response
		if points[i] < 1000 {
			before := s
			s, out = s.step(h[i].Input)
			events = append(events, changes(before, s))
		}
		if h[i].Output.Error != "" {
			continue
		}
		if h[i].Output = out; broken && r.IntN(8) == 0 {
			switch {
			case r.IntN(2) == 0 && out.Revision > 1:
				h[i].Output.Revision--
			case h[i].Input.Type == "txn" && out.Error == "":
				h[i].Input.Txn.OperationsOnSuccess[0].Put.LeaseID = map[bool]int64{true: 7}[h[i].Input.Txn.OperationsOnSuccess[0].Type == "put-operation"]
			case out.Range != nil && len(out.Range.KVs) > 0:
				out.Range.KVs[0].Value.Value = fmt.Sprint(r.IntN(8))
			}
		}
	}
	if broken {
		events = nil
	}
	return h, events
}

// changes returns the watch events that lead from one state to another, in the notation
// that watched accepts.
func changes(before, after store) string {
	var all []string
	for _, key := range []string{"a", "b", "c"} {
		old, existed := before.pairs[key]
		new, exists := after.pairs[key]
		switch {
		case exists && (!existed || old.ModRevision != new.ModRevision):
			all = append(all, fmt.Sprintf("%s=%s@%d", key, new.Value.Value, after.revision))
		case existed && !exists:
			all = append(all, fmt.Sprintf("%s@%d", key, after.revision))
		}
	}
	return strings.Join(all, " ")
}

// porcupineAccepts reports whether Porcupine finds a linearization of h.
func porcupineAccepts(h []recorded) bool {
	model := porcupine.NondeterministicModel{
		Init: func() []any { return []any{empty()} },
		Step: func(state, in, out any) []any {
			after, answer := state.(store).step(in.(request))
			if out.(response).Error != "" {
				return []any{state, after}
			}
			if !reflect.DeepEqual(answer, out) {
				return nil
			}
			return []any{after}
		},
		Equal: func(a, b any) bool { return reflect.DeepEqual(a, b) },
	}
	var operations []porcupine.Operation
	for i, o := range h {
		if o.Output.Error != "" {
			o.ClientId, o.Return = 10+i, 1<<40
		}
		operations = append(operations, porcupine.Operation{ClientId: o.ClientId, Input: o.Input, Call: o.Call, Output: o.Output, Return: o.Return})
	}
	return porcupine.CheckOperations(model.ToModel(), operations)
}

func TestAgreesWithPorcupine(t *testing.T) {
	n := *histories
	if n == 0 {
		n = testflags.Amount(50, 5_000)
	}
	r := rand.New(rand.NewPCG(*historySeed, 0))
	seen := map[bool]int{}
	for i := range n {
		h, events := randomHistory(r)
		var text strings.Builder
		for _, o := range h {
			line, err := json.Marshal(o)
			require.NoError(t, err)
			text.Write(append(line, '\n'))
		}
		var read History
		require.NoError(t, read.Add(strings.NewReader(text.String()), "operations.json"))
		report := read.Check()
		if !slices.ContainsFunc(h, func(o recorded) bool { return o.Output.Error == "" }) {
			require.Equal(t, linearizability.VerdictUnknown, report.Verdict)
			continue
		}
		want := porcupineAccepts(h)
		require.Equal(t, want, report.Verdict == linearizability.VerdictOK, "history %d: %s\n%s", i, report.Reason, text.String())
		require.NotEqual(t, linearizability.VerdictUnknown, report.Verdict)
		seen[want]++
		if strings.Join(events, "") != "" {
			// Adding the correct watch events must keep the history valid, whereas swapping
			// their event types must cause a violation.
			right := strings.ReplaceAll(watched("", events...), `"Time":1`, `"Time":1000`)
			require.NoError(t, read.Add(strings.NewReader(right), "watch.json"))
			require.Empty(t, read.Check().Reason, "history %d: %s\n%s", i, text.String(), right)
			require.NoError(t, read.Add(strings.NewReader(strings.NewReplacer("put-op", "delete-op", "delete-op", "put-op").Replace(right)), "watch.json"))
			require.NotEmpty(t, read.Check().Reason, "history %d: %s\n%s", i, text.String(), right)
		}
	}
	t.Log(seen)
	require.Greater(t, seen[true], n/2)
	require.Greater(t, seen[false], n/30)
}
