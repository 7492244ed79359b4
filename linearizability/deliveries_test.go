package linearizability

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCheckDeliveries(t *testing.T) {
	receive := func(client int, call, ret int64) Operation { return done(client, call, ret, Receive{}, "a") }
	first, second := receive(1, 10, 12), receive(2, 50, 52)
	rules := DeliveryRules{Lease: 100, Limit: 2, DeadLetters: "dead"}
	ack := done(1, 20, 21, Acknowledge{"a"}, true)
	both := [][2]Operation{{first, second}}
	tests := []struct {
		name    string
		history History
		want    Deliveries
	}{
		{"single delivery", History{first}, Deliveries{}},
		{"held by two consumers", History{second, first}, Deliveries{HeldByTwo: both}},
		{"redelivered after the lease expired", History{first, receive(2, 105, 110)}, Deliveries{}},
		{"lease may have expired", History{receive(1, 10, 115), receive(2, 11, 12)}, Deliveries{}},
		{"returned before redelivery", History{first, done(1, 20, 21, Expire{"a"}, true), second}, Deliveries{}},
		{"may have been returned", History{first, open(1, 20, Expire{"a"}), second}, Deliveries{}},
		{"rejected acknowledgement does not release the lease", History{first, done(1, 20, 21, Acknowledge{"a"}, false), second}, Deliveries{HeldByTwo: both}},
		{"expired only after redelivery", History{first, second, open(9, 110, Expire{"a"})}, Deliveries{HeldByTwo: both}},
		{"time between the calls overflows", History{receive(1, math.MinInt64, math.MinInt64), receive(2, math.MaxInt64, math.MaxInt64)},
			Deliveries{}},
		{"time until the return overflows", History{receive(1, -10, -9), receive(2, -8, math.MaxInt64)}, Deliveries{}},
		{"dead letters with equal call times, listed in reverse",
			History{receive(1, 0, 1), on("dead", receive(3, 100, 300)), on("dead", receive(3, 100, 100)), receive(1, 200, 201)},
			Deliveries{DeadTooEarly: []Message{{"dead", "a"}}}},
		{"another queue", History{first, on("x", second)}, Deliveries{}},
		{"delivery limit exceeded", History{receive(1, 0, 1), receive(1, 200, 201), receive(1, 400, 401)},
			Deliveries{TooOften: []Message{{"", "a"}}}},
		{"dead-lettered at the limit", History{receive(1, 0, 1), receive(1, 200, 201), on("dead", receive(3, 300, 301))}, Deliveries{}},
		{"dead-lettered below the limit", History{receive(1, 0, 1), on("dead", receive(3, 300, 301))},
			Deliveries{DeadTooEarly: []Message{{"dead", "a"}}}},
		{"dead-lettered after a possible delivery", History{receive(1, 0, 1), open(2, 200, Receive{}), on("dead", receive(3, 300, 301))},
			Deliveries{}},
		{"dead-lettered before the last delivery", History{receive(1, 0, 1), on("dead", receive(3, 100, 101)), receive(1, 200, 201)},
			Deliveries{DeadTooEarly: []Message{{"dead", "a"}}}},
		{"redelivered after acknowledgement", History{first, ack, receive(2, 300, 301)},
			Deliveries{Revived: [][2]Operation{{ack, receive(2, 300, 301)}}}},
		{"redelivered after a rejected acknowledgement", History{first, done(1, 20, 21, Acknowledge{"a"}, false), receive(2, 300, 301)}, Deliveries{}},
		{"redelivered after a possible acknowledgement", History{first, open(1, 20, Acknowledge{"a"}), receive(2, 300, 301)}, Deliveries{}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got, err := CheckDeliveries(test.history, rules)
			require.NoError(t, err)
			require.Equal(t, test.want, got)
			require.Contains(t, got.String(), got.Verdict().String())
			require.Equal(t, assert.ObjectsAreEqual(Deliveries{}, got), got.Verdict() == VerdictOK)
		})
	}
	_, err := CheckDeliveries(History{done(0, 1, 2, Dequeue{}, nil)}, rules)
	require.EqualError(t, err, "operation 1: op: the leased queue model does not support dequeue")
}

