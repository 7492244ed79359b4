package etcdraft

import (
	"encoding/binary"

	"go.etcd.io/raft/v3"

	"quorumlab/node"
	"quorumlab/rsm"
)

// reads holds the reads that are answered without the log. Reads that arrive at the
// same instant share one ReadIndex request: raft confirms that this server is still the
// leader, and returns the index that must be applied before the reads are answered.
type reads struct {
	unsent  bool   // the newest reads are not part of a request yet
	round   uint64 // the number of the newest request
	waiting []waitingRead
}

type waitingRead struct {
	round   uint64
	index   uint64 // the index that must be applied first; zero until raft has answered
	from    node.ID
	request rsm.Request
}

func (s *Server) receiveRead(from node.ID, r rsm.Request) {
	s.reads.waiting = append(s.reads.waiting, waitingRead{round: s.reads.round + 1, from: from, request: r})
	s.reads.unsent = true
}

// askReads sends the request for the newest reads.
func (s *Server) requestReadIndex() {
	if s.reads.unsent {
		s.reads.unsent = false
		s.reads.round++
		s.raft.ReadIndex(binary.BigEndian.AppendUint64(nil, s.reads.round))
	}
}

// confirmReads handles raft's answers.
func (s *Server) confirmReads(states []raft.ReadState) {
	for _, state := range states {
		round := binary.BigEndian.Uint64(state.RequestCtx)
		for i := range s.reads.waiting {
			if s.reads.waiting[i].round == round {
				s.reads.waiting[i].index = state.Index
			}
		}
	}
	if len(states) > 0 {
		s.answerReads()
	}
}

// answerReads answers the reads whose index has been applied.
func (s *Server) answerReads() {
	rest := s.reads.waiting[:0]
	for _, r := range s.reads.waiting {
		if r.index > 0 && r.index <= s.applied {
			s.executor.Read(r.from, r.request)
		} else {
			rest = append(rest, r)
		}
	}
	clear(s.reads.waiting[len(rest):])
	s.reads.waiting = rest
}

// abandonReads redirects the clients of waiting reads.
func (s *Server) abandonReads() {
	for _, r := range s.reads.waiting {
		s.executor.Redirect(r.from, r.request, s.leader)
	}
	s.reads.waiting, s.reads.unsent = nil, false
}
