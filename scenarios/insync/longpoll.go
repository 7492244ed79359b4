package insync

import (
	"slices"

	"quorumlab/node"
)

// With Config.LongPoll, the leader holds a request until it has records to return instead of
// sending an empty response. Followers and consumers still resend their requests periodically, in
// case a request was lost.

// heldPoll is a consumer's request that is waiting for the high watermark to advance.
type heldPoll struct {
	from node.ID
	Poll
}

// holdPoll parks a consumer's request. Requests may arrive out of order, so it keeps only the
// consumer's latest attempt.
func (b *Broker) holdPoll(from node.ID, m Poll) {
	i := slices.IndexFunc(b.polls, func(p heldPoll) bool { return p.from == from })
	if i < 0 {
		b.polls = append(b.polls, heldPoll{from, m})
	} else if m.Attempt >= b.polls[i].Attempt {
		b.polls[i].Poll = m
	}
}

// completeHeldPolls responds to the parked polls that the high watermark has now passed.
func (b *Broker) completeHeldPolls() {
	b.polls = slices.DeleteFunc(b.polls, func(p heldPoll) bool {
		if p.Offset >= b.high {
			return false
		}
		b.receivePoll(p.from, p.Poll)
		return true
	})
}

// completeHeldFetches responds to all parked follower fetches. It is called after a record is
// appended.
func (b *Broker) completeHeldFetches() {
	for i := range b.followers {
		if f := &b.followers[i]; f.held != nil {
			b.replyToFetch(f.id, *f.held)
			f.held = nil
		}
	}
}
