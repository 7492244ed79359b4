package critical

import (
	"slices"
	"sort"
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
)

// Leader records that a server became the leader. It has the same fields as lab.Leadership, which
// this package cannot use because failure reports import it.
type Leader struct {
	At     time.Duration
	Leader node.ID
	Term   uint64
}

// Leadership describes the leaders of a run, and the periods in which the cluster could not make
// progress.
type Leadership struct {
	Leaders []Leader
	// Leaderless lists the periods in which no leader could reach a quorum. It is empty for
	// leaderless protocols.
	Leaderless []served.Span
	// NoQuorum lists the periods in which no server at all could reach a quorum.
	NoQuorum []served.Span
}

// Run is a finished recording, indexed for critical path analysis.
type Run struct {
	*Recorder
	Leadership
	// GroupCommit indicates that the protocol is known to include all pending commands in each disk
	// sync.
	GroupCommit bool

	served *served.Run

	// known holds a vector clock for each call, which identifies the latest call on each server
	// that happened before it (Lamport, "Time, Clocks, and the Ordering of Events"). Only messages
	// between servers propagate the clocks.
	known []causal.Index
	// exchanges lists the attempts and replies for each request, in the order in which the client
	// sent or received them.
	exchanges [][]contact
	// arrivals lists, for each request, the handler calls in which a server received it.
	arrivals [][]causal.Index

	quotedNames []string     // indexed by NameID
	scratch     []Step       // buffer that successive walks reuse
	candidacies *candidacies // computed lazily
}

// contact is a message that a client sent or received, along with the call in which it did so.
type contact struct {
	call    causal.Index
	message *causal.Message
}

// Finish ends the recording, and returns the run ready for analysis.
func (r *Recorder) Finish(s *served.Run, l Leadership) *Run {
	run := &Run{Recorder: r, Leadership: l, served: s}
	run.computeClocks()
	run.collectRequests()
	for _, name := range r.Names {
		run.quotedNames = append(run.quotedNames, quoted(name))
	}
	return run
}

func quoted(name string) string {
	if name == "" {
		return ""
	}
	return "“" + name + "”"
}

func (r *Run) clockOf(c causal.Index) []causal.Index {
	n := len(r.Servers)
	return r.known[int(c)*n : int(c+1)*n]
}

func (r *Run) computeClocks() {
	r.known = slices.Repeat([]causal.Index{causal.None}, len(r.Servers)*len(r.Calls))
	last := slices.Repeat([]causal.Index{causal.None}, len(r.Servers))
	for i := range r.Calls {
		c, clock := &r.Calls[i], r.clockOf(causal.Index(i))
		if !causal.IsServer(c.Machine) {
			continue
		}
		server := c.Machine - 1
		if last[server] != causal.None {
			copy(clock, r.clockOf(last[server]))
		}
		if c.Message != 0 && c.Cause != causal.None {
			for other, seen := range r.clockOf(c.Cause) {
				clock[other] = max(clock[other], seen)
			}
		}
		clock[server] = causal.Index(i)
		last[server] = causal.Index(i)
	}
}

// happenedBefore reports whether the earlier call, which must be on a server, could have influenced
// the later call. It also returns true if they are the same call.
func (r *Run) happenedBefore(earlier, later causal.Index) bool {
	return later != causal.None && r.clockOf(later)[r.Calls[earlier].Machine-1] >= earlier
}

func (r *Run) collectRequests() {
	// Most requests have one attempt and one response, so the lists share a backing array until
	// they outgrow it.
	r.exchanges = lists[contact](r.Requests()+1, 2)
	r.arrivals = lists[causal.Index](r.Requests()+1, 1)
	unseen := r.Messages
	for i := range r.Calls {
		c := &r.Calls[i]
		if c.Message != 0 {
			m := r.messageOf(c)
			switch {
			case !causal.IsServer(m.To):
				r.exchanges[m.Request] = append(r.exchanges[m.Request], contact{causal.Index(i), m})
			case !causal.IsServer(m.From):
				r.arrivals[m.Request] = append(r.arrivals[m.Request], causal.Index(i))
			}
		}
		// A message is sent after the call that created it, but before that machine's next call.
		for ; len(unseen) > 0 && unseen[0].Cause <= causal.Index(i); unseen = unseen[1:] {
			if m := &unseen[0]; !causal.IsServer(m.From) && m.Cause != causal.None {
				r.exchanges[m.Request] = append(r.exchanges[m.Request], contact{m.Cause, m})
			}
		}
	}
	// Messages without a request ID, which come from clients with a custom protocol, all share
	// entry 0. A slow client's messages may be out of order there, so sort them.
	slices.SortStableFunc(r.exchanges[0], func(a, b contact) int { return int(a.call - b.call) })
}

// lists returns count empty slices of the given capacity, backed by a single allocation.
func lists[T any](count, capacity int) [][]T {
	all, backing := make([][]T, count), make([]T, count*capacity)
	for i := range all {
		all[i] = backing[i*capacity : i*capacity : (i+1)*capacity]
	}
	return all
}

func (r *Run) messageOf(c *causal.Call) *causal.Message { return &r.Messages[c.Message-1] }

// callsOf returns the handler calls on machine id that start within the period, including its
// endpoints.
func (r *Run) callsOf(id node.ID, period served.Span) []causal.Index {
	return r.during(r.Machine(id).Calls, period)
}

// during returns the handler calls that start within the period, including its endpoints. The calls
// must be in chronological order.
func (r *Run) during(calls []causal.Index, period served.Span) []causal.Index {
	first := sort.Search(len(calls), func(i int) bool { return r.Calls[calls[i]].At >= period.Start })
	end := sort.Search(len(calls), func(i int) bool { return r.Calls[calls[i]].At > period.End })
	return calls[first:max(first, end)]
}

func (r *Run) lossesSince(at time.Duration) []causal.Loss {
	return r.Losses[sort.Search(len(r.Losses), func(i int) bool { return r.Losses[i].At >= at }):]
}

// electedIn returns the leaders that were elected during the period, excluding its start but
// including its end.
func (r *Run) electedIn(period served.Span) []Leader {
	first := sort.Search(len(r.Leaders), func(i int) bool { return r.Leaders[i].At > period.Start })
	end := sort.Search(len(r.Leaders), func(i int) bool { return r.Leaders[i].At > period.End })
	return r.Leaders[first:max(first, end)]
}

// overlapping returns the spans that overlap the period. The spans must be in chronological order.
func overlapping(spans []served.Span, period served.Span) []served.Span {
	first := sort.Search(len(spans), func(i int) bool { return spans[i].End > period.Start })
	end := sort.Search(len(spans), func(i int) bool { return spans[i].Start >= period.End })
	return spans[first:max(first, end)]
}
