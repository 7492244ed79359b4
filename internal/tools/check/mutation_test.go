package check

import (
	"encoding/json"
	"flag"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

var mutations = flag.Int("histories", 0, "number of random histories per model (default: 10, or 400 with the slow checks)")

// subject is a model under test, with a history generator and a brute-force checker.
type subject struct {
	model   string
	formats []format
	// draw generates a request. serve applies it to a correct service's state and returns the response.
	draw  func(r *rand.Rand, id int) op
	serve func(s state, o *op) any
	// history, if set, generates a whole history instead of draw and serve.
	history func(r *rand.Rand) []op
	// verdict is the brute-force checker. If it is nil, all orders of the operations are tried.
	verdict func(h []op) string
	// wrong returns incorrect responses for an operation. If it is nil, mutate uses nearbyValues.
	wrong      func(o op) []any
	allAnswers bool
}

// state is a service's state. Its values are replaced, never modified, so a shallow copy is enough.
type state map[string]any

// TestMutations changes one response in a valid history, encodes the history in one of the formats, and
// compares the verdict with brute force. Package internal/checkers/etcd has a similar test for its model.
func TestMutations(t *testing.T) {
	for name, s := range subjects() {
		t.Run(name, func(t *testing.T) {
			n := *mutations
			if n == 0 {
				n = testflags.Amount(10, 400)
			}
			if s.verdict == nil {
				s.verdict = s.tryAllOrders
			}
			seen := make(map[string]int)
			for seed := range n {
				r := rand.New(rand.NewPCG(uint64(seed), 36))
				h, write := s.valid(r), s.formats[seed%len(s.formats)]
				require.NotEqual(t, "violation", s.verdict(h), "seed %d: the generated history must be valid:\n%s", seed, write(h))
				for range 2 {
					result, err := run(write(h), s.model)
					require.NoError(t, err, "seed %d:\n%s", seed, write(h))
					require.Equal(t, s.verdict(h), result.Verdict, "seed %d:\n%s\n%s", seed, write(h), result.Text)
					guarantee := strings.Replace(result.Promise, "made-up", "unexpected", 1) // as displayed
					require.Contains(t, strings.SplitN(result.Text, "\n", 2)[0], guarantee+" ("+result.Model+")")
					seen[result.Verdict]++
					s.checkExplanation(t, h, write, result)
					s.mutate(r, h)
				}
			}
			require.NotZero(t, seen["ok"])
			require.Greater(t, seen["violation"], n/10, seen)
		})
	}
}

// valid returns a correct history of overlapping operations, some of which fail or receive no response.
func (s *subject) valid(r *rand.Rand) []op {
	if s.history != nil {
		return s.history(r)
	}
	var h []op
	for id := range 3 + r.IntN(5) {
		h = append(h, s.draw(r, id+1))
	}
	current := state{}
	schedule(r, h, !s.allAnswers)
	for i := range h {
		if o := &h[i]; o.outcome == "ok" || o.outcome == "unknown" && r.IntN(2) == 0 {
			o.out = s.serve(current, o)
		}
	}
	return h
}

// schedule assigns each operation an outcome, an interval around its linearization point and an idle client.
func schedule(r *rand.Rand, h []op, faults bool) {
	var free []int // the time at which each client's last operation returned
	for i := range h {
		o := &h[i]
		o.call, o.ret = 1000*(i+3)-100*r.IntN(1+15*r.IntN(2))-i-1, 1000*(i+3)+100*r.IntN(1+15*r.IntN(2))+i+1
		if o.outcome = "ok"; faults && o.name != "drain" && r.IntN(5) == 0 {
			o.outcome = []string{"unknown", "failed"}[r.IntN(2)]
		}
		if o.client = slices.IndexFunc(free, func(since int) bool { return since < o.call }); o.client < 0 {
			o.client, free = len(free), append(free, 0)
		}
		free[o.client] = o.ret
	}
}

// mutate replaces the response to one random operation.
func (s *subject) mutate(r *rand.Rand, h []op) {
	for _, i := range r.Perm(len(h)) {
		others := nearbyValues(h[i].out)
		if s.wrong != nil {
			others = s.wrong(h[i])
		}
		if h[i].outcome == "ok" && h[i].returnsValue && len(others) > 0 {
			h[i].out = others[r.IntN(len(others))]
			return
		}
	}
}

// nearbyValues returns small variations of value.
func nearbyValues(value any) (all []any) {
	switch value := value.(type) {
	case nil:
		return []any{1, 2}
	case bool:
		return []any{!value}
	case int:
		return []any{value + 1, max(value-1, 0), value + 2}
	case string:
		return []any{value + "x", value[:len(value)/2] + "y"}
	case []any:
		all = []any{append(slices.Clip(value), 1), append(slices.Clip(value), 3)}
		for i := range value {
			swapped := slices.Clone(value)
			swapped[0], swapped[i] = swapped[i], swapped[0]
			all = append(all, slices.Delete(slices.Clone(value), i, i+1), swapped)
		}
	}
	return all
}

// tryAllOrders checks linearizability by its definition.
func (s *subject) tryAllOrders(h []op) string {
	var search func(rest []op, current state) bool
	search = func(rest []op, current state) bool {
		for i := range rest {
			o, next := rest[i], maps.Clone(current)
			if o.outcome == "failed" || slices.ContainsFunc(rest, func(other op) bool { return other.outcome == "ok" && other.ret < o.call }) {
				continue
			}
			others := slices.Delete(slices.Clone(rest), i, i+1)
			if o.name == "drain" && len(list(o.out)) > 0 { // a drain dequeues its messages one at a time
				others = append(others, o)
				others[len(others)-1].out, o.name, o.out = list(o.out)[1:], "dequeue", first(o.out)
			} else if o.name == "drain" {
				o.name, o.out = "dequeue", nil
			}
			if answer := s.serve(next, &o); (o.outcome != "ok" || !o.returnsValue || toJSON(answer) == toJSON(o.out)) && search(others, next) {
				return true
			}
		}
		return !slices.ContainsFunc(rest, completed)
	}
	return verdictOf(slices.ContainsFunc(h, completed), search(h, state{}))
}

func completed(o op) bool { return o.outcome == "ok" }

func verdictOf(examined, correct bool) string {
	switch {
	case !correct:
		return "violation"
	case !examined:
		return "unknown"
	}
	return "ok"
}

// checkExplanation checks that the blamed response appears in the file, and that each suggested
// alternative makes the history valid up to the time of that response.
func (s *subject) checkExplanation(t *testing.T, h []op, write format, result *Result) {
	e := result.Explanation
	if e == nil || len(e.Instead) == 0 || write(h) != asLines(h) || strings.HasPrefix(e.Text, "Considering only") || slices.ContainsFunc(h, func(o op) bool { return o.name == "drain" }) {
		return
	}
	var shown struct {
		Call int
		Out  json.RawMessage
	}
	require.NoError(t, json.Unmarshal(e.Wrong, &shown))
	wrong := slices.IndexFunc(h, func(o op) bool { return o.call == shown.Call })
	unquoted := func(text []byte) string { return strings.Trim(string(text), `"`) }
	require.Equal(t, unquoted([]byte(toJSON(h[wrong].out))), unquoted(shown.Out), "%s\n%s", write(h), e.Text)
	if strings.Contains(e.Text, "No operation wrote") {
		require.False(t, slices.ContainsFunc(h, func(o op) bool {
			return o.name != "poll" && o.key == h[wrong].key && toJSON(o.in) == toJSON(h[wrong].out)
		}), "%s\n%s", write(h), e.Text)
	}
	for _, answer := range e.Instead {
		var past []op
		for i, o := range h {
			if i == wrong && json.Unmarshal([]byte(unquoted(answer)), &o.out) != nil {
				o.out = unquoted(answer)
			}
			if o.ret > h[wrong].ret && completed(o) {
				o.outcome = "unknown"
			}
			if o.call < h[wrong].ret {
				past = append(past, o)
			}
		}
		require.Equal(t, "ok", s.verdict(past), "%s\n%s", write(h), e.Text)
	}
}
