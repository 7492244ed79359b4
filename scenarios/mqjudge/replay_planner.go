package mqjudge

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"

	"quorumlab/mq"
)

// The planner is greedy, but finds an order whenever the log applies each command at most once,
// within its interval, and with the response that the client received:
//
//   - A command is a candidate once every command that returned before it was sent has been placed.
//     Those commands took effect earlier, so the sender of each log entry is a candidate in time.
//   - Candidates with the same command and response are interchangeable, so we choose the first to
//     return. A command without a response can wait forever, so we choose it last.
//   - A read has no effect, so placing it at the first position that fits can only admit other
//     commands sooner.
//   - A rejected command has no effect either, so we skip the entry unless a client saw it.

// planner attributes the entries of the replicas' log to the clients' commands, and inserts the
// reads, which need not be in the log.
type planner struct {
	turns    []turn
	order    []placement
	isPlaced []bool
	entries  int32 // number of log entries that have been considered

	model   specification // used only to place reads
	applied int           // number of placements that the model has seen

	unsent []*turn // the commands that are not candidates yet, by call time
	due    []*turn // the commands with responses, by return time, from the first that is not placed

	// The candidates.
	reads  []*turn
	logged map[string][]*turn     // by key
	pushes map[mq.Receive][]*turn // by anySize
	spent  map[*turn]int          // the credit that lost pushes have used
}

// plan proposes an order of the turns. If the log does not explain every response, it also returns
// the first command to return that is missing from the order.
func plan(turns []turn, log []Applied) (order []placement, missing *turn) {
	p := &planner{
		turns: turns, order: make([]placement, 0, len(turns)), isPlaced: make([]bool, len(turns)), model: specification{log: log},
		unsent: make([]*turn, len(turns)), due: make([]*turn, 0, len(turns)),
		logged: make(map[string][]*turn), pushes: make(map[mq.Receive][]*turn), spent: make(map[*turn]int),
	}
	for i := range turns {
		p.unsent[i] = &turns[i]
		if turns[i].End != 0 {
			p.due = append(p.due, &turns[i])
		}
	}
	slices.SortStableFunc(p.unsent, func(a, b *turn) int { return cmp.Compare(a.Call, b.Call) })
	slices.SortStableFunc(p.due, func(a, b *turn) int { return cmp.Compare(a.End, b.End) })
	p.admit()
	p.placeReads()
	for _, entry := range log {
		if len(p.due) == 0 {
			break
		}
		p.entries++
		p.follow(entry)
		p.placeReads()
	}
	if len(p.due) > 0 {
		missing = p.due[0]
	}
	return p.order, missing
}

// place appends t to the order.
func (p *planner) place(t *turn, pushed int) {
	p.isPlaced[t.index] = true
	p.order = append(p.order, placement{t.index, p.entries, int32(pushed)})
	p.admit()
}

// admit adds the candidates that were sent before the first return of a command that is not placed.
func (p *planner) admit() {
	for len(p.due) > 0 && p.isPlaced[p.due[0].index] {
		p.due = p.due[1:]
	}
	for len(p.unsent) > 0 && len(p.due) > 0 && p.unsent[0].Call <= p.due[0].End {
		t := p.unsent[0]
		p.unsent = p.unsent[1:]
		switch {
		case t.isCredit:
			size := anySize(t.Command.(mq.Receive))
			p.pushes[size] = append(p.pushes[size], t)
		case t.Command.ReadOnly() && t.push == nil: // pushed records are always in the log
			p.reads = append(p.reads, t)
		default:
			k := key(mq.Encode(t.Command))
			p.logged[k] = append(p.logged[k], t)
		}
	}
}

// anySize returns c without its size, which the service chooses when it pushes messages.
func anySize(c mq.Receive) mq.Receive {
	c.Max = 0
	return c
}

// placeReads places every candidate read whose response fits the current state.
func (p *planner) placeReads() {
	for i := 0; i < len(p.reads); {
		t := p.reads[i]
		if !reflect.DeepEqual(t.response(), p.read(t)) {
			i++
			continue
		}
		p.reads = slices.Delete(p.reads, i, i+1)
		p.place(t, 0)
	}
}

// read returns the correct response to t at the end of the order.
func (p *planner) read(t *turn) any {
	for _, s := range p.order[p.applied:] {
		if earlier := &p.turns[s.turn]; !earlier.Command.ReadOnly() {
			p.model.apply(earlier, s)
		}
	}
	p.applied = len(p.order)
	return p.model.apply(t, placement{entries: p.entries})
}

// follow places the client command that a log entry suggests, if there is one.
func (p *planner) follow(entry Applied) {
	same := p.logged[key(entry.Encoded)]
	receive, isReceive := entry.Command.(mq.Receive)
	var pushes []*turn
	if isReceive {
		pushes = p.pushes[anySize(receive)]
	}
	t := firstToReturn(entry.Response, same, pushes)
	if t == nil && isSuccess(entry.Response) {
		if i := slices.IndexFunc(same, func(t *turn) bool { return t.End == 0 }); i >= 0 {
			t = same[i]
		}
	}
	switch {
	case t != nil && t.isCredit:
		p.pushes[anySize(receive)] = removeTurn(pushes, t)
		p.place(t, 0)
	case t != nil && len(same) == 1:
		delete(p.logged, key(entry.Encoded))
		p.place(t, 0)
	case t != nil:
		p.logged[key(entry.Encoded)] = removeTurn(same, t)
		p.place(t, 0)
	case isReceive && isSuccess(entry.Response):
		received, _ := receive.Result(entry.Response)
		p.placeLostPush(len(received.Deliveries), pushes)
	}
}

// firstToReturn returns the earliest of the candidates that received the given response, or nil.
func firstToReturn(response []byte, candidates ...[]*turn) (first *turn) {
	for _, list := range candidates {
		for _, t := range list {
			if t.End != 0 && bytes.Equal(t.Answer, response) && (first == nil || t.End < first.End) {
				first = t
			}
		}
	}
	return first
}

func removeTurn(turns []*turn, t *turn) []*turn {
	return slices.DeleteFunc(turns, func(other *turn) bool { return other == t })
}

// placeLostPush places a push that no client received, as far as the consumer's unused credit
// permits. Even an empty push has an effect, because it postpones the queue's expiry.
func (p *planner) placeLostPush(messages int, candidates []*turn) {
	for _, t := range candidates {
		credit := t.Command.(mq.Receive).Max - p.spent[t]
		if !t.isUnusedCredit() || credit <= 0 {
			continue
		}
		pushed := min(messages, credit)
		p.place(t, max(pushed, 1))
		p.spent[t] += pushed
		messages -= pushed
		if messages == 0 {
			return
		}
	}
}

func isSuccess(response []byte) bool { return len(response) > 0 && response[0] == 0 }
