package raft

import (
	"slices"

	"quorumlab/internal/wal"
	"quorumlab/node"
)

// Repair after disk damage (Alagappan et al., "Protocol-Aware Recovery for
// Consensus-Based Storage", FAST 2018).
//
// A server must not simply forget entries that it has acknowledged: they may be
// committed because of that. But other servers store them too. So the server keeps the
// undamaged part of its log, and the leader sends it the rest, as to any follower that
// is behind. Until it has everything back that it may have acknowledged, it neither
// votes nor becomes a candidate. So its loss can't help to elect a leader that lacks a
// committed entry. Its copies of new entries count as usual.
//
// A repair needs a leader, which needs the votes of a majority of undamaged servers. If
// more servers are damaged at once, a committed entry may be lost everywhere, and no
// server can tell. The cluster then waits for an administrator. Its servers show the
// reason (Server.String, MarkUnrepaired).
//
// The server's own disk doesn't show how much it had acknowledged, because the damage
// may have removed the end of the log. So the server asks the leader for its last
// index. It is repaired once its log is committed up to there. This is enough:
//
//   - Before the restart, the server acknowledged entries in terms up to the one on
//     its disk, so only to this leader or earlier ones.
//   - What it acknowledged to this leader is in the leader's log, which never
//     shrinks.
//   - What it acknowledged to an earlier leader matters only if it was committed, and
//     then this leader has it too (Leader Completeness).
//
// The question carries a random number, because an answer to a question from before the
// restart would not do: the server may have acknowledged more after it. What it
// acknowledged since the restart is in its log.
//
// If a disk lied about syncs before a crash, or came back empty, the server doesn't
// notice that something is missing. A leader that is still in office does: the server
// rejects a message that only needs entries it had acknowledged. The leader then tells
// the server and sends everything again. The server doesn't vote until it has
// everything back. This can't help if the server votes before it hears from such a
// leader. Raft doesn't promise to survive a server that forgets its promises.
//
// Term and vote are not in the log but in two copies of a file, because no peer can
// restore them. A server that can read neither copy stops. So does a damaged server
// without peers.

// loss is what damage may have taken. The zero value means nothing.
type loss struct {
	index Index // the last entry that the server may have acknowledged, as far as its disk shows
	term  Term  // the last term in which it may have acknowledged entries
}

func (l loss) any() bool { return l != loss{} }

// inquiry is the question to the leader for its last index. The zero value means that
// it was not yet asked.
type inquiry struct {
	question uint64 // random, the same until the next restart
	answered bool
	bound    Index // the answer: entries beyond it are not committed because of what this server acknowledged before the restart
}

// askForRepair makes a damaged server ask the leader for the end of its log. It repeats the
// question with each message from the leader until it has the answer.
func (s *Server) askForRepair() {
	if !s.loss.any() || s.inquiry.answered {
		return
	}
	if s.inquiry.question == 0 {
		s.inquiry.question = s.env.Rand().Uint64() | 1
	}
	s.env.Send(s.leader, BoundRequest{Term: s.currentTerm, Question: s.inquiry.question})
}

func (s *Server) receiveBoundRequest(from node.ID, m BoundRequest) {
	if s.role == Leader && m.Term == s.currentTerm {
		s.env.Send(from, Bound{Term: s.currentTerm, Question: m.Question, LastIndex: s.log.lastIndex()})
	}
}

func (s *Server) receiveBound(m Bound) {
	q := &s.inquiry
	switch {
	case m.Term != s.currentTerm:
		return
	case m.Question == 0:
		s.env.Note(MarkLossReported)
		s.loss = loss{index: max(s.loss.index, m.LastIndex), term: s.currentTerm}
		s.journal.saveLoss(s.loss)
	case m.Question != q.question || !s.loss.any():
		return
	}
	q.answered, q.bound = true, max(q.bound, m.LastIndex)
	s.checkRepaired()
}

