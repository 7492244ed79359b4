package paxos

import (
	"testing"

	"quorumlab/node"
)

// S1 leads, and proposes to add S4. The other members have not acknowledged any heartbeat.
func TestInvariantsCheckNewMembers(t *testing.T) {
	for name, test := range map[string]struct {
		prepare func(s *Server)
		want    string
	}{
		"silent":             {func(*Server) {}, newMembersRespond},
		"unknown":            {func(s *Server) { s.roster = s.roster[:3] }, newMembersRespond},
		"responded":          {func(s *Server) { s.heartbeats.answered[3] = 1 }, ""},
		"no catch-up rounds": {func(s *Server) { s.config.LearningRounds = 0 }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			st := newManualCluster()
			st.lease(1, b(1, 1))
			st.event(1, func(s *Server) {
				s.roster, s.heartbeats.answered = roster{1, 2, 3, 4}, make([]uint64, 4)
				test.prepare(s)
				s.slots.set(Proposal{1, b(1, 1), membershipRequest(1, []node.ID{1, 2, 3, 4})})
			})
			st.requireVerdict(t, test.want)
		})
	}
}
