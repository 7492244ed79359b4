package sim

import (
	"math"
	"math/bits"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// planned is an event in the sorted list that serves as the reference model.
type planned struct{ at, number int64 }

// TestQueueMatchesSortedList compares the queue with a sorted list. It schedules events at or
// after the current time and randomly interleaves them with removals, so that the slot of a
// removed event is sometimes reused and sometimes not.
func TestQueueMatchesSortedList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q queue
		var want []planned
		now, added := int64(0), int64(0)
		t.Repeat(map[string]func(*rapid.T){
			"schedule": func(t *rapid.T) {
				p := planned{now + rapid.Int64Range(0, 4).Draw(t, "delay"), added}
				added++
				q.schedule(now, p.at, event{number: uint64(p.number)})
				want = append(want, p)
				slices.SortStableFunc(want, func(a, b planned) int { return int(a.at - b.at) })
			},
			"in order": func(t *rapid.T) {
				p := planned{now + rapid.Int64Range(0, 4).Draw(t, "delay"), added}
				added++
				q.enqueueInOrder(now, p.at, q.store(event{number: uint64(p.number)}))
				want = append(want, p)
				slices.SortStableFunc(want, func(a, b planned) int { return int(a.at - b.at) })
			},
			"take": func(t *rapid.T) {
				limit := now + rapid.Int64Range(0, 3).Draw(t, "limit")
				slot, e := q.take(limit)
				if len(want) == 0 || want[0].at > limit {
					require.Nil(t, e)
					return
				}
				require.NotNil(t, e)
				require.Equal(t, want[0], planned{e.at, int64(e.number)})
				now, want = want[0].at, want[1:]
				q.release(slot)
			},
			"look": func(t *rapid.T) {
				limit := now + rapid.Int64Range(0, 5).Draw(t, "limit")
				next := limit
				if len(want) > 0 {
					next = min(limit, want[0].at)
				}
				require.Equal(t, next, q.nextTime(limit))
			},
			"": func(t *rapid.T) { require.Equal(t, len(want), q.pending()) },
		})
	})
}

func TestQueueIsFIFOForSimultaneousEvents(t *testing.T) {
	var q queue
	for number := range uint64(5) { // scheduled in advance
		q.schedule(0, 10, event{number: number})
	}
	_, first := q.take(10)
	order := []uint64{first.number}
	for number := uint64(5); number < 10; number++ { // scheduled for the current time
		q.schedule(10, 10, event{number: number})
	}
	for {
		_, e := q.take(10)
		if e == nil {
			break
		}
		order = append(order, e.number)
	}
	require.Equal(t, []uint64{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}, order)
}

func TestQueueRespectsTimeLimit(t *testing.T) {
	var q queue
	q.schedule(0, 10, event{})
	_, e := q.take(9)
	require.Nil(t, e)
	_, e = q.take(10)
	require.NotNil(t, e)

	q.schedule(10, 10, event{})
	_, e = q.take(9)
	require.Nil(t, e, "the limit must also apply to events at the current time")
}

func TestQueueReusesSlots(t *testing.T) {
	var q queue
	for at := int64(1); at <= 10; at++ {
		q.schedule(0, at, event{})
	}
	for now := int64(1); now <= 1000; now++ {
		slot, e := q.take(now)
		require.NotNil(t, e)
		require.Equal(t, now, e.at)
		q.release(slot)
		q.schedule(now, now+10, event{})
	}
	require.Len(t, q.slab, 10, "slots must be reused")
}

func TestQueueGrows(t *testing.T) {
	var q queue
	random := stream(1)
	var times []int64
	for range 1000 {
		at := int64(1 + random.below(5000))
		q.schedule(0, at, event{})
		times = append(times, at)
	}
	slices.Sort(times)
	for _, want := range times {
		slot, e := q.take(5000)
		require.NotNil(t, e)
		require.Equal(t, want, e.at)
		q.release(slot)
	}
	require.Zero(t, q.pending())
}

// TestQueueOrdersDistantTimes uses times so large that the tournament tree can't distinguish them
// by key, because some bits of each key hold the slot number.
func TestQueueOrdersDistantTimes(t *testing.T) {
	var q queue
	times := []int64{math.MaxInt64, 1<<62 + 2, 7, 1 << 62, 1<<62 + 1}
	for _, at := range times {
		q.schedule(0, at, event{})
	}
	slices.Sort(times)
	for _, want := range times {
		slot, e := q.take(math.MaxInt64)
		require.NotNil(t, e)
		require.Equal(t, want, e.at)
		q.release(slot)
	}
	_, e := q.take(math.MaxInt64)
	require.Nil(t, e)
}

