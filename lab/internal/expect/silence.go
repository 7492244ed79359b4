package expect

import (
	"slices"
	"time"

	"quorumlab/internal/text/blame"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// wireLog records the messages between clients and servers. We need it because the operation
// history does not show which server responded.
type wireLog struct {
	calls     map[requestID]call
	requests  []exchange
	responses []exchange
	lost      map[uint64]bool // requests that the network dropped, by message ID
}

type requestID struct {
	session  rsm.ClientID
	sequence uint64
}

// call describes the first attempt of a request.
type call struct {
	called  time.Duration
	command []byte
}

// exchange is a request sent to a server, or a server's response.
type exchange struct {
	call
	client, server node.ID
	at             time.Duration
	message        uint64
}

// add records an event for a message between a client and a server. It relies on clients having
// higher IDs than servers.
func (l *wireLog) add(e *sim.Event) {
	server, client := min(e.Machine, e.Peer), max(e.Machine, e.Peer)
	switch m := e.Message.(type) {
	case rsm.Request:
		id := requestID{m.Client, m.Sequence}
		if _, known := l.calls[id]; !known {
			l.calls[id] = call{e.At, m.Command}
		}
		switch e.Kind {
		case sim.Sent:
			l.requests = append(l.requests, exchange{l.calls[id], client, server, e.At, e.MessageID})
		case sim.Dropped:
			l.lost[e.MessageID] = e.Reason != sim.MachineDown
		}
	case rsm.Reply:
		first, known := l.calls[requestID{m.Client, m.Sequence}]
		if known && e.Kind == sim.Delivered && m.Status == rsm.OK {
			l.responses = append(l.responses, exchange{first, client, server, e.At, e.MessageID})
		}
	}
}

// NoAnswersFrom checks that the target servers do not successfully respond, during span, to any
// request issued during span. Earlier requests are ignored, because they may have been committed
// before the span began.
func (r *Run) NoAnswersFrom(span sim.Span, target sim.Target) Outcome {
	start, end := Window(span, r.Duration)
	servers, whyNone := r.resolve(target, start, end)
	outcome := r.noAnswersFrom(start, end, servers, whyNone)
	// An outage satisfies this expectation, unless a role selected no server and some server responded.
	inSpan := func(x exchange) bool { return start <= x.called && x.at < end }
	outcome.Harmless = servers != nil || !slices.ContainsFunc(r.wire.responses, inSpan)
	return outcome
}

func (r *Run) noAnswersFrom(start, end time.Duration, servers []node.ID, whyNone string) Outcome {
	concerns := func(x exchange) bool {
		return start <= x.called && x.at < end && slices.Contains(servers, x.server)
	}
	for _, x := range r.wire.responses {
		if concerns(x) {
			responded := broken(x.at, "%s responded to %s at %s", blame.Server(x.server), r.Describe(x.command), timestamp(x.at))
			return responded.about(x.client, x.called, x.at)
		}
	}
	notContacted := slices.DeleteFunc(slices.Clone(servers), func(id node.ID) bool {
		return slices.ContainsFunc(r.wire.requests, func(x exchange) bool { return concerns(x) && x.server == id })
	})
	switch {
	case start >= end || end > r.Duration:
		return endsTooEarly
	case servers == nil:
		return untested("%s", whyNone)
	case end-start < r.AnswerTime, end < r.StartTime && !r.anyResponseBy(end):
		return untested("Even a healthy cluster might not respond that quickly. Use a longer or later span.")
	case len(notContacted) > 0:
		return untested("No client sent a new rsm.Request to %s during that span. Make sure that clients contact each of these servers.", list(notContacted))
	case !slices.ContainsFunc(r.wire.requests, func(x exchange) bool { return concerns(x) && !r.wire.lost[x.message] }):
		return untested("No request reached %s during that span. %s", list(servers), r.adviceOnReach())
	}
	return Outcome{}
}

// adviceOnReach explains how to let requests reach partitioned servers.
func (r *Run) adviceOnReach() string {
	const advice = "Partition these servers only from the other servers, not from the clients."
	if !r.HasRegions {
		return advice
	}
	return advice + " By default, a partition of a region also blocks clients in other regions, so set its Other field to sim.All."
}
