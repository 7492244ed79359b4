package sim

import (
	"fmt"
	"testing"
	"time"

	"quorumlab/internal/system/cputime"
	"quorumlab/node"
)

// relay forwards every message to the next machine. It is used to measure the simulator's
// overhead without a protocol.
type relay struct {
	env     node.Env
	next    node.ID
	load    int
	message node.Message
}

func (r *relay) Start() {
	for range r.load {
		r.env.Send(r.next, r.message)
	}
}
func (r *relay) Receive(from node.ID, m node.Message) { r.env.Send(r.next, m) }
func (r *relay) Timeout(node.Timer)                   {}
func (r *relay) Synced(node.Sync, error)              {}

type token struct{}

func (token) Size() int { return 64 }

// BenchmarkEngine measures the simulator's speed, both in absolute terms and relative to a bare
// heap with the same number of pending events and the same distribution of event times.
//
// It also measures two lower bounds for any simulator that produces the same results: the queue
// alone, and the queue together with random numbers, the fingerprint and the handler call. The
// four measurements are interleaved, so that other programs slow them down equally. One iteration
// runs 100,000 events for each measurement.
func BenchmarkEngine(b *testing.B) {
	const events = 100_000
	for _, pending := range []int{10, 100, 1000} {
		b.Run(fmt.Sprintf("pending=%d", pending), func(b *testing.B) {
			w := New(Config{Seed: 1, Network: Network{Latency: Uniform(time.Millisecond, 10*time.Millisecond), Loss: 1e-12}})
			const machines = 5
			for i := range machines {
				next := node.ID((i+1)%machines + 1)
				w.AddServer(func(env node.Env) node.Handler {
					return &relay{env: env, next: next, load: pending / machines, message: token{}}
				})
			}
			w.Run(time.Second)
			runs := []func(){
				func() { w.steps(1<<62, events) },
				replaceInHeap(pending, events),
				replaceInQueue(pending, events, nil),
				replaceInQueue(pending, events, idle(nil)),
			}

			b.ReportAllocs()
			took := make([]float64, len(runs)) // nanoseconds per event
			for b.Loop() {
				for i, run := range runs {
					began := cputime.Total()
					run()
					took[i] += float64(cputime.Total()-began) / events
				}
			}
			for i, name := range []string{"cpu-ns/event", "heap-ns", "queue-ns", "least-ns"} {
				b.ReportMetric(took[i]/float64(b.N), name)
			}
			b.ReportMetric(took[1]/took[0], "of-the-heap's-speed")
		})
	}
}

// replaceInHeap returns a function that repeatedly replaces the earliest event in a heap with a
// later event.
func replaceInHeap(pending, events int) func() {
	var h heap
	random, delay := stream(1), Uniform(time.Millisecond, 10*time.Millisecond)
	slab := make([]event, pending)
	for slot := range slab {
		h.push(entry{int64(delay.sample(&random)), uint64(slot)})
	}
	number := uint64(pending)
	return func() {
		for range events {
			slot := h.root.key & (1<<slotBits - 1)
			e := slab[slot]
			e.number = number
			slab[slot] = e
			h.replace(entry{h.root.at + int64(delay.sample(&random)), number<<slotBits | slot})
			number++
		}
	}
}

// replaceInQueue is like replaceInHeap, but uses the simulator's queue. If handler is not nil,
// each event delivers a message to it.
func replaceInQueue(pending, events int, handler node.Handler) func() {
	var q queue
	var f fingerprint
	random, delay := stream(1), Uniform(time.Millisecond, 10*time.Millisecond)
	for range pending {
		q.schedule(0, int64(delay.sample(&random)), event{message: token{}})
	}
	return func() {
		for range events {
			slot, first := q.take(1 << 62)
			e := *first
			at := e.at
			q.release(slot)
			if handler != nil {
				f.mix(at, 2, e.number) // the delivery event
				handler.Receive(1, e.message)
				f.mix(at, 1, e.number) // the send event for the next message
				if random.chance(1e-12) {
					continue // the message is lost
				}
			}
			q.schedule(at, at+int64(delay.sample(&random)), e)
		}
	}
}

// BenchmarkTimerReset resets a timer on every message, as Raft does with its election timer. A
// reset must not schedule a new event.
func BenchmarkTimerReset(b *testing.B) {
	w := New(Config{Seed: 1})
	id := w.AddServer(idle)
	w.Run(0)
	m := w.machine(id)
	b.ReportAllocs()
	for b.Loop() {
		w.now++
		m.SetTimer(0, 150*time.Millisecond)
	}
	if w.Pending() != 1 {
		b.Fatalf("%d events are pending", w.Pending())
	}
}

// BenchmarkFingerprint measures the cost of updating the fingerprint for one event. Each message
// produces two events: a send and a delivery.
func BenchmarkFingerprint(b *testing.B) {
	var f fingerprint
	for i := range b.N {
		f.mix(int64(i), 3<<56, uint64(i))
	}
	if f == 0 {
		b.Fatal("nothing was mixed")
	}
}
