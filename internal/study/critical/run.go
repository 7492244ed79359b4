package critical

import (
	"slices"
	"sort"
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/lab"
	"quorumlab/node"
)

// Leadership says who has led in a run, and when the cluster could not work.
type Leadership struct {
	Leaders []lab.Leadership
	// Leaderless are the periods in which no leader reaches a quorum. It is empty if the protocol needs none.
	Leaderless []served.Span
	// NoQuorum are the periods in which no server could.
	NoQuorum []served.Span
}

// Run is a recorded run that has ended.
type Run struct {
	*Recorder
	Leadership
	// GroupCommit means that each sync is known to carry all commands that wait for the disk.
	GroupCommit bool

	served *served.Run

	// known has a vector clock for each call: the last call of each server that has happened before it
	// (Lamport, "Time, Clocks, and the Ordering of Events"). Only messages between servers count.
	known []index
	// exchanges has the tries of each request and their answers, in the order in which the client saw them.
	exchanges [][]contact
	// arrivals has the calls in which servers got the tries of each request.
	arrivals [][]index

	quotedNames []string     // by nameID
	scratch     []Step       // for the steps of one walk after the other
	candidacies *candidacies // nil until they are needed
}

// contact is a message that a client has sent or received, and the call in which it did.
type contact struct {
	call    index
	message *message
}

// Finish ends the recording.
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

// happenedBefore reports whether a server's call could have influenced another call, or is the same.
func (r *Run) happenedBefore(earlier, later index) bool {
	return later != none && r.clockOf(later)[r.calls[earlier].machine-1] >= earlier
}

func (r *Run) collectRequests() {
	// Most requests have one try and one answer. Their lists share an array until they need more.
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
		// A message leaves after the call that has sent it, and before the next call of that machine.
		for ; len(unseen) > 0 && unseen[0].cause <= index(i); unseen = unseen[1:] {
			if m := &unseen[0]; !isServer(m.from) && m.cause != none {
				r.exchanges[m.request] = append(r.exchanges[m.request], contact{m.cause, m})
			}
		}
	}
	// These are the messages of all clients with a protocol of their own, so a slow client's may come late.
	slices.SortStableFunc(r.exchanges[0], func(a, b contact) int { return int(a.call - b.call) })
}

// lists returns empty lists with a capacity.
func lists[T any](count, capacity int) [][]T {
	all, backing := make([][]T, count), make([]T, count*capacity)
	for i := range all {
		all[i] = backing[i*capacity : i*capacity : (i+1)*capacity]
	}
	return all
}

func (r *Run) messageOf(c *call) *message { return &r.messages[c.message-1] }

// callsOf returns the calls of a machine in a period, including its ends.
func (r *Run) callsOf(id node.ID, period served.Span) []index {
	return r.during(r.machine(id).calls, period)
}

// during returns those of some ordered calls that begin in a period, including its ends.
func (r *Run) during(calls []index, period served.Span) []index {
	first := sort.Search(len(calls), func(i int) bool { return r.calls[calls[i]].at >= period.Start })
	end := sort.Search(len(calls), func(i int) bool { return r.calls[calls[i]].at > period.End })
	return calls[first:max(first, end)]
}

func (r *Run) lossesSince(at time.Duration) []loss {
	return r.losses[sort.Search(len(r.losses), func(i int) bool { return r.losses[i].at >= at }):]
}

// firstCallAt returns the first call of any machine that is not before a moment.
func (r *Run) firstCallAt(at time.Duration) index {
	return index(sort.Search(len(r.calls), func(i int) bool { return r.calls[i].at >= at }))
}

// electedIn returns the leaders that were elected after the start of a period, and up to its end.
func (r *Run) electedIn(period served.Span) []lab.Leadership {
	first := sort.Search(len(r.Leaders), func(i int) bool { return r.Leaders[i].At > period.Start })
	end := sort.Search(len(r.Leaders), func(i int) bool { return r.Leaders[i].At > period.End })
	return r.Leaders[first:max(first, end)]
}

// overlapping returns those of some ordered spans that reach into a period.
func overlapping(spans []served.Span, period served.Span) []served.Span {
	first := sort.Search(len(spans), func(i int) bool { return spans[i].End > period.Start })
	end := sort.Search(len(spans), func(i int) bool { return spans[i].Start >= period.End })
	return spans[first:max(first, end)]
}