func TestReleasingQueueSlotClearsItsMessage(t *testing.T) {
	var q queue
	q.schedule(0, 1, event{message: "large"})
	slot, _ := q.take(1)
	q.release(slot)
	require.Nil(t, q.slab[slot].message)
}

// shuffled returns the order in which the queue yields simultaneous events. Half of the events
// are scheduled in advance, and the other half when they are already due.
func shuffled(seed uint64) []uint64 {
	q := queue{shuffle: true, ties: stream(seed)}
	for number := range uint64(10) {
		q.schedule(0, 5, event{number: number})
	}
	for number := range uint64(10) {
		q.schedule(5, 5, event{number: 10 + number})
	}
	var order []uint64
	for {
		_, e := q.take(5)
		if e == nil {
			return order
		}
		order = append(order, e.number)
	}
}

func TestQueueShufflesSimultaneousEvents(t *testing.T) {
	first := shuffled(1)
	require.Equal(t, first, shuffled(1), "the same seed must produce the same order")
	require.NotEqual(t, first, shuffled(2))
	require.False(t, slices.IsSorted(first))
	slices.Sort(first)
	for i, number := range first {
		require.EqualValues(t, i, number, "each event must occur exactly once")
	}
}

func TestShuffledQueueKeepsTimeOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		q := queue{shuffle: true, ties: stream(rapid.Uint64().Draw(t, "seed"))}
		times := rapid.SliceOf(rapid.Int64Range(0, 20)).Draw(t, "times")
		for _, at := range times {
			q.schedule(0, at, event{})
		}
		slices.Sort(times)
		for _, want := range times {
			_, e := q.take(20)
			require.NotNil(t, e)
			require.Equal(t, want, e.at)
		}
	})
}

func TestRingBufferMatchesSlice(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var r ring[uint32]
		var want []uint32
		pushed := uint32(0)
		t.Repeat(map[string]func(*rapid.T){
			"push": func(t *rapid.T) {
				for range rapid.IntRange(1, 20).Draw(t, "count") {
					pushed++
					r.push(pushed)
					want = append(want, pushed)
				}
			},
			"pop": func(t *rapid.T) {
				for range min(len(want), rapid.IntRange(1, 20).Draw(t, "count")) {
					require.Equal(t, want[0], r.pop())
					want = want[1:]
				}
			},
			"": func(t *rapid.T) { require.Equal(t, len(want) == 0, r.empty()) },
		})
	})
}

func TestRingBufferReusesMemory(t *testing.T) {
	var r ring[uint32]
	for i := range uint32(1000) {
		r.push(i)
		r.push(i)
		require.Equal(t, i, r.pop())
		require.Equal(t, i, r.pop())
	}
	require.Len(t, r.items, 16)
}

// heap is a 4-ary heap that serves as the baseline in BenchmarkEngine. The children of node n are
// nodes 4n+1 to 4n+4, which are stored together in groups[n] so that they share a cache line.
type heap struct {
	root   entry // node 0
	groups [][4]entry
	length int
}

// entry determines an event's position in the heap. Its key consists of a sequence number (high
// bits) and the event's slot in the slab (low bits).
type entry struct {
	at  int64
	key uint64
}

// last sorts after every other entry.
var last = entry{math.MaxInt64, math.MaxUint64}

func (h *heap) node(n int) *entry {
	if n == 0 {
		return &h.root
	}
	return &h.groups[(n-1)/4][(n-1)%4]
}

func (h *heap) push(e entry) {
	n := h.length
	h.length++
	if n > 4*len(h.groups) {
		h.groups = append(h.groups, [4]entry{last, last, last, last})
	}
	for ; n > 0 && e.before(h.node((n-1)/4)); n = (n - 1) / 4 {
		*h.node(n) = *h.node((n - 1) / 4)
	}
	*h.node(n) = e
}

// replace removes the root, which is the earliest entry, and inserts e. It finds the earliest of
// four children without branching, because the processor could not predict the branches.
func (h *heap) replace(e entry) {
	place := &h.root
	for n := 0; n < len(h.groups); {
		group := &h.groups[n]
		left, right := group[1].less(&group[0]), 2+group[3].less(&group[2])
		first := left + (right-left)&-group[right&3].less(&group[left&3])
		child := &group[first&3]
		if !child.before(&e) {
			break
		}
		*place = *child
		place = child
		n = 4*n + first + 1
	}
	*place = e
}

func (e *entry) before(b *entry) bool { return e.at < b.at || e.at == b.at && e.key < b.key }

// less returns 1 if e is before b, and 0 otherwise.
func (e *entry) less(b *entry) int {
	_, borrow := bits.Sub64(e.key, b.key, 0)
	_, borrow = bits.Sub64(uint64(e.at), uint64(b.at), borrow)
	return int(borrow)
}
