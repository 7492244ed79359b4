package critical

import (
	"slices"
	"sort"
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/narrative/causal"
	"quorumlab/lab/workload"
	"quorumlab/node"
)

// A client timeout ends a wait, but does not explain it. This file determines what the client was
// actually waiting for.

// clientLink identifies the network link between a client and a server.
type clientLink struct{ client, server node.ID }

// NoteLinks records which clients are partitioned from which servers. Pass it to
// sim.World.WatchLinks.
func (r *Recorder) NoteLinks(connected func(from, to node.ID) bool) {
	for c := range r.Clients {
		for s := range r.Servers {
			link := clientLink{workload.ClientID(c + 1), node.ID(s + 1)}
			spans := r.cuts[link]
			wasCut := len(spans) > 0 && spans[len(spans)-1].End == served.Forever
			switch isCut := !connected(link.client, link.server) || !connected(link.server, link.client); {
			case isCut && !wasCut:
				r.cuts[link] = append(spans, served.Span{Start: r.world.Now(), End: served.Forever})
			case wasCut && !isCut:
				spans[len(spans)-1].End = r.world.Now()
			}
		}
	}
}

// assignCutOff relabels client timeouts and unexplained time in p as CutOff wherever the client was
// partitioned from the server. If server is zero, the most recent leader is used.
func (r *Run) assignCutOff(p *Path, client, server node.ID) {
	if server == 0 {
		server = 1
		if elected := r.electedIn(served.Span{Start: -1, End: p.End}); len(elected) > 0 {
			server = elected[len(elected)-1].Leader
		}
	}
	for _, cut := range overlapping(r.cuts[clientLink{client, server}], p.Span) {
		p.change(cut, func(s *Step) {
			if s.Part == ClientTimeouts || s.Part == Unassigned {
				s.Part = CutOff
			}
		})
	}
}

// stepAfter explains the time that a client waited between the message last and its retry, next: it
// is attributed either to message loss or to the client's timeout.
func (r *Run) stepAfter(last, next *causal.Message) Step {
	if causal.IsServer(last.To) && r.wasLost(last, next.Sent) {
		return on(next.From, LostMessages, untilClientTimeout)
	}
	return on(next.From, ClientTimeouts, "")
}

const untilClientTimeout = "until the client asks again"

// wasLost reports whether the network lost the given request, or lost a reply to it by the given
// time.
func (r *Run) wasLost(try *causal.Message, before time.Duration) bool {
	replies := r.LostReplies[try.Request]
	first := sort.Search(len(replies), func(i int) bool { return replies[i].At >= try.Sent })
	end := sort.Search(len(replies), func(i int) bool { return replies[i].At > before })
	isReply := func(l causal.Loss) bool { return l.From == try.To && l.To == try.From }
	return try.Lost || slices.ContainsFunc(replies[first:max(first, end)], isReply)
}
