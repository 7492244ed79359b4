package consistency

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"sort"

	"quorumlab/linearizability"
)

// CounterOperation is an addition to, or a read of, a counter that starts at 0.
type CounterOperation struct {
	Operation
	Key   string
	Read  bool
	Value int64 // the amount added, or the value read
	// Final marks a read that the workload issued after healing all faults and waiting for the
	// system to converge.
	Final bool
}

// EventualCounter checks an eventually consistent counter, as Maelstrom does. Each final read must
// return the sum of all acknowledged additions plus some subset of the additions that may have
// taken effect. If no read is marked Final, a client's last operation counts as a final read if it
// is a read that was called after all additions.
//
// Other reads may be stale. They need only lie between the sum of the negative additions and the
// sum of the positive additions called so far. Sums never wrap around.
func EventualCounter(h []CounterOperation) Report {
	r := Report{Verdict: linearizability.VerdictOK}
	marked := slices.ContainsFunc(h, func(o CounterOperation) bool { return o.Final })
	finals := 0
	for _, operations := range groupBy(sortedBy(h, func(o *CounterOperation) int64 { return o.Call }), func(i int) string { return h[i].Key }) {
		c := counter{h: h, report: &r}
		for _, i := range operations {
			switch {
			case h[i].Read:
			case h[i].failed():
				c.failed = append(c.failed, i)
			default:
				c.adds = append(c.adds, i)
			}
		}
		reads := c.finalReads(operations, marked)
		for n, i := range reads {
			if int64(n)*int64(len(c.adds)) > maxFinalSteps || n > 0 && c.sums == nil {
				r.undecided("too many final reads (%d) and additions (%d) to check", len(reads), len(c.adds))
				break
			}
			c.checkFinal(i)
		}
		c.checkBounds(operations)
		finals += len(reads)
		if len(reads) == 0 {
			r.undecided("no final read%s received a response", inKey(h[operations[0]].Key))
		}
	}
	r.Counts = []Count{{"final reads", finals}}
	if finals == 0 {
		r.undecided("no final read received a response")
	}
	qualifyFinalReads(&r, h, func(o *CounterOperation) bool { return o.Read && o.Final && !o.ok() })
	return r
}

// maxFinalSteps is the maximum product of the number of final reads and the number of additions.
// Beyond it, the verdict is unknown.
const maxFinalSteps = 1e9

// counter holds the state for checking one key's counter.
type counter struct {
	h      []CounterOperation
	report *Report
	adds   []int // additions that did not fail, sorted by call time
	failed []int // additions that failed
	// sums caches the subset sums of optional, the additions that may or may not have taken effect.
	// Most final reads share the same optional additions.
	optional []int64
	sums     []span
}

// finalReads returns the successful final reads among operations.
func (c *counter) finalReads(operations []int, marked bool) (reads []int) {
	var last *CounterOperation // the addition that is known to have finished last
	ended := func(o *CounterOperation) int64 {
		if o.ok() {
			return o.Return
		}
		return o.Call
	}
	for _, i := range c.adds {
		if last == nil || ended(&c.h[i]) > ended(last) {
			last = &c.h[i]
		}
	}
	later := make(map[string]bool)
	for _, i := range slices.Backward(operations) {
		o := &c.h[i]
		if o.Read && o.ok() && (o.Final || !marked && !later[o.Client] && (last == nil || o.Call > ended(last))) {
			reads = append(reads, i)
		}
		later[o.Client] = true
	}
	slices.Reverse(reads)
	return reads
}

// checkFinal checks the value returned by final read i.
func (c *counter) checkFinal(i int) {
	read := &c.h[i]
	var certain, number big.Int
	var optional []int64
	for _, j := range c.adds {
		switch add := &c.h[j]; {
		case add.end() < read.Call:
			certain.Add(&certain, number.SetInt64(add.Value))
		case add.Call <= read.Return:
			optional = append(optional, add.Value)
		}
	}
	if c.sums == nil || !slices.Equal(optional, c.optional) {
		c.optional, c.sums = optional, subsetSums(optional)
	}
	if c.sums == nil {
		c.report.undecided("the possible sums of the %d additions with unknown outcomes are too numerous or too large to check", len(optional))
		return
	}
	rest := number.Sub(number.SetInt64(read.Value), &certain)
	if contains(c.sums, rest) {
		return
	}
	others := ""
	if len(optional) > 0 {
		others = fmt.Sprintf(" No subset of the %s accounts for the difference.", sprintCount(len(optional), "other addition", "other additions"))
	}
	a := c.report.add("wrong-final-read", []int{i}, "The final read %s returned %d%s, but the acknowledged additions sum to %v.%s",
		read.origin(), read.Value, inKey(read.Key), &certain, others)
	if a.Count == 1 {
		c.nameFailures(a, read, rest)
	}
}

