package insync

import (
	"slices"

	"quorumlab/node"
)

// With Config.LongPoll, a leader gives no empty answers. It holds the request instead. Followers and
// consumers repeat theirs from time to time, because it may be lost.

// heldPoll is a consumer's request that waits for the high watermark.
type heldPoll struct {
	from node.ID
	Poll
}

// holdPoll keeps a consumer's request, instead of an earlier one that it may have overtaken.
func (b *Broker) holdPoll(from node.ID, m Poll) {
	i := slices.IndexFunc(b.polls, func(p heldPoll) bool { return p.from == from })
	if i < 0 {
		b.polls = append(b.polls, heldPoll{from, m})
	} else if m.Attempt >= b.polls[i].Attempt {
		b.polls[i].Poll = m
	}
}

// completeHeldPolls is called when the high watermark may have risen.
func (b *Broker) completeHeldPolls() {
	b.polls = slices.DeleteFunc(b.polls, func(p heldPoll) bool {
		if p.Offset >= b.high {
			return false
		}
		b.receivePoll(p.from, p.Poll)
		return true
	})
}

// completeHeldFetches is called when the log has grown.
func (b *Broker) completeHeldFetches() {
	for i := range b.followers {
		if f := &b.followers[i]; f.held != nil {
			b.replyToFetch(f.id, *f.held)
			f.held = nil
		}
	}
}
