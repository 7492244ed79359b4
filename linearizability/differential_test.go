package linearizability

// These tests compare each monitor with Porcupine on tens of thousands of tiny histories,
// and compare Check with a brute-force search of all orders. To try more histories:
//
//	QUORUMLAB_SLOW=1 go test ./linearizability -run 'AgreeWithPorcupine|AgreesWithAllOrders' -histories 1000000

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	_ "quorumlab/internal/testing/testgc"
)

// These settings control the comparison of each monitor. A million histories take minutes.
var (
	histories      = flag.Int("histories", 0, "number of tiny histories on which to compare each monitor with Porcupine (default: 500, or 10000 with the slow checks)")
	historySeed    = flag.Uint64("history-seed", 1, "seed for generating the tiny histories")
	maxUnsupported = 0.35 // maximum fraction of histories that a monitor may leave to Porcupine
)

// count returns the number of random histories to use in a comparison.
func count() int { return cmp.Or(*histories, testflags.Amount(500, 10_000)) }

// generator generates tiny histories, some linearizable and some not.
type generator struct {
	name  string
	model Model
	// input generates the input of the i-th operation.
	input func(r *rand.Rand, i int) Input
	// wrong generates a response that a faulty service might return.
	wrong func(r *rand.Rand, h History, op Operation) any
}

// history simulates clients that use the model. Each operation takes effect within its
// interval, or near it if the service is faulty. A faulty service may also lose an
// operation or return the wrong response. Timestamps come from a small range, so many
// are equal, even within one client. After an unknown outcome, a client may keep its number.
// Some histories are shuffled, and some contain extreme numbers.
func (g generator) history(r *rand.Rand) History {
	clients := 1 + r.IntN(4)
	free, names := make([]int, clients), make([]int, clients)
	for i := range names {
		names[i] = i
	}
	broken, unknown, silent := r.IntN(3) > 0, r.IntN(4), r.IntN(3)
	coarseClock := r.IntN(2) == 0
	extremeValues := r.IntN(8) == 0
	var h History
	var points []int
	for i := range 2 + r.IntN(7) {
		c := r.IntN(clients)
		call := free[c] + r.IntN(3)
		length := r.IntN(5)
		pause := 1
		if coarseClock {
			call = free[c] + r.IntN(3)/2
			length /= 2
			pause = 0
		}
		point := call + r.IntN(length+1)
		op := Operation{
			Client: names[c], Input: g.input(r, i), Outcome: OutcomeOK,
			Call: int64(call), Return: int64(call + length),
		}
		if extremeValues && r.IntN(2) == 0 {
			op.Input = extremeInput(r, op.Input)
		}
		free[c] = call + length + pause
		switch {
		case r.IntN(8) < unknown:
			op.Outcome, op.Return = OutcomeUnknown, 0
			if r.IntN(2) == 0 {
				names[c] += clients
			}
			point = call + r.IntN(12)
			if r.IntN(3) == 0 {
				point = never
			}
		case r.IntN(12) == 0:
			op.Outcome = OutcomeFailed
			point = never
		case broken && r.IntN(3) == 0:
			point += r.IntN(17) - 8
		case broken && r.IntN(8) == 0:
			point = never
		}
		h, points = append(h, op), append(points, point)
	}
	g.answer(h, points)
	for i := range h {
		if h[i].Outcome != OutcomeOK {
			continue
		}
		if broken && r.IntN(6) == 0 {
			h[i].Output = g.wrong(r, h, h[i])
		}
		_, isNumber := h[i].Output.(int64)
		if broken && extremeValues && isNumber && r.IntN(3) == 0 {
			h[i].Output = extremeNumber(r)
		}
		switch h[i].Input.(type) {
		case Add, Send: // some services acknowledge these without a result
			if silent == 0 || silent == 1 && r.IntN(2) == 0 {
				h[i].Output = nil
			}
		}
	}
	if r.IntN(6) == 0 {
		stretchTimes(h, r.IntN)
	}
	if r.IntN(2) == 0 {
		r.Shuffle(len(h), func(i, j int) { h[i], h[j] = h[j], h[i] })
	}
	return h
}

// extremeNumber returns a number at or near a limit of int32 or int64, or -1.
func extremeNumber(r *rand.Rand) int64 {
	numbers := []int64{math.MaxInt64, math.MaxInt64, math.MaxInt64 - 1, math.MaxInt32, 1 << 32, -1, math.MinInt64}
	return numbers[r.IntN(len(numbers))]
}

