package slide

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/narrative/sequence"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

func arrowsOf(c *sequence.Column) []*sequence.Arrow { return slices.Concat(c.Requests, c.Responses) }

func textOf(lines []sequence.Line) string {
	var words []string
	for _, l := range lines {
		words = append(words, strings.Fields(l.Bold+" "+l.Plain)...)
	}
	return strings.Join(words, " ")
}

// checkArrows checks that every arrow is a real message, and shows correctly whether it was delivered,
// lost or duplicated.
func (k *checker) checkArrows() {
	for _, p := range k.panels {
		for _, c := range p.Columns {
			for _, a := range arrowsOf(c) {
				k.count("arrows")
				m := k.messages[a.ID]
				if m == nil || m.from != a.From || m.to != a.To {
					k.fail("arrow", "no message %d went from %d to %d", a.ID, a.From, a.To)
					continue
				}
				k.checkFate(a, m)
				k.checkLabel(c, a, m)
			}
		}
	}
}

func (k *checker) checkFate(a *sequence.Arrow, m *observedMessage) {
	if a.Sent != nil && (int(a.Sent.Call) != m.sentBy || a.Sent.Machine != m.from) {
		k.fail("arrow", "%v leaves call %d, but was sent by call %d", m.body, a.Sent.Call, m.sentBy)
	}
	if a.Received != nil && (!slices.Contains(m.receivedBy, int(a.Received.Call)) || a.Received.Machine != m.to) {
		k.fail("arrow", "%v reaches call %d, but was received by %v", m.body, a.Received.Call, m.receivedBy)
	}
	if lost := m.dropped && m.receivedBy == nil; a.Lost != lost {
		k.fail("fate", "%v: Lost is %v, want %v", m.body, a.Lost, lost)
	}
	if a.Duplicate && slices.Index(m.receivedBy, int(a.Received.Call)) < 1 {
		k.fail("fate", "%v is not a duplicate", m.body)
	}
	if a.Lost {
		k.count("lost messages")
	}
}

// checkLabel compares an arrow's label with the message's fields and with the column's text.
func (k *checker) checkLabel(c *sequence.Column, a *sequence.Arrow, m *observedMessage) {
	got := a.Label
	if want, known := k.wantLabel(m.body); known {
		counted := strings.HasSuffix(got.Payload, " entries") && got.Payload == fmt.Sprint(want.count, " entries")
		payloadMatches := want.payload == "" || got.Payload == want.payload || counted
		if got.Name != want.name || got.Fields != want.fields || !payloadMatches || a.Rejection != want.rejection {
			k.fail("label", "%v has the label %+v and Rejection=%v, want %+v", m.body, got, a.Rejection, want)
		}
	}
	text, parts := textOf(c.Bottom), []string{got.Name}
	if slices.Contains(c.Requests, a) {
		text, parts = textOf(c.Top), append(strings.Split(got.Fields, ", "), got.Name, got.Payload)
	}
	for _, part := range parts {
		if !strings.Contains(text, strings.Join(strings.Fields(part), " ")) {
			k.fail("label", "the column of %v is labelled %q, which omits %q", m.body, text, part)
		}
	}
}

type wantedLabel struct {
	name, fields, payload string
	count                 int // number of commands in the payload
	rejection             bool
}

