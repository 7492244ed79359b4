package sim

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quorumlab/node"
)

// parcel is a message whose content is reached through slices, maps, pointers, interfaces and
// unexported fields.
type parcel struct {
	Bytes  []byte
	Nested [][]int
	Map    map[string][]int
	Next   *parcel
	Any    any
	hidden []string
}

func newParcel() *parcel {
	return &parcel{
		Bytes: []byte("abc"), Nested: [][]int{{1}, {2, 3}}, Map: map[string][]int{"a": {1}, "b": {2}},
		Next: &parcel{Bytes: []byte("next")}, Any: []int{7}, hidden: []string{"x"},
	}
}

// mutations lists the ways in which the tests modify a parcel.
var mutations = map[string]func(p *parcel){
	"an element of a slice":    func(p *parcel) { p.Bytes[1]++ },
	"a slice within a slice":   func(p *parcel) { p.Nested[1][0]++ },
	"a shortened slice":        func(p *parcel) { p.Nested[1] = p.Nested[1][:1] },
	"a slice in a map":         func(p *parcel) { p.Map["b"][0]++ },
	"a deleted map key":        func(p *parcel) { delete(p.Map, "a") },
	"behind a pointer":         func(p *parcel) { p.Next.Bytes[0]++ },
	"a pointer set to nil":     func(p *parcel) { p.Next = nil },
	"in an interface":          func(p *parcel) { p.Any.([]int)[0]++ },
	"the type in an interface": func(p *parcel) { p.Any = []uint{7} },
	"an unexported field":      func(p *parcel) { p.hidden[0] = "y" },
	"swapped map values":       func(p *parcel) { p.Map["a"], p.Map["b"] = p.Map["b"], p.Map["a"] },
	"a nil slice set to empty": func(p *parcel) { p.Next.Nested = [][]int{} },
}

// sendAndMutate sends a parcel from S1 to S2 with a latency of 10 ms, and modifies it after 5 ms.
func sendAndMutate(config Config, touch func(p *parcel)) error {
	w := New(config)
	w.AddServer(idle)
	w.AddServer(idle)
	p := newParcel()
	callAt(w, 0, 1, func(env node.Env) { env.Send(2, p) })
	w.At(5*ms, func() { touch(p) })
	return w.Run(time.Second)
}

func TestStrictDetectsModifiedMessages(t *testing.T) {
	network := Network{Latency: Constant(10 * ms)}
	for name, touch := range mutations {
		t.Run(name, func(t *testing.T) {
			var failure *Failure
			require.ErrorAs(t, sendAndMutate(Config{Seed: 1, Network: network, Strict: true}, touch), &failure)
			require.Equal(t, "Message Unchanged After Send", failure.Invariant())
			require.ErrorContains(t, failure, "*sim.parcel from S1 to S2 was modified")
			require.Equal(t, 10*ms, failure.At)
			require.EqualValues(t, 2, failure.Machine)
			require.NoError(t, sendAndMutate(Config{Seed: 1, Network: network}, touch), "the modification must be ignored without strict mode")
		})
	}
	require.NoError(t, sendAndMutate(Config{Seed: 1, Network: network, Strict: true}, func(*parcel) {}))
	require.NoError(t, sendAndMutate(Config{Seed: 1, Network: network, Strict: true}, func(p *parcel) {
		p.Bytes = append([]byte(nil), p.Bytes...) // a new slice with the same content
		p.Next = &parcel{Bytes: []byte("next")}
	}))
}

// letter is a message with a field that is not part of its content.
type letter struct {
	text string
	read int
}

func (l *letter) Contents() []byte { return []byte(l.text) }

func TestStrictUsesContentsMethod(t *testing.T) {
	send := func(touch func(l *letter)) error {
		w := New(Config{Seed: 1, Network: Network{Latency: Constant(10 * ms)}, Strict: true})
		w.AddServer(idle)
		w.AddServer(idle)
		l := &letter{text: "x"}
		callAt(w, 0, 1, func(env node.Env) { env.Send(2, l) })
		w.At(5*ms, func() { touch(l) })
		return w.Run(time.Second)
	}
	require.NoError(t, send(func(l *letter) { l.read++ }))
	require.ErrorContains(t, send(func(l *letter) { l.text = "y" }), "Message Unchanged After Send")
}

// reuser sends the same buffer repeatedly with different contents.
type reuser struct {
	env    node.Env
	buffer []byte
}

func (r *reuser) Start() { r.env.SetTimer(0, ms) }
func (r *reuser) Timeout(node.Timer) {
	r.buffer = fmt.Appendf(r.buffer[:0], "at %v", r.env.Now())
	r.env.Send(2, r.buffer)
	r.env.SetTimer(0, ms)
}
func (r *reuser) Receive(node.ID, node.Message) {}
func (r *reuser) Synced(node.Sync, error)       {}

