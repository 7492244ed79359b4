package critical

import (
	"slices"
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/narrative/causal"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/plots/data"
)

// Operation returns the critical path of a request, from its invocation to its response.
func (r *Run) Operation(j served.Job) Path {
	p, _ := r.operation(j)
	return p
}

// operation is like Operation, but also returns the time at which the successful attempt reached
// its server. If that time is unknown, it returns the end of the job.
func (r *Run) operation(j served.Job) (p Path, arrived time.Duration) {
	client := workload.ClientID(max(j.Machine(), 1))
	arrived, answered := j.End, j.End
	server := node.ID(0)
	if j.Outcome == data.Unknown {
		p = r.unanswered(j, client)
	} else {
		w := r.walkBack(j.Span)
		if contacts := r.contactsOf(j, client); len(contacts) > 0 {
			answer := contacts[len(contacts)-1].message
			server, answered = answer.From, answer.Sent
			arrived = w.followTries(contacts)
		}
		p = w.path(client)
	}
	r.assignCutOff(&p, client, server)

	// The operation could not have completed without a leader, so leaderless periods take
	// precedence over any other explanation.
	unserved := served.Span{Start: j.Start, End: answered}
	for _, without := range overlapping(r.Leaderless, unserved) {
		if without.End <= answered || server == 0 {
			r.assignNoLeader(&p, without)
		}
	}
	if elected := r.electedIn(unserved); len(elected) > 0 && elected[len(elected)-1].Leader == server {
		p.assign(served.Span{Start: j.Start, End: elected[len(elected)-1].At}, NoLeader, "")
	}
	return p, arrived
}

// assignNoLeader labels the part of the critical path that falls in a period without a leader as
// NoLeader. If the leader was merely paused and no election took place, the more specific label
// Paused is kept.
func (r *Run) assignNoLeader(p *Path, without served.Span) {
	if len(r.electedIn(without)) > 0 || p.Within(without).Time(Paused) == 0 {
		p.assign(without, NoLeader, "")
	}
}

// contactsOf returns the requests that a client sent for job j and the replies that it received, up
// to the final response. It returns nil if they cannot be identified.
func (r *Run) contactsOf(j served.Job, client node.ID) []contact {
	// Multiple sessions on this client may receive responses at the same instant.
	for _, c := range r.callsOf(client, served.Span{Start: j.End, End: j.End}) {
		if r.Calls[c].Message == 0 || r.messageOf(&r.Calls[c]).Redirects {
			continue
		}
		id := r.messageOf(&r.Calls[c]).Request
		contacts := r.exchanges[id]
		if id == 0 {
			contacts = r.customContacts(contacts, client, j.Span)
		}
		answer := slices.IndexFunc(contacts, func(k contact) bool { return k.call == c && k.message.To == client })
		if answer > 0 && r.Calls[contacts[0].call].At == j.Start {
			return withoutStaleRedirects(contacts[:answer+1])
		}
	}
	return nil
}

// withoutStaleRedirects removes the redirects that do not belong to the client's latest attempt,
// because the client was not waiting for them.
func withoutStaleRedirects(contacts []contact) []contact {
	if len(contacts) == 2 {
		return contacts
	}
	var awaited []contact
	for _, k := range contacts {
		if !k.message.Redirects || len(awaited) > 0 && awaited[len(awaited)-1].message.To == k.message.From {
			awaited = append(awaited, k)
		}
	}
	return awaited
}

// customContacts finds the messages of a client that uses a custom protocol. Such messages carry no
// request ID, so it returns every message that the client sent or received during the job, starting
// with the first one sent.
func (r *Run) customContacts(all []contact, client node.ID, job served.Span) (own []contact) {
	first, _ := slices.BinarySearchFunc(all, r.FirstCallAt(job.Start), func(k contact, c causal.Index) int { return int(k.call - c) })
	for _, k := range all[first:] {
		if r.Calls[k.call].At > job.End {
			break
		}
		if k.message.From == client || k.message.To == client && len(own) > 0 {
			own = append(own, k)
		}
	}
	return own
}

// followTries builds an operation's critical path backwards, from the response through any retries
// and redirects to the client's first request. It returns the time at which the successful request
// reached its server.
func (w *walk) followTries(contacts []contact) (arrived time.Duration) {
	arrived = w.at
	for last := len(contacts) - 1; last >= 0; {
		k := contacts[last]
		if causal.IsServer(k.message.To) { // a request; the client sent it either on a reply or after a timeout
			last--
			if last >= 0 && contacts[last].call != k.call {
				w.wait(&w.Calls[contacts[last].call], &w.Calls[k.call], w.stepAfter(contacts[last].message, k.message))
			}
			continue
		}
		arrival := w.followService(k.call, contacts[:last])
		if arrival == causal.None {
			break
		}
		if last == len(contacts)-1 {
			arrived = w.Calls[arrival].Ready
		}
		try := w.messageOf(&w.Calls[arrival])
		w.follow(&w.Calls[arrival])
		last = slices.IndexFunc(contacts[:last], func(k contact) bool { return k.message == try })
	}
	return arrived
}