// detectLoss lowers matchIndex if a rejection shows that the follower no longer stores
// everything that it had acknowledged.
func (s *Server) detectLoss(p *peer, m AppendEntriesReply) {
	switch {
	case m.Lost: // it knows that its disk is damaged
		p.matchIndex = min(p.matchIndex, m.ConflictIndex-1)
	case m.PrevLogIndex <= p.matchIndex && m.Round > p.matchRound:
		s.reportLoss(p)
	}
}

// reportLoss tells a follower that it no longer stores entries that it had
// acknowledged, and resets matchIndex. The follower has rejected a message that was
// sent after the acknowledgement arrived and only needs the acknowledged entries. A
// rejection that is merely late belongs to an earlier round.
func (s *Server) reportLoss(p *peer) {
	p.matchIndex = 0
	s.env.Send(p.id, Bound{Term: s.currentTerm, LastIndex: s.log.lastIndex()})
}

// restored reports whether the log is committed up to the last index that the server
// may have acknowledged.
func (s *Server) restored() bool {
	return s.inquiry.answered && s.commitIndex >= max(s.inquiry.bound, s.loss.index)
}

// checkRepaired ends the repair if everything is back. This is so if the log is
// restored, or if it has an entry of a later term than any in which the server voted or
// acknowledged entries. The leader of that term was elected without this server's vote,
// by servers that store all committed entries. Up to that entry, the log equals that
// leader's.
func (s *Server) checkRepaired() {
	if s.loss.any() && (s.restored() || s.log.lastTerm() > s.loss.term) {
		s.loss = loss{}
		s.journal.saveLoss(s.loss)
		s.env.Note(MarkRepaired)
	}
}

// lose sets what damage may have taken: everything in the state that was read, and in
// the records behind the damage.
func (p *persistent) lose(behind [][]byte) {
	p.loss.index = max(p.loss.index, p.log.lastIndex(), p.snapshot.index)
	p.loss.term = max(p.loss.term, p.term)
	for _, record := range behind {
		switch r, _ := decodeRecord(record); r := r.(type) {
		case entriesRecord:
			p.loss.index = max(p.loss.index, r.first+Index(len(r.entries))-1)
		case compactionRecord:
			p.loss.index = max(p.loss.index, r.index)
		case lossRecord:
			p.loss.index = max(p.loss.index, r.index)
			p.loss.term = max(p.loss.term, r.term)
		}
	}
	if p.log.base > p.snapshot.index {
		p.log.reset(0, 0) // the snapshot before the log is lost
	}
}

// voters returns the voters, as far as the disk shows them.
func (p *persistent) voters(config Config) []node.ID {
	c := &Configuration{Voters: config.Servers}
	if p.snapshot.index > 0 {
		c = p.snapshot.configuration.Configuration
	}
	for i := max(p.log.base, p.snapshot.index) + 1; i <= p.log.lastIndex(); i++ {
		if next := p.log.at(i).Configuration; next != nil {
			c = next
		}
	}
	return slices.Concat(c.Voters, c.Old)
}

// records returns the journal records for the state.
func (p *persistent) records() [][]byte {
	var records [][]byte
	encodeJournal(p.log.base, &p.log, p.loss, nil, func(b []byte) { records = append(records, slices.Clone(b)) })
	return records
}

// encodeJournal calls yield for each record of a journal that holds a loss and the log after
// an index. The records are encoded in a buffer, so each is only valid during its call.
func encodeJournal(after Index, l *log, lost loss, buffer []byte, yield func(record []byte)) {
	yield(compactionRecord{after, l.term(after)}.encode(buffer[:0]))
	if lost.any() {
		yield(lossRecord(lost).encode(buffer[:0]))
	}
	for first := after + 1; first <= l.lastIndex(); {
		entries := l.peek(first, l.lastIndex())
		buffer = entriesRecord{first, entries}.encode(buffer[:0])
		yield(buffer)
		first += Index(len(entries))
	}
}

// damage is what reading a damaged journal has shown.
type damage struct {
	found  bool
	behind [][]byte  // the readable records behind the damage
	loss   *wal.Loss // not nil if the vote may be lost too
}

func damageOf(corrupt *wal.CorruptError) damage {
	return damage{found: true, behind: corrupt.After, loss: corrupt.Loss}
}