func TestStrictDetectsReusedBuffer(t *testing.T) {
	run := func(latency time.Duration, strict bool) (*World, error) {
		w := New(Config{Seed: 1, Network: Network{Latency: Constant(latency)}, Strict: strict})
		w.AddServer(func(env node.Env) node.Handler { return &reuser{env: env} })
		w.AddServer(idle)
		return w, w.Run(100 * ms)
	}
	_, err := run(1500*us, true)
	require.EqualError(t, err, "Message Unchanged After Send: []uint8 from S1 to S2 was modified after it was sent: "+
		"[]uint8[97 116 32 50 109 115] (at 2.5ms on S2)")
	_, err = run(1500*us, false)
	require.NoError(t, err)
	_, err = run(500*us, true)
	require.NoError(t, err, "a buffer may be reused after its message has been delivered")
}

// TestStrictDetectsModificationBySenderOrReceiver checks that a modification by the receiver is detected
// when a duplicate arrives, and that a modification by the sender is detected even if it happens
// before the message has left.
func TestStrictDetectsModificationBySenderOrReceiver(t *testing.T) {
	w := New(Config{Seed: 1, Network: Network{Latency: Uniform(ms, 2*ms), Duplication: 1}, Strict: true})
	w.AddServer(idle)
	w.AddServer(probing(func(p *probe) { p.receive = func(_ node.ID, m node.Message) { m.([]int)[0]++ } }))
	callAt(w, 0, 1, func(env node.Env) { env.Send(2, []int{1}) })
	require.ErrorContains(t, w.Run(time.Second), "[]int from S1 to S2 was modified after it was sent: []int[2]")
	require.Equal(t, 1, w.Stats().MessagesDelivered)

	w = New(Config{Seed: 1, CPU: CPU{PerMessage: Constant(ms)}, Strict: true})
	w.AddServer(probing(func(p *probe) {
		p.receive = func(_ node.ID, m node.Message) {
			answer := []int{1}
			p.env.Send(2, answer)
			answer[0] = 2
		}
	}))
	w.AddServer(idle)
	callAt(w, 0, 2, func(env node.Env) { env.Send(1, "go") })
	require.ErrorContains(t, w.Run(time.Second), "from S1 to S2")
}

func TestStrictModeCanHashCyclicContent(t *testing.T) {
	p := newParcel()
	p.Next = p
	self := map[string]any{}
	self["self"] = self
	list := []any{nil}
	list[0] = list
	w := New(Config{Strict: true})
	for _, m := range []node.Message{p, self, list, nil, func() {}, make(chan int), 1.5, 2i, [2]bool{true, false}, uint8(1), (*parcel)(nil)} {
		require.Equal(t, w.seal(m), w.seal(m), "%T", m)
	}
	before := w.seal(p)
	p.Bytes[0]++
	require.NotEqual(t, before, w.seal(p))
}

// TestStrictHashDependsOnlyOnContent checks that equal content has the same hash regardless of
// its address or of map iteration order, and that different content has a different hash.
func TestStrictHashDependsOnlyOnContent(t *testing.T) {
	w := New(Config{Strict: true})
	rapid.Check(t, func(t *rapid.T) {
		pairs := rapid.MapOfN(rapid.String(), rapid.SliceOf(rapid.Int()), 0, 20)
		a, b := pairs.Draw(t, "a"), pairs.Draw(t, "b")
		again := make(map[string][]int)
		for k, v := range a {
			again[k] = append([]int{}, v...)
		}
		require.Equal(t, w.seal(a), w.seal(again))
		require.Equal(t, maps.EqualFunc(a, b, slices.Equal[[]int]), w.seal(a) == w.seal(b))
	})
}

func TestStrictModeDoesNotChangeRun(t *testing.T) {
	loose, strict := newGossip(3, true), newGossip(3, true)
	strict.config.Strict = true
	require.NoError(t, Lockstep(loose, strict, time.Second))
	require.NotZero(t, strict.Stats().MessagesDelivered)
}

// BenchmarkStrict measures the cost of strict mode, and shows that it costs nothing
// when it is off.
func BenchmarkStrict(b *testing.B) {
	for _, strict := range []bool{false, true} {
		b.Run(fmt.Sprint(strict), func(b *testing.B) {
			w := New(Config{Seed: 1, Strict: strict})
			message := newParcel()
			b.ReportAllocs()
			for b.Loop() {
				w.seal(message)
			}
		})
	}
}