// extremeInput returns in with an extreme offset or delta, if it has one. An addition of 1 is
// unchanged, because the counter's monitor supports no other delta.
func extremeInput(r *rand.Rand, in Input) Input {
	switch in := in.(type) {
	case Poll:
		return Poll{max(extremeNumber(r), 0)}
	case Add:
		if in.Delta != 1 {
			return Add{extremeNumber(r)}
		}
	}
	return in
}

// never is the linearization point of an operation that does not take effect.
const never = 1 << 30

func (g generator) answer(h History, points []int) {
	order := make([]int, len(h))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return points[a] - points[b] })
	machine := g.model.start()
	for _, i := range order {
		var answer any
		if points[i] == never {
			answer = g.model.start()(h[i].Input) // respond as if from the initial state
		} else {
			answer = machine(h[i].Input)
		}
		if count, overflowed := answer.(wide); overflowed {
			answer = count.low // the service's counter wraps around
		}
		if h[i].Outcome == OutcomeOK {
			h[i].Output = answer
		}
	}
}

// randomOtherOutput returns the response to a randomly chosen operation if that operation
// is of the same kind as op. Otherwise, it returns op's own response.
func randomOtherOutput(r *rand.Rand, h History, op Operation) any {
	other := h[r.IntN(len(h))]
	if other.Outcome == OutcomeOK && other.Input.op() == op.Input.op() && other.Output != nil {
		return other.Output
	}
	return op.Output
}

// withConsumes returns a copy of h in which some polls are replaced by a Consume. Its response
// includes the poll's record, and sometimes a record from another poll. A few records have extreme
// offsets; see hasNegativeRecord.
func withConsumes(r *rand.Rand, h History) History {
	mixed := slices.Clone(h)
	for i, op := range h {
		if !hasInput[Poll](&op) || r.IntN(3) > 0 {
			continue
		}
		mixed[i].Input = Consume{}
		if op.Outcome == OutcomeOK {
			own, _ := op.polled()
			other, _ := h[r.IntN(len(h))].polled()
			records := slices.Concat(own, other)
			if len(records) > 0 && r.IntN(8) == 0 {
				records[0].Offset = extremeNumber(r)
			}
			mixed[i].Output = NewRecords(records...)
		}
	}
	return mixed
}

// hasNegativeRecord reports whether h is invalid because a Consume returned a negative offset.
func hasNegativeRecord(h History) bool {
	return slices.ContainsFunc(h, func(op Operation) bool {
		records, _ := op.Output.(Records)
		return slices.ContainsFunc(records.List(), func(r Record) bool { return r.Offset < 0 })
	})
}

// comparison counts histories by the monitor's verdict.
type comparison struct{ ok, violations, unsupported int }

// compare checks histories with the model's monitor and with Porcupine. It returns an
// error for the first history on which they disagree, or on which a certificate fails.
func (g generator) compare(n int, seed uint64) (comparison, error) {
	r := rand.New(rand.NewPCG(seed, 0))
	var seen comparison
	for i := range n {
		h := g.history(r)
		if err := g.compareOne(h, &seen); err != nil {
			return seen, fmt.Errorf("history %d of seed %d: %w\n%s", i, seed, err, listing(h))
		}
	}
	return seen, nil
}

func (g generator) compareOne(h History, seen *comparison) error {
	if err := h.validate(); err != nil {
		return err
	}
	if err := g.model.acceptsAll(h); err != nil {
		return err
	}
	p := g.model.parts(h)[0]
	found, err := g.model.runMonitor(p)
	if err != nil {
		return err
	}
	if found.verdict == VerdictUnknown {
		seen.unsupported++
		return nil
	}
	if searched := g.model.decide(g.model.normalize(h), 0); searched != found.verdict {
		return fmt.Errorf("the monitor reports %v, but Porcupine reports %v", found.verdict, searched)
	}
	if found.verdict == VerdictOK {
		seen.ok++
		return nil
	}
	seen.violations++
	if len(found.core) > len(h) {
		return fmt.Errorf("the core is larger than the history")
	}
	if err := found.core.validate(); err != nil {
		return fmt.Errorf("the core: %w", err)
	}
	if g.model.decide(g.model.normalize(found.core), 0) != VerdictViolation {
		return fmt.Errorf("the core is linearizable:\n%s", listing(found.core))
	}
	return nil
}

func listing(h History) string {
	text := ""
	for _, op := range h {
		text += fmt.Sprintf("%3d %3d %v\n", op.Call, op.Return, op)
	}
	return text
}

