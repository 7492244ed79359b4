package linearizability

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// referenceState is a naive implementation of registers, counters, queues and logs. It
// shares no code with the package's models.
type referenceState struct {
	counts    bool // whether a Read returns a counter instead of a register
	registers map[string]any
	counters  map[string]*big.Int // replaced on each addition, so that clones can share them
	lists     map[string][]string // queues and logs
}

func (p referenceState) clone() referenceState {
	c := referenceState{counts: p.counts, registers: map[string]any{}, counters: map[string]*big.Int{}, lists: map[string][]string{}}
	maps.Copy(c.registers, p.registers)
	maps.Copy(c.counters, p.counters)
	for k, v := range p.lists {
		c.lists[k] = slices.Clone(v)
	}
	return c
}

func (p referenceState) do(key string, in Input) any {
	switch in := in.(type) {
	case Read:
		if p.counts {
			return p.count(key)
		}
		return p.registers[key]
	case Write:
		p.registers[key] = in.Value
	case CompareAndSwap:
		if p.registers[key] != in.Old {
			return false
		}
		p.registers[key] = in.New
		return true
	case Add:
		before := p.count(key)
		p.counters[key] = new(big.Int).Add(p.counter(key), big.NewInt(in.Delta))
		return before
	case Enqueue:
		p.lists[key] = append(p.lists[key], in.Value)
	case Dequeue:
		if len(p.lists[key]) == 0 {
			return nil
		}
		first := p.lists[key][0]
		p.lists[key] = p.lists[key][1:]
		return first
	case Send:
		p.lists[key] = append(p.lists[key], in.Value)
		return int64(len(p.lists[key]) - 1)
	case Poll:
		if in.Offset < int64(len(p.lists[key])) {
			return p.lists[key][in.Offset]
		}
	}
	return nil
}

func (p referenceState) counter(key string) *big.Int { return cmp.Or(p.counters[key], new(big.Int)) }

// count returns a counter's value as an int64. After an overflow, it returns a value that equals no
// response.
func (p referenceState) count(key string) any {
	counter := p.counter(key)
	if !counter.IsInt64() {
		return counter
	}
	return counter.Int64()
}

// perform applies op, and reports whether its response, if any, is correct.
func (p referenceState) perform(op Operation) bool {
	answer := p.do(op.Key, op.Input)
	if op.Outcome != OutcomeOK {
		return true
	}
	switch op.Input.(type) {
	case Add, Send:
		return op.Output == nil || op.Output == answer
	case Consume:
		isMissing := func(r Record) bool { return p.do(op.Key, Poll{r.Offset}) != r.Value }
		return !slices.ContainsFunc(op.Output.(Records).List(), isMissing)
	}
	return op.Output == answer
}

// precedes reports whether h[a] must come before h[b].
type precedes func(h History, a, b int) bool

func realTimeOrder(h History, a, b int) bool {
	return h[a].Outcome == OutcomeOK && h[a].Return < h[b].Call
}

// programOrder reports whether one client issued h[a] before h[b]. If the times allow either
// order, the position in h decides.
func programOrder(h History, a, b int) bool {
	mayPrecede := func(first, second Operation) bool {
		if first.Outcome == OutcomeUnknown {
			return first.Call <= second.Call
		}
		return first.Return <= second.Call
	}
	if h[a].Client != h[b].Client || !mayPrecede(h[a], h[b]) {
		return false
	}
	return a < b || !mayPrecede(h[b], h[a])
}

