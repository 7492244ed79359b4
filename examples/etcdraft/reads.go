package etcdraft

import (
	"encoding/binary"

	"go.etcd.io/raft/v3"

	"quorumlab/node"
	"quorumlab/rsm"
)

// reads tracks the pending ReadIndex reads. Reads that arrive at the same time share one ReadIndex
// request. The library confirms that this server is still the leader, and returns the index that
// must be applied before the reads can be served.
type reads struct {
	unsent  bool   // whether any reads are waiting for a ReadIndex request to be issued
	round   uint64 // sequence number of the latest ReadIndex request
	waiting []waitingRead
}

type waitingRead struct {
	round   uint64
	index   uint64 // index that must be applied first; zero until ReadIndex completes
	from    node.ID
	request rsm.Request
}

func (s *Server) receiveRead(from node.ID, r rsm.Request) {
	s.reads.waiting = append(s.reads.waiting, waitingRead{round: s.reads.round + 1, from: from, request: r})
	s.reads.unsent = true
}

// requestReadIndex issues one ReadIndex request for all the reads received since the previous
// request.
func (s *Server) requestReadIndex() {
	if s.reads.unsent {
		s.reads.unsent = false
		s.reads.round++
		s.raft.ReadIndex(binary.BigEndian.AppendUint64(nil, s.reads.round))
	}
}

// confirmReads records the results of completed ReadIndex requests, and serves any reads that are
// ready.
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

// answerReads serves the pending reads whose read index has been applied.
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

// abandonReads redirects all pending reads to the current leader.
func (s *Server) abandonReads() {
	for _, r := range s.reads.waiting {
		s.executor.Redirect(r.from, r.request, s.leader)
	}
	s.reads.waiting, s.reads.unsent = nil, false
}