// wantLabel derives the labels of the messages that elect leaders and commit entries.
func (k *checker) wantLabel(body node.Message) (want wantedLabel, known bool) {
	either := func(positive bool, yes, no string) wantedLabel {
		if positive {
			return wantedLabel{name: yes}
		}
		return wantedLabel{name: no, rejection: true}
	}
	slots := func(first, last paxos.Slot) string {
		if first == last {
			return fmt.Sprint("slot ", first)
		}
		return fmt.Sprintf("slots %d–%d", first, last)
	}
	var requests []rsm.Request
	switch m := body.(type) {
	case raft.PreVote:
		want = wantedLabel{name: "PreVote", fields: fmt.Sprintf("term %d, last %d@%d", m.Term, m.LastLogIndex, m.LastLogTerm)}
	case raft.RequestVote:
		want = wantedLabel{name: "RequestVote", fields: fmt.Sprintf("term %d, last %d@%d", m.Term, m.LastLogIndex, m.LastLogTerm)}
	case raft.PreVoteReply:
		want = either(m.Granted, "granted", "denied")
	case raft.RequestVoteReply:
		want = either(m.Granted, "vote granted", "vote denied")
	case raft.AppendEntries:
		want = wantedLabel{name: "AppendEntries", fields: fmt.Sprintf("term %d, prev %d@%d", m.Term, m.PrevLogIndex, m.PrevLogTerm)}
		for _, e := range m.Entries {
			requests = append(requests, e.Request)
		}
	case raft.AppendEntriesReply:
		want = either(m.Success, "success", "rejected")
		switch {
		case m.Success:
			want.fields = fmt.Sprint("match ", m.MatchIndex)
		case m.ConflictIndex != 0:
			want.fields = fmt.Sprint("retry from ", m.ConflictIndex)
		default:
			want.fields = fmt.Sprint("term ", m.Term)
		}
	case paxos.Prepare:
		want = wantedLabel{name: "Prepare", fields: fmt.Sprintf("ballot %v, slots ≥ %d", m.Ballot, m.First)}
		return want, !m.Trial
	case paxos.Promise:
		return wantedLabel{name: "Promise", fields: m.Ballot.String()}, !m.Trial
	case paxos.Nack:
		return wantedLabel{name: "Nack", fields: "promised " + m.Promised.String(), rejection: true}, !m.Trial
	case paxos.Accept:
		last := m.First + paxos.Slot(len(m.Requests)) - 1
		want = wantedLabel{name: "Accept", fields: fmt.Sprintf("ballot %v, %s", m.Ballot, slots(m.First, last))}
		requests = m.Requests
	case paxos.Accepted:
		want = wantedLabel{name: "Accepted", fields: fmt.Sprintf("%v, %s", m.Ballot, slots(m.First, m.Last))}
	default:
		return want, false
	}
	var commands []string
	for _, request := range requests {
		if request.Client == 0 { // a no-op or a membership change
			return want, true
		}
		commands = append(commands, k.describe(request.Command))
	}
	want.payload, want.count = strings.Join(commands, ", "), len(commands)
	return want, true
}

// checkOrder checks that the positions of the arrows and points respect causal order.
func (k *checker) checkOrder() {
	sentOn := make(map[uint64]int)
	latest := make(map[node.ID]int) // for each machine, the latest handler call shown on an earlier slide
	for i, p := range k.panels {
		last := make(map[node.ID]*sequence.Point)
		for _, at := range p.Points {
			k.checkPoint(p, last[at.Machine], at)
			last[at.Machine] = at
			if at.Call >= 0 && int(at.Call) < latest[at.Machine] {
				k.fail("order", "slide %d returns to call %d after call %d", i+1, at.Call, latest[at.Machine])
			}
		}
		for _, at := range p.Points {
			latest[at.Machine] = max(latest[at.Machine], int(at.Call))
		}
		for _, c := range p.Columns {
			for _, a := range arrowsOf(c) {
				if from, to := p.arrowExtent(c, a); to.x <= from.x || to.x > p.right || from.x < p.left {
					k.fail("order", "the arrow of %+v goes from x=%.1f to x=%.1f", a.Label, from.x, to.x)
				}
				if _, repeated := sentOn[a.ID]; repeated && a.Sent != nil && !a.Duplicate {
					k.fail("order", "%+v is sent after it was already drawn", a.Label)
				}
				sentOn[a.ID] = i
			}
		}
	}
}

