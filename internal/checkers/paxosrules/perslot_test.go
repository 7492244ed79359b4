package paxosrules_test

import (
	"encoding/binary"
	"testing"
	"time"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

// vote is an acceptor's state for one slot.
type vote struct {
	Slot, Promised, Accepted uint64
	Value                    rsm.Request
}

type (
	slotPrepare struct{ Slot, Ballot uint64 }
	slotPromise struct{ vote }
	slotAccept  struct {
		Slot, Ballot uint64
		Value        rsm.Request
	}
	slotAccepted struct{ vote }
	slotChosen   struct {
		Slot  uint64
		Value rsm.Request
	}
	// saved is a message that a server sends to itself, and that arrives once a vote is durable.
	saved struct {
		write uint64 // distinguishes the message from a duplicate of an earlier one
		vote
		reply node.Message
		to    node.ID
	}
)

func (m slotPromise) Promises() node.Promise {
	return node.Promise{Ballot: m.Promised, OnlySlot: m.Slot}
}

// perSlot is a correct Paxos that differs from the textbook example wherever it can. It has no
// leader, runs both phases for each slot, learns values without their ballots, and changes its
// acceptor state in memory only after that state is durable.
type perSlot struct {
	*rsm.Journal
	executor *rsm.Executor
	servers  []node.ID

	votes         map[uint64]vote
	saving        map[uint64]uint64 // pending write for each slot
	chosen        map[uint64]rsm.Request
	last, applied uint64

	waiting             []rsm.Request
	attempt             vote // Promised is the proposer's ballot, and Accepted is the highest reported ballot
	promises, acceptors map[node.ID]bool
}

func (s *perSlot) Start() {
	for _, record := range s.Load() {
		d := rsm.NewDecoder(record)
		s.store(vote{d.Number(), d.Number(), d.Number(), d.Request()})
	}
}

func (s *perSlot) store(v vote) {
	s.votes[v.Slot] = v
	s.last = max(s.last, v.Slot)
}

func (s *perSlot) save(v vote, to node.ID, reply node.Message) {
	s.saving[v.Slot] = s.Rand().Uint64() | 1
	s.Append(v.Value.AppendTo(binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(nil, v.Slot), v.Promised), v.Accepted)))
	s.Send(s.ID(), saved{s.saving[v.Slot], v, reply, to})
}

func (s *perSlot) broadcast(m node.Message) {
	for _, id := range s.servers {
		s.Send(id, m)
	}
}

func (s *perSlot) Timeout(node.Timer) {
	if len(s.waiting) == 0 {
		return
	}
	slot := s.applied + 1
	round := max(s.attempt.Promised, s.votes[slot].Promised)/100 + 1
	s.attempt = vote{Slot: slot, Promised: round*100 + uint64(s.ID()), Value: s.waiting[0]}
	s.promises = make(map[node.ID]bool)
	s.acceptors = make(map[node.ID]bool)
	s.broadcast(slotPrepare{slot, s.attempt.Promised})
	s.SetTimer(0, time.Duration(30+s.Rand().IntN(100))*time.Millisecond)
}

// isCurrent reports whether a response belongs to the current attempt.
func (s *perSlot) isCurrent(v vote) bool {
	return v.Slot == s.attempt.Slot && v.Promised == s.attempt.Promised
}

func (s *perSlot) Receive(from node.ID, m node.Message) {
	majority := len(s.servers)/2 + 1
	switch m := m.(type) {
	case rsm.Request:
		if entry, isNew := s.executor.Submit(from, m, 1); isNew {
			s.waiting = append(s.waiting, entry)
			if len(s.waiting) == 1 {
				s.Timeout(0)
			}
		}
	case slotPrepare:
		if value, isChosen := s.chosen[m.Slot]; isChosen {
			s.Send(from, slotChosen{m.Slot, value})
		} else if v := s.votes[m.Slot]; m.Ballot > v.Promised && s.saving[m.Slot] == 0 {
			v.Slot = m.Slot
			v.Promised = m.Ballot
			s.save(v, from, slotPromise{v})
		}
	case slotAccept:
		if m.Ballot >= s.votes[m.Slot].Promised && s.saving[m.Slot] == 0 {
			v := vote{m.Slot, m.Ballot, m.Ballot, m.Value}
			s.save(v, from, slotAccepted{v})
		}
	case saved:
		if m.write == s.saving[m.Slot] {
			delete(s.saving, m.Slot)
			s.store(m.vote)
			s.Send(m.to, m.reply)
		}
	case slotPromise:
		// The proposer's own durable promise keeps it from reusing the ballot after a restart.
		hasEnough := func() bool { return len(s.promises) >= majority && s.promises[s.ID()] }
		if !s.isCurrent(m.vote) || hasEnough() {
			return
		}
		s.promises[from] = true
		if m.Accepted > s.attempt.Accepted {
			s.attempt = m.vote
		}
		if hasEnough() {
			s.broadcast(slotAccept{m.Slot, m.Promised, s.attempt.Value})
		}
	case slotAccepted:
		if s.isCurrent(m.vote) {
			s.acceptors[from] = true
			if len(s.acceptors) == majority {
				s.broadcast(slotChosen{m.Slot, m.Value})
			}
		}
	case slotChosen:
		s.learn(m)
	}
}

func (s *perSlot) learn(m slotChosen) {
	s.chosen[m.Slot] = m.Value
	s.last = max(s.last, m.Slot)
	before := s.applied
	for value, ok := s.chosen[s.applied+1]; ok; value, ok = s.chosen[s.applied+1] {
		s.applied++
		s.executor.Apply(value)
		if len(s.waiting) > 0 && s.waiting[0].Client == value.Client && s.waiting[0].Sequence == value.Sequence {
			s.waiting = s.waiting[1:]
		}
	}
	if s.applied > before {
		s.Timeout(0)
	}
}

func (s *perSlot) Status() node.Status { return node.Status{Last: s.last, Applied: s.applied} }

func (s *perSlot) LogEntry(slot uint64) node.LogEntry {
	if value, isChosen := s.chosen[slot]; isChosen {
		return node.LogEntry{Command: string(value.Command)}
	}
	return node.LogEntry{Term: s.votes[slot].Accepted, Command: string(s.votes[slot].Value.Command)}
}

func (s *perSlot) PromisedBallot(slot uint64) uint64 { return s.votes[slot].Promised }

func TestPerSlotPaxosFollowsRules(t *testing.T) {
	testflags.OnlySlow(t)
	p := lab.Protocol{
		Name: "per-slot",
		Server: func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
			return func(env node.Env) node.Handler {
				journal := rsm.NewJournal(env)
				return &perSlot{
					Journal: journal, executor: rsm.NewExecutor(journal, machine()), servers: servers,
					votes: make(map[uint64]vote), saving: make(map[uint64]uint64), chosen: make(map[uint64]rsm.Request),
				}
			}
		},
		Invariants: lab.PaxosRules,
		Guarantees: lab.Guarantees{NoLeader: true, SafetyOnly: true},
	}
	lab.Test(t, lab.Scenario{Protocols: []lab.Protocol{p}, Seeds: testflags.SlowAmount(20, 500)})
}
