package critical

import (
	"slices"
	"sort"
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/lab"
	"quorumlab/node"
)

// Leadership describes the leaders of a run, and the periods in which the cluster could not make
// progress.
type Leadership struct {
	Leaders []lab.Leadership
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
	known []index
	// exchanges lists the attempts and replies for each request, in the order in which the client
	// sent or received them.
	exchanges [][]contact
	// arrivals lists, for each request, the handler calls in which a server received it.
	arrivals [][]index

	quotedNames []string     // indexed by nameID
	scratch     []Step       // buffer that successive walks reuse
	candidacies *candidacies // computed lazily
}

// contact is a message that a client sent or received, along with the call in which it did so.
type contact struct {
	call    index
	message *message
}

// Finish ends the recording, and returns the run ready for analysis.
func (r *Recorder) Finish(s *served.Run, l Leadership) *Run {
	run := &Run{Recorder: r, Leadership: l, served: s}
	run.computeClocks()
	run.collectRequests()
	for _, name := range r.names {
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

func (r *Run) clockOf(c index) []index {
	n := len(r.servers)
	return r.known[int(c)*n : int(c+1)*n]
}

func (r *Run) computeClocks() {
	r.known = slices.Repeat([]index{none}, len(r.servers)*len(r.calls))
	last := slices.Repeat([]index{none}, len(r.servers))
	for i := range r.calls {
		c, clock := &r.calls[i], r.clockOf(index(i))
		if !isServer(c.machine) {
			continue
		}
		server := c.machine - 1
		if last[server] != none {
			copy(clock, r.clockOf(last[server]))
		}
		if c.message != 0 && c.cause != none {
			for other, seen := range r.clockOf(c.cause) {
				clock[other] = max(clock[other], seen)
			}
		}
		clock[server] = index(i)
		last[server] = index(i)
	}
}

// happenedBefore reports whether the earlier call, which must be on a server, could have influenced
// the later call. It also returns true if they are the same call.
func (r *Run) happenedBefore(earlier, later index) bool {
	return later != none && r.clockOf(later)[r.calls[earlier].machine-1] >= earlier
}

func (r *Run) collectRequests() {
	// Most requests have one attempt and one response, so the lists share a backing array until
	// they outgrow it.
	r.exchanges = lists[contact](len(r.requests)+1, 2)
	r.arrivals = lists[index](len(r.requests)+1, 1)
	unseen := r.messages
	for i := range r.calls {
		c := &r.calls[i]
		if c.message != 0 {
			m := r.messageOf(c)
			switch {
			case !isServer(m.to):
				r.exchanges[m.request] = append(r.exchanges[m.request], contact{index(i), m})
			case !isServer(m.from):
				r.arrivals[m.request] = append(r.arrivals[m.request], index(i))
			}
		}
		// A message is sent after the call that created it, but before that machine's next call.
		for ; len(unseen) > 0 && unseen[0].cause <= index(i); unseen = unseen[1:] {
			if m := &unseen[0]; !isServer(m.from) && m.cause != none {
				r.exchanges[m.request] = append(r.exchanges[m.request], contact{m.cause, m})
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

func (r *Run) messageOf(c *call) *message { return &r.messages[c.message-1] }

// callsOf returns the handler calls on machine id that start within the period, including its
// endpoints.
func (r *Run) callsOf(id node.ID, period served.Span) []index {
	return r.during(r.machine(id).calls, period)
}

// during returns the handler calls that start within the period, including its endpoints. The calls
// must be in chronological order.
func (r *Run) during(calls []index, period served.Span) []index {
	first := sort.Search(len(calls), func(i int) bool { return r.calls[calls[i]].at >= period.Start })
	end := sort.Search(len(calls), func(i int) bool { return r.calls[calls[i]].at > period.End })
	return calls[first:max(first, end)]
}

func (r *Run) lossesSince(at time.Duration) []loss {
	return r.losses[sort.Search(len(r.losses), func(i int) bool { return r.losses[i].at >= at }):]
}

// firstCallAt returns the first handler call on any machine that starts at or after the given time.
func (r *Run) firstCallAt(at time.Duration) index {
	return index(sort.Search(len(r.calls), func(i int) bool { return r.calls[i].at >= at }))
}

// electedIn returns the leaders that were elected during the period, excluding its start but
// including its end.
func (r *Run) electedIn(period served.Span) []lab.Leadership {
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