func generators() []generator {
	value := func(r *rand.Rand, i int) any {
		if r.IntN(4) == 0 {
			return nil
		}
		return fmt.Sprint("v", r.IntN(8))
	}
	wrongInRegister := func(r *rand.Rand, h History, op Operation) any {
		switch op.Input.(type) {
		case Read:
			if r.IntN(2) == 0 {
				return value(r, 0)
			}
			return randomOtherOutput(r, h, op)
		case CompareAndSwap:
			return op.Output != true
		}
		return op.Output
	}
	return []generator{
		{"queue", Queue(), func(r *rand.Rand, i int) Input {
			if r.IntN(9) < 5 {
				return Dequeue{}
			}
			return Enqueue{fmt.Sprint("v", i)}
		}, func(r *rand.Rand, h History, op Operation) any {
			if _, isEnqueue := op.Input.(Enqueue); isEnqueue {
				return nil
			}
			if r.IntN(3) == 0 {
				return nil
			}
			return randomOtherOutput(r, h, op)
		}},
		{"log", Log(), func(r *rand.Rand, i int) Input {
			if r.IntN(2) == 0 {
				return Poll{int64(r.IntN(4))}
			}
			return Send{fmt.Sprint("v", i)}
		}, func(r *rand.Rand, h History, op Operation) any {
			switch {
			case r.IntN(2) == 0:
				return randomOtherOutput(r, h, op)
			case op.Input.op() == "send":
				return op.Output.(int64) + int64(r.IntN(5)-2)
			case r.IntN(2) == 0:
				return nil
			}
			return fmt.Sprint("v", r.IntN(6))
		}},
		{"counter", Counter(), func(r *rand.Rand, i int) Input {
			if r.IntN(3) == 0 {
				return Read{}
			}
			return Add{1}
		}, func(r *rand.Rand, h History, op Operation) any {
			if r.IntN(2) == 0 {
				return op.Output.(int64) + int64(r.IntN(5)-2)
			}
			return randomOtherOutput(r, h, op)
		}},
		{"register without swaps", Register(), func(r *rand.Rand, i int) Input {
			if r.IntN(2) == 0 {
				return Read{}
			}
			return Write{fmt.Sprint("v", i)}
		}, wrongInRegister},
		{"register", Register(), func(r *rand.Rand, i int) Input {
			switch r.IntN(5) {
			case 0, 1:
				return Read{}
			case 2:
				return Write{fmt.Sprint("v", i)}
			}
			old := any(fmt.Sprint("v", r.IntN(i+1)))
			if r.IntN(4) == 0 {
				old = nil
			}
			return CompareAndSwap{old, fmt.Sprint("v", i)}
		}, wrongInRegister},
	}
}

// Each monitor must agree with Porcupine on every history, and produce valid certificates.
func TestMonitorsAgreeWithPorcupine(t *testing.T) {
	for _, g := range generators() {
		t.Run(g.name, func(t *testing.T) {
			t.Parallel()
			seen, err := g.compare(count(), *historySeed)
			require.NoError(t, err)
			t.Logf("seed %d: %+v", *historySeed, seen)
			n := float64(count())
			require.Greater(t, float64(seen.ok), n/20)
			require.Greater(t, float64(seen.violations), n/20)
			require.Less(t, float64(seen.unsupported), n*maxUnsupported)
		})
	}
}

// The comparison with Porcupine must detect a single planted bug in any monitor.
func TestComparisonDetectsBrokenMonitors(t *testing.T) {
	testflags.OnlySlow(t)
	breakers := []struct {
		name  string
		spoil func(op *Operation)
	}{
		{"treats touching intervals as ordered", func(op *Operation) {
			if op.Return > op.Call {
				op.Return--
			}
		}},
		{"extends each interval by one tick", func(op *Operation) { op.Return++ }},
		{"treats unknown outcomes as failures", func(op *Operation) {
			if op.Outcome == OutcomeUnknown {
				op.Outcome = OutcomeFailed
			}
		}},
		{"treats failures as unknown outcomes", func(op *Operation) {
			if op.Outcome == OutcomeFailed {
				op.Outcome = OutcomeUnknown
			}
		}},
	}
	for _, g := range generators() {
		for _, b := range breakers {
			t.Run(g.name+" "+b.name, func(t *testing.T) {
				t.Parallel()
				g := g // each parallel subtest replaces the monitor of its own copy
				right := g.model.monitor
				g.model.monitor = func(p objectHistory) finding {
					h := slices.Clone(p.whole.(History))
					for i := range h {
						b.spoil(&h[i])
					}
					return right(objectHistory{p.key, h, p.indexes})
				}
				_, err := g.compare(max(*histories, 40_000), *historySeed) // stops at the first mismatch
				require.Error(t, err)
			})
		}
	}
}