// nameFailures extends the report of a wrong final counter value, if that value could be explained
// by additions that took effect despite being reported as failed. The rest argument is the value
// read, minus the acknowledged additions.
func (c *counter) nameFailures(a *Anomaly, read *CounterOperation, rest *big.Int) {
	var values []int64
	for _, i := range c.failed {
		add := &c.h[i]
		if add.Call > read.Return {
			break
		}
		if contains(c.sums, new(big.Int).Sub(rest, big.NewInt(add.Value))) {
			a.Text += fmt.Sprintf(" The response would be correct if the addition %s had taken effect, but that addition failed.", add.origin())
			a.Operations = append(a.Operations, i)
			return
		}
		values = append(values, add.Value)
	}
	if contains(subsetSums(slices.Concat(c.optional, values)), rest) {
		a.Text += fmt.Sprintf(" The response would be correct if %s had taken effect.", describeFailed(len(values)))
	}
}

// checkBounds reports reads whose value lies outside the range that the additions called so far
// could produce.
func (c *counter) checkBounds(operations []int) {
	minSums, maxSums := make([]big.Int, len(c.adds)+1), make([]big.Int, len(c.adds)+1)
	for n, i := range c.adds {
		minSums[n+1].Add(&minSums[n], big.NewInt(min(c.h[i].Value, 0)))
		maxSums[n+1].Add(&maxSums[n], big.NewInt(max(c.h[i].Value, 0)))
	}
	for _, i := range operations {
		read := &c.h[i]
		if !read.Read || !read.ok() {
			continue
		}
		n := sort.Search(len(c.adds), func(n int) bool { return c.h[c.adds[n]].Call > read.Return })
		if value := big.NewInt(read.Value); value.Cmp(&minSums[n]) < 0 || value.Cmp(&maxSums[n]) > 0 {
			c.report.add("impossible-read", []int{i}, "The read %s returned %d%s, but the additions called by then allow only values from %v to %v.",
				read.origin(), read.Value, inKey(read.Key), &minSums[n], &maxSums[n])
		}
	}
}

// span is the inclusive range of integers from low to high.
type span struct{ low, high int64 }

func contains(spans []span, n *big.Int) bool {
	return n.IsInt64() && slices.ContainsFunc(spans, func(s span) bool { return s.low <= n.Int64() && n.Int64() <= s.high })
}

// These limits bound the magnitude of the sums in subsetSums and the work that it does. They are
// rarely reached, because the sums of small additions quickly merge into a few contiguous ranges.
const (
	maxSum   = 1 << 61
	maxSpans = 1 << 22 // total number of integer ranges processed across all iterations
)

// subsetSums returns the sums of all subsets of numbers, as sorted, disjoint spans. It returns nil
// if the computation would exceed maxSum or maxSpans.
func subsetSums(numbers []int64) []span {
	sums, work := []span{{0, 0}}, 0
	for _, n := range numbers {
		work += len(sums)
		if work > maxSpans || n > maxSum || n < -maxSum || sums[0].low < -maxSum || sums[len(sums)-1].high > maxSum {
			return nil
		}
		both := slices.Clone(sums)
		for _, s := range sums {
			both = append(both, span{s.low + n, s.high + n})
		}
		slices.SortFunc(both, func(a, b span) int { return cmp.Compare(a.low, b.low) })
		sums = both[:1]
		for _, s := range both[1:] {
			if last := &sums[len(sums)-1]; s.low <= last.high+1 {
				last.high = max(last.high, s.high)
			} else {
				sums = append(sums, s)
			}
		}
	}
	return sums
}

func describeFailed(additions int) string {
	if additions == 1 {
		return "the failed addition"
	}
	return fmt.Sprintf("some of the %d failed additions", additions)
}