// hasValidOrder reports whether any order that respects before explains all of the
// responses in h. An order contains every successful operation, and any subset of the
// operations with unknown outcomes.
func hasValidOrder(h History, counts bool, before precedes) bool {
	placed := make([]bool, len(h))
	var extend func(s referenceState) bool
	extend = func(s referenceState) bool {
		finished := true
		for i, op := range h {
			finished = finished && (placed[i] || op.Outcome != OutcomeOK)
		}
		if finished {
			return true
		}
		for i, op := range h {
			if placed[i] || op.Outcome == OutcomeFailed {
				continue
			}
			blocked := false
			for j, other := range h {
				blocked = blocked || j != i && !placed[j] && other.Outcome == OutcomeOK && before(h, j, i)
			}
			if blocked {
				continue
			}
			next := s.clone()
			if !next.perform(op) {
				continue
			}
			placed[i] = true
			if extend(next) {
				return true
			}
			placed[i] = false
		}
		return false
	}
	return extend(referenceState{counts: counts}.clone())
}

// repeats returns generators of histories that the monitors cannot decide, because they
// write a value twice, reset a register to null, add arbitrary amounts to a counter, or
// use multiple keys.
func repeats() []generator {
	few := func(r *rand.Rand) string { return fmt.Sprint("v", r.IntN(3)) }
	value := func(r *rand.Rand) any {
		if r.IntN(4) == 0 {
			return nil
		}
		return few(r)
	}
	answers := func(r *rand.Rand, h History, op Operation) any {
		switch out := op.Output.(type) {
		case bool:
			return !out
		case int64:
			return out + int64(r.IntN(3)-1)
		}
		switch op.Input.(type) {
		case Read, Dequeue, Poll:
			return value(r)
		}
		return op.Output
	}
	registers := func(r *rand.Rand, i int) Input {
		switch r.IntN(5) {
		case 0, 1:
			return Read{}
		case 2:
			return CompareAndSwap{value(r), value(r)}
		}
		return Write{value(r)}
	}
	return []generator{
		{"register with repeats", Register(), registers, answers},
		{"keys with repeats", KeyValue(), registers, answers},
		{"counter with steps", Counter(), func(r *rand.Rand, i int) Input {
			if r.IntN(2) == 0 {
				return Read{}
			}
			return Add{int64(r.IntN(4) - 1)}
		}, answers},
		{"queue with repeats", Queue(), func(r *rand.Rand, i int) Input {
			if r.IntN(2) == 0 {
				return Dequeue{}
			}
			return Enqueue{few(r)}
		}, answers},
		{"log with repeats", Log(), func(r *rand.Rand, i int) Input {
			if r.IntN(2) == 0 {
				return Poll{int64(r.IntN(3))}
			}
			return Send{few(r)}
		}, answers},
	}
}

// The brute-force search is slow, so tests that use it divide their number of histories
// by bruteForceDivisor.
const bruteForceDivisor = 10

// Check's verdicts and cores must agree with the definition of linearizability for every
// kind of history, whether a monitor or Porcupine decides.
func TestCheckAgreesWithAllOrders(t *testing.T) {
	for _, g := range append(generators(), repeats()...) {
		t.Run(g.name, func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(*historySeed, 7))
			_, counts := g.model.initial.(int64)
			seen := map[Verdict]int{}
			for range count() / bruteForceDivisor {
				h := withConsumes(r, g.history(r))
				if g.name == "keys with repeats" {
					for i := range h {
						h[i].Key = []string{"", "x", "y"}[r.IntN(3)]
					}
				}
				report, err := Check(g.model, h, 0)
				if hasNegativeRecord(h) {
					require.ErrorContains(t, err, "is negative")
					continue
				}
				require.NoError(t, err)
				seen[report.Verdict]++
				want := VerdictViolation
				if hasValidOrder(h, counts, realTimeOrder) {
					want = VerdictOK
				}
				require.Equal(t, want, report.Verdict, "%s", listing(h))
				searched, err := CheckerPorcupine.Check(g.model, h, 0)
				require.NoError(t, err)
				require.Equal(t, want, searched.Verdict, "%s", listing(h))
				if want == VerdictViolation {
					require.False(t, hasValidOrder(report.Core, counts, realTimeOrder), "%s", listing(report.Core))
				}
			}
			require.Greater(t, seen[VerdictOK], 0)
			require.Greater(t, seen[VerdictViolation], 0)
		})
	}
}
