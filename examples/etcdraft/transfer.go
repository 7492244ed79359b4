package etcdraft

import (
	"slices"

	"quorumlab/node"
	"quorumlab/rsm"
)

// transfer is a leadership transfer in progress.
type transfer struct{ admin node.ID } // requesting client, or zero if no transfer is in progress

func (s *Server) receiveTransfer(from node.ID, m rsm.TransferLeadership) {
	target := m.To
	if target == 0 { // no target was specified, so choose the next server
		i := slices.Index(s.config.Servers, s.env.ID())
		target = s.config.Servers[(i+1)%len(s.config.Servers)]
	}
	reply := rsm.AdminReply{Leader: s.env.ID()}
	switch {
	case !s.leads:
		reply.Status, reply.Leader = rsm.NotLeader, s.leader
	case target == s.env.ID():
		reply.Status = rsm.OK
	case !slices.Contains(s.config.Servers, target):
		reply.Status, reply.Reason = rsm.Refused, "there is no server of that name"
	case s.transfer.admin != 0:
		reply.Status, reply.Reason = rsm.Refused, "another hand-over is under way"
	default:
		s.transfer.admin = from
		s.raft.TransferLeader(uint64(target))
		return
	}
	s.env.Send(from, reply)
}

// checkTransfer sends a failure response to the requesting client if the library has aborted the
// transfer.
func (s *Server) checkTransfer() {
	if s.transfer.admin != 0 && s.leads && s.raft.BasicStatus().LeadTransferee == 0 {
		s.env.Send(s.transfer.admin, rsm.AdminReply{
			Status: rsm.Refused, Leader: s.env.ID(), Reason: "the other server did not take over in time",
		})
		s.transfer = transfer{}
	}
}

// finishTransfer reports any pending transfer as successful. It is called when the server loses
// leadership.
func (s *Server) finishTransfer() {
	if s.transfer.admin != 0 {
		s.env.Send(s.transfer.admin, rsm.AdminReply{Status: rsm.OK, Leader: s.leader})
		s.transfer = transfer{}
	}
}
