package lab

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

// casBug selects a bug to plant in casServer. The empty string selects the correct protocol.
type casBug string

const (
	acceptKeepsOldPromise casBug = "accept keeps the promise"
	promiseNotSaved       casBug = "promise is not saved"
	halfIsQuorum          casBug = "half is a quorum"
	duplicateVotesCount   casBug = "copies count as votes"
)

// casPaxos returns an implementation of CASPaxos (Rystsov, 2018) whose register holds the whole state
// machine. It has no leader, log or invariants, so only the history check can detect its bugs.
func casPaxos(bug casBug) Protocol {
	return Protocol{
		Name:       "caspaxos",
		Guarantees: Guarantees{NoLeader: true, SafetyOnly: true},
		Server: func(servers []node.ID, machine func() rsm.StateMachine, _ Settings) node.Factory {
			return func(env node.Env) node.Handler {
				return &casServer{env: env, servers: servers, machine: machine, bug: bug}
			}
		},
	}
}

type (
	casPrepare struct{ ballot uint64 }
	casPromise struct {
		ballot   uint64
		accepted casAccept
	}
	casAccept struct {
		ballot uint64
		value  []byte
	}
	casAccepted struct{ ballot uint64 }
	casConflict struct{ ballot, promised uint64 }
)

// casMessage pairs a message with its receiver or sender.
type casMessage struct {
	peer    node.ID
	message node.Message
}

const (
	casRetryTimer node.Timer = iota
	casSaveTimer
)

type casServer struct {
	env     node.Env
	servers []node.ID
	machine func() rsm.StateMachine
	bug     casBug

	// Acceptor state.
	promised         uint64
	accepted         casAccept
	unsaved, syncing []casMessage

	// Proposer state.
	requests, replies []casMessage
	proposed          int // number of requests in this ballot
	ballot, highest   uint64
	phase             int // zero between ballots
	latest            casAccept
	votes             []node.ID
}

func (s *casServer) Start() {
	state, err := s.env.Disk().Read("state")
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			s.env.Exit(err)
		}
		return
	}
	s.promised = binary.BigEndian.Uint64(state)
	s.accepted = casAccept{binary.BigEndian.Uint64(state[8:]), state[16:]}
	if s.bug == promiseNotSaved {
		s.promised = s.accepted.ballot
	}
}

func (s *casServer) sendWhenSaved(to node.ID, m node.Message) {
	s.unsaved = append(s.unsaved, casMessage{to, m})
	s.env.SetTimer(casSaveTimer, 0)
}

func (s *casServer) save() {
	if s.syncing != nil || s.unsaved == nil {
		return
	}
	state := binary.BigEndian.AppendUint64(nil, s.promised)
	state = binary.BigEndian.AppendUint64(state, s.accepted.ballot)
	if err := s.env.Disk().Replace("state", append(state, s.accepted.value...)); err != nil {
		s.env.Exit(err)
		return
	}
	s.syncing, s.unsaved = s.unsaved, nil
	s.env.Disk().Sync()
}

func (s *casServer) Synced(_ node.Sync, err error) {
	if err != nil {
		s.env.Exit(err)
		return
	}
	s.sendAll(s.syncing)
	s.syncing = nil
	s.save()
}

func (s *casServer) sendAll(all []casMessage) {
	for _, m := range all {
		s.env.Send(m.peer, m.message)
	}
}

func (s *casServer) Timeout(t node.Timer) {
	if t == casSaveTimer {
		s.save()
	} else {
		s.prepare()
	}
}

func (s *casServer) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case rsm.Request:
		s.requests = append(s.requests, casMessage{from, m})
		if len(s.requests) == 1 {
			s.prepare()
		}
	case casPrepare:
		if m.ballot < s.promised {
			s.env.Send(from, casConflict{m.ballot, s.promised})
			return
		}
		s.promised = m.ballot
		s.sendWhenSaved(from, casPromise{m.ballot, s.accepted})
	case casAccept:
		if m.ballot < s.promised {
			s.env.Send(from, casConflict{m.ballot, s.promised})
			return
		}
		if s.bug != acceptKeepsOldPromise {
			s.promised = m.ballot
		}
		s.accepted = m
		s.sendWhenSaved(from, casAccepted{m.ballot})
	case casConflict:
		s.highest = max(s.highest, m.promised)
		if m.ballot == s.ballot && s.phase != 0 {
			s.phase = 0
			s.env.SetTimer(casRetryTimer, time.Duration(s.env.Rand().IntN(60))*time.Millisecond)
		}
	case casPromise:
		if m.ballot == s.ballot && s.phase == 1 {
			if m.accepted.ballot > s.latest.ballot {
				s.latest = m.accepted
			}
			s.count(from, s.propose)
		}
	case casAccepted:
		if m.ballot == s.ballot && s.phase == 2 {
			s.count(from, s.answer)
		}
	}
}

// count records a vote, and calls next if the vote completes a quorum.
func (s *casServer) count(from node.ID, next func()) {
	if !slices.Contains(s.votes, from) || s.bug == duplicateVotesCount {
		s.votes = append(s.votes, from)
	}
	if 2*len(s.votes)+oneIf(s.bug == halfIsQuorum) > len(s.servers) {
		s.votes = nil
		next()
	}
}

func (s *casServer) prepare() {
	s.phase = 0
	if len(s.requests) == 0 {
		return
	}
	s.ballot = (max(s.highest, s.promised)/16+1)*16 + uint64(s.env.ID())
	s.promised = s.ballot
	s.phase = 1
	s.votes = nil
	s.latest = casAccept{}
	s.proposed = len(s.requests)
	for _, id := range s.servers {
		s.sendWhenSaved(id, casPrepare{s.ballot})
	}
	s.env.SetTimer(casRetryTimer, 250*time.Millisecond)
}

func (s *casServer) propose() {
	state := rsm.NewSessions(s.machine())
	if s.latest.ballot > 0 {
		if err := state.Restore(s.latest.value); err != nil {
			panic(err)
		}
	}
	s.replies = nil
	for _, m := range s.requests[:s.proposed] {
		request := m.message.(rsm.Request)
		if request.ReadOnly {
			s.replies = append(s.replies, casMessage{m.peer, state.Read(request)})
		} else if reply, ok := state.Apply(request); ok {
			s.replies = append(s.replies, casMessage{m.peer, reply})
		}
	}
	s.phase = 2
	accept := casAccept{s.ballot, state.Snapshot()}
	for _, id := range s.servers {
		s.env.Send(id, accept)
	}
}

func (s *casServer) answer() {
	s.sendAll(s.replies)
	s.requests = s.requests[s.proposed:]
	s.prepare()
}