func (k *checker) checkPoint(p *panel, previous, at *sequence.Point) {
	if at.Call >= 0 && k.calls[at.Call].machineAt != (machineAt{at.Machine, at.At}) {
		k.fail("order", "call %d is drawn on %d at %v, but was %v", at.Call, at.Machine, at.At, k.calls[at.Call].machineAt)
	}
	if e := p.points[at]; e.end < e.start || p.x(e.end) > p.right {
		k.fail("order", "call %d is drawn at %v, on a lifeline of length %.1f", at.Call, e, p.right-p.left)
	}
	if previous == nil {
		return
	}
	if at.At < previous.At || at.Call >= 0 && at.Call <= previous.Call || p.points[at].start < p.points[previous].end {
		k.fail("order", "on lifeline %d, call %d at %v follows call %d at %v", at.Machine, at.Call, p.points[at], previous.Call, p.points[previous])
	}
}

// checkQuorums checks that the responses that lead to each election and commit are drawn before it.
func (k *checker) checkQuorums() {
	drawn := make(map[int]bool) // handler calls that receive a drawn message
	for _, p := range k.panels {
		for _, c := range p.Columns {
			for _, a := range arrowsOf(c) {
				if a.Received != nil && !a.Late {
					drawn[int(a.Received.Call)] = true
				}
			}
		}
		for _, at := range p.Points {
			switch at.Mark {
			case sequence.Elected:
				k.checkElection(int(at.Call), drawn)
			case sequence.Commit:
				k.checkCommit(int(at.Call), drawn)
			}
		}
	}
}

// supporters returns the servers whose matching messages had reached a machine by the given call. It also
// returns the subset of those servers for which no such message is drawn.
func (k *checker) supporters(call int, drawn map[int]bool, matches func(node.Message) bool) (all, missing []node.ID) {
	shown := make(map[node.ID]bool)
	for i := call; i >= 0; i-- {
		c := &k.calls[i]
		if c.machine != k.calls[call].machine {
			continue
		}
		if c.kind == sim.Started {
			break
		}
		if m := c.message; m != nil && m.from != m.to && matches(m.body) {
			shown[m.from] = shown[m.from] || drawn[i]
		}
	}
	for id, ok := range shown {
		all = append(all, id)
		if !ok {
			missing = append(missing, id)
		}
	}
	return all, missing
}

func (k *checker) checkElection(call int, drawn map[int]bool) {
	k.count("elections")
	before, after := k.calls[call].before, k.calls[call].after
	if after.Role != node.LeaderRole || before.Role == node.LeaderRole && before.Term == after.Term {
		k.fail("election", "call %d elects nobody", call)
	}
	_, missing := k.supporters(call, drawn, func(body node.Message) bool {
		switch m := body.(type) {
		case raft.RequestVoteReply:
			return m.Granted && uint64(m.Term) == after.Term
		case paxos.Promise:
			return !m.Trial && uint64(m.Ballot) == after.Term
		}
		return false
	})
	if missing != nil {
		k.fail("election", "the election in %s omits the votes of %v", after.TermName, missing)
	}
}

// checkCommit accepts a commit if all acknowledgements are drawn for one of the entries that it
// commits, because a diagram follows one entry of a batch.
func (k *checker) checkCommit(call int, drawn map[int]bool) {
	k.count("commits")
	before, after := k.calls[call].before, k.calls[call].after
	if after.Committed <= before.Committed {
		k.fail("commit", "call %d commits nothing", call)
	}
	if k.calls[call].message != nil && k.calls[call].message.from != k.calls[call].machine && !drawn[call] {
		k.fail("commit", "the message that triggers the commit of %d is not drawn: %v", after.Committed, k.calls[call].message.body)
	}
	var omitted []node.ID
	for index := before.Committed + 1; index <= after.Committed; index++ {
		all, missing := k.supporters(call, drawn, func(body node.Message) bool {
			switch m := body.(type) {
			case raft.AppendEntriesReply:
				return m.Success && uint64(m.Term) == after.Term && uint64(m.MatchIndex) >= index
			case paxos.Accepted:
				return uint64(m.Ballot) == after.Term && uint64(m.First) <= index && index <= uint64(m.Last)
			}
			return false
		})
		if all != nil && missing == nil {
			return
		}
		omitted = append(omitted, missing...)
	}
	if omitted != nil {
		k.fail("commit", "the commit of %d to %d omits the acknowledgements of %v", before.Committed+1, after.Committed, omitted)
	}
}
