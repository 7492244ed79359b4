package lab

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// Overview is a coarse recording of a whole run: the servers' roles over time, periodic samples of
// their state, and message counts.
type Overview struct {
	Times   []time.Duration // time of every event
	Tracks  [][]Turn        // role and term changes of each server, in chronological order
	Samples []Sample        // server states at regular intervals
	Sent    map[string]int  // number of messages sent, by type
	Lost    map[string]int
	types   []string // the protocol's message types, if it lists them

	world   observed
	Servers int
	every   time.Duration // sampling interval
}

// Turn records that a server changed its role or term, crashed or restarted.
type Turn struct {
	At   time.Duration
	View View
}

// Sample is the state of all servers at a point in time.
type Sample struct {
	At     time.Duration
	Views  []View
	Clocks []time.Duration // offset of each server's clock from virtual time
}

const overviewSamples = 240

// RunWithOverview is equivalent to [Run] followed by [Result.Overview], but normally needs only one
// simulation.
func RunWithOverview(s Scenario, p Protocol, seed uint64) (*Result, *Overview) {
	planned, err := resolve(s, p, seed)
	o := newOverview(planned.scenario, planned.length())
	if err != nil {
		return planned.invalidResult(err), o
	}
	e := planned.setUp()
	e.observe(o, &machineTap{})
	seen := e.judgeAsDescribed(e.run())
	o.end(seen.Length)
	if r := e.simulateFurtherChecks(seen); r != seen {
		return r, r.Overview()
	}
	return seen, o
}

// Overview repeats the run and records its overview.
func (r *Result) Overview() *Overview {
	o := newOverview(r.Scenario, r.Length)
	r.watched(o)
	o.end(r.Length)
	return o
}

// newOverview returns an empty overview for a run with the given estimated length.
func newOverview(s Scenario, length time.Duration) *Overview {
	servers := s.Servers + s.Spares
	return &Overview{
		Servers: servers, every: max(length/overviewSamples, 1),
		Sent: make(map[string]int), Lost: make(map[string]int), Tracks: make([][]Turn, servers),
	}
}

// end takes the final sample and releases the world so that it can be garbage collected.
func (o *Overview) end(at time.Duration) {
	o.sampleAll(at)
	o.world = nil
}

func (o *Overview) begin(w observed, _ func(node.ID) string) { o.world = w }

// Observe implements sim.Observer.
func (o *Overview) Observe(e *sim.Event) {
	if n := len(o.Times); n == cap(o.Times) {
		o.Times = slices.Grow(o.Times, n) // double the capacity; append would grow it by only 25%
	}
	o.Times = append(o.Times, e.At)
	switch e.Kind {
	case sim.Sent:
		o.Sent[MessageName(e.Message)]++
	case sim.Dropped:
		o.Lost[MessageName(e.Message)]++
	case sim.Crashed, sim.Exited:
		o.turn(e.Machine, e.At, viewOf(nil))
	}
}

func (o *Overview) afterCall(id node.ID, h node.Handler) {
	now := o.world.Now()
	for due := time.Duration(len(o.Samples)) * o.every; now >= due; due += o.every {
		o.sampleAll(due)
	}
	if int(id) <= o.Servers && o.world.Handler(id) != nil { // the handler is nil if the process has exited
		if lister, ok := h.(node.MessageLister); ok && o.types == nil {
			o.types = lister.MessageTypes()
		}
		o.turn(id, now, viewOf(h))
	}
}

// turn records the role and term of a server if they have changed.
func (o *Overview) turn(id node.ID, at time.Duration, v View) {
	if int(id) > o.Servers {
		return
	}
	track := &o.Tracks[id-1]
	if n := len(*track); n > 0 {
		if last := (*track)[n-1].View; last.Up == v.Up && last.Role == v.Role && last.Reign == v.Reign {
			return
		}
	}
	*track = append(*track, Turn{at, v})
}

func (o *Overview) sampleAll(at time.Duration) {
	s := Sample{At: at}
	for i := range o.Servers {
		id := node.ID(i + 1)
		s.Views = append(s.Views, viewOf(o.world.Handler(id)))
		s.Clocks = append(s.Clocks, o.world.ClockError(id))
	}
	o.Samples = append(o.Samples, s)
}

// MessageTypes returns the run's message types, most important first. It uses the protocol's own
// ordering if there is one, and otherwise sorts by decreasing frequency. Diagrams assign the most
// distinct styles to the first types.
func (o *Overview) MessageTypes() []string {
	if len(o.types) > 0 {
		return o.types
	}
	types := make([]string, 0, len(o.Sent))
	for name := range o.Sent {
		types = append(types, name)
	}
	slices.SortFunc(types, func(a, b string) int {
		return cmp.Or(cmp.Compare(o.Sent[b], o.Sent[a]), cmp.Compare(a, b))
	})
	return types
}