// randomDeliveries returns a history in which a producer enqueues two values, and consumers receive
// them repeatedly, sometimes from the dead-letter queue.
func randomDeliveries(r *rand.Rand) History {
	const producer = 1000
	g := generator{model: LeasedQueue(), input: func(*rand.Rand, int) Input { return Receive{} }, wrong: randomOtherOutput}
	h := g.history(r)
	for i := range h {
		if h[i].Outcome == OutcomeOK {
			h[i].Output = []string{"a", "b"}[r.IntN(2)]
		}
		if r.IntN(3) == 0 {
			h[i].Key = "dead"
		}
	}
	return append(h, done(producer, -4, -3, Enqueue{"a"}, nil), done(producer, -2, -1, Enqueue{"b"}, nil))
}

func TestQueueChecksIgnoreListingOrder(t *testing.T) {
	r := rand.New(rand.NewPCG(*historySeed, 11))
	violations := func(h History) [3]int {
		d, err := CheckDeliveries(h, DeliveryRules{Lease: 3, Limit: 2, DeadLetters: "dead"})
		require.NoError(t, err)
		overtaken, err := CheckProducerOrder(h)
		require.NoError(t, err)
		return [3]int{len(d.HeldByTwo), len(d.DeadTooEarly), len(overtaken)}
	}
	for range 4 * count() {
		h := randomDeliveries(r)
		want := violations(h)
		slices.Reverse(h)
		if got := violations(h); got != want {
			t.Fatalf("got %v, but %v in the reverse order\n%s", got, want, listing(h))
		}
	}
}

// Two deliveries may be reported only if both fall within one lease, however large their times are.
func TestOverlappingLeasesInRandomHistories(t *testing.T) {
	const lease = 3
	r := rand.New(rand.NewPCG(*historySeed, 12))
	pairs := 0
	for range count() {
		h := randomDeliveries(r)
		d, err := CheckDeliveries(h, DeliveryRules{Lease: lease})
		require.NoError(t, err)
		for _, pair := range d.HeldByTwo {
			pairs++
			longest := uint64(pair[1].Return - pair[0].Call) // exact, because the pair is in call order
			require.Less(t, longest, uint64(lease), "%s", listing(pair[:]))
		}
	}
	require.Positive(t, pairs)
}

// heldByTwo skips operations by relying on their order, so we compare it with a search of all pairs.
func TestOverlappingLeasesMatchNaiveSearch(t *testing.T) {
	const lease = 12
	r := rand.New(rand.NewPCG(*historySeed, 13))
	draw := func(n int, input Input) (h History) {
		for i := range n {
			call := r.Int64N(40)
			op := done(i, call, call+1+r.Int64N(6), input, true)
			if input != (Receive{}) && r.IntN(8) == 0 {
				op = open(i, call, input)
			}
			h = append(h, op)
		}
		h.sortByCall()
		return h
	}
	pairs := 0
	for range count() {
		received, ended := draw(6, Receive{}), draw(r.IntN(5), Expire{"a"})
		var want [][2]Operation
		for i, a := range received {
			for _, b := range received[i+1:] {
				last := max(a.Return, b.Return)
				mayIntervene := func(end Operation) bool {
					return end.Call <= last && (end.Outcome == OutcomeUnknown || end.Return >= a.Call)
				}
				if max(b.Return-a.Call, a.Return-b.Call) < lease && !slices.ContainsFunc(ended, mayIntervene) {
					want = append(want, [2]Operation{a, b})
				}
			}
		}
		require.Equal(t, want, heldByTwo(received, ended, lease))
		pairs += len(want)
	}
	require.Positive(t, pairs)
}
