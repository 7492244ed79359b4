package critical

import (
	"slices"
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/plots/data"
)

// Operation returns the path from the call of a request to its answer.
func (r *Run) Operation(j served.Job) Path {
	p, _ := r.operation(j)
	return p
}

// operation also returns when the try that was answered has reached its server, or else the end of the job.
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
			server, answered = answer.from, answer.sent
			arrived = w.followTries(contacts)
		}
		p = w.path(client)
	}
	r.assignCutOff(&p, client, server)

	// Whatever else has happened meanwhile, the operation could not have ended without a leader.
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

// assignNoLeader marks a period without a working leader. If the same one goes on after a pause, the pause says more.
func (r *Run) assignNoLeader(p *Path, without served.Span) {
	if len(r.electedIn(without)) > 0 || p.Within(without).Time(Paused) == 0 {
		p.assign(without, NoLeader, "")
	}
}

// contactsOf returns the tries of a job and their replies, up to its answer. It is empty if they can't be found.
func (r *Run) contactsOf(j served.Job, client node.ID) []contact {
	// Several sessions of the client may get their answers at this moment.
	for _, c := range r.callsOf(client, served.Span{Start: j.End, End: j.End}) {
		if r.calls[c].message == 0 || r.messageOf(&r.calls[c]).redirects {
			continue
		}
		id := r.messageOf(&r.calls[c]).request
		contacts := r.exchanges[id]
		if id == 0 {
			contacts = r.customContacts(contacts, client, j.Span)
		}
		answer := slices.IndexFunc(contacts, func(k contact) bool { return k.call == c && k.message.to == client })
		if answer > 0 && r.calls[contacts[0].call].at == j.Start {
			return withoutStaleRedirects(contacts[:answer+1])
		}
	}
	return nil
}

// withoutStaleRedirects leaves out those that don't answer the last try. The client doesn't wait for them.
func withoutStaleRedirects(contacts []contact) []contact {
	if len(contacts) == 2 {
		return contacts
	}
	var awaited []contact
	for _, k := range contacts {
		if !k.message.redirects || len(awaited) > 0 && awaited[len(awaited)-1].message.to == k.message.from {
			awaited = append(awaited, k)
		}
	}
	return awaited
}

// customContacts finds the messages of a client with a protocol of its own, which don't say to which request
// they belong. It takes all that the client has sent or received during a job, from its first try on.
func (r *Run) customContacts(all []contact, client node.ID, job served.Span) (own []contact) {
	first, _ := slices.BinarySearchFunc(all, r.firstCallAt(job.Start), func(k contact, c index) int { return int(k.call - c) })
	for _, k := range all[first:] {
		if r.calls[k.call].at > job.End {
			break
		}
		if k.message.from == client || k.message.to == client && len(own) > 0 {
			own = append(own, k)
		}
	}
	return own
}

// followTries walks from an answer back to the first try. It returns when the answered try has arrived.
func (w *walk) followTries(contacts []contact) (arrived time.Duration) {
	arrived = w.at
	for last := len(contacts) - 1; last >= 0; {
		k := contacts[last]
		if isServer(k.message.to) { // a try, which follows a timeout unless a reply has caused it
			last--
			if last >= 0 && contacts[last].call != k.call {
				w.wait(&w.calls[contacts[last].call], &w.calls[k.call], w.stepAfter(contacts[last].message, k.message))
			}
			continue
		}
		arrival := w.followService(k.call, contacts[:last])
		if arrival == none {
			break
		}
		if last == len(contacts)-1 {
			arrived = w.calls[arrival].ready
		}
		try := w.messageOf(&w.calls[arrival])
		w.follow(&w.calls[arrival])
		last = slices.IndexFunc(contacts[:last], func(k contact) bool { return k.message == try })
	}
	return arrived
}
