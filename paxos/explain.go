package paxos

import (
	"fmt"

	"quorumlab/node"
)

// Insight implements node.InsightReporter.
func (s *Server) Insight() node.Insight {
	in := node.Insight{Timer: LeaderTimer, Timeout: s.backedOff(s.config.LeaderTimeoutMax, s.backoff.attempts)}
	in.Synced = s.log != nil && s.log.Covers(s.log.Written())
	if s.promised != 0 {
		in.Summary = "promised " + s.promised.String()
	}
	switch m := &s.memberships[0]; s.role {
	case leading:
		for i, id := range s.roster[1:] {
			in.Followers = append(in.Followers, node.Progress{Server: id, Match: uint64(s.reached[i+1])})
		}
	case preparing:
		in.Role, in.Needed = "preparing "+s.ballot.String(), s.config.phase1Quorum(len(m.Servers))
		if s.trial {
			in.Vote = "pre-vote"
		}
		for i, p := range s.promises {
			// Like a Raft candidate's vote, the proposer's own promise is shown from the start, even
			// if it is made last. Otherwise, the last promise to arrive would appear to count twice.
			supports := i == self || s.counts(p)
			if m.members.has(i) && supports {
				in.Votes = append(in.Votes, s.roster[i])
			}
		}
	}
	return in
}

// Explain implements node.Explainer.
func (m Prepare) Explain() string {
	if m.Trial {
		return fmt.Sprintf("a request for a pre-vote on ballot %v", m.Ballot)
	}
	return fmt.Sprintf("a request to prepare ballot %v", m.Ballot)
}

// Explain implements node.Explainer.
func (m Promise) Explain() string {
	switch {
	case m.Trial:
		return fmt.Sprintf("a pre-vote for ballot %v", m.Ballot)
	case len(m.Accepted) > 0:
		return fmt.Sprintf("a promise for ballot %v with accepted values", m.Ballot)
	}
	return fmt.Sprintf("a promise for ballot %v", m.Ballot)
}

// Explain implements node.Explainer.
func (m Accept) Explain() string {
	return "a proposal for " + slotRange(m.First, m.last())
}

// Explain implements node.Explainer.
func (m Accepted) Explain() string { return "an acceptance of " + slotRange(m.First, m.Last) }

// Explain implements node.Explainer.
func (m Nack) Explain() string { return fmt.Sprintf("a rejection of ballot %v", m.Ballot) }

// Explain implements node.Explainer.
func (m Heartbeat) Explain() string { return "a heartbeat" }

// Explain implements node.Explainer.
func (m HeartbeatReply) Explain() string { return "a response to a heartbeat" }

// Explain implements node.Explainer.
func (m CatchUp) Explain() string { return "a catch-up with chosen values" }

func slotRange(first, last Slot) string {
	if last > first {
		return fmt.Sprintf("slots %d to %d", first, last)
	}
	return fmt.Sprintf("slot %d", first)
}

// Refuses implements node.Refuser.
func (m Nack) Refuses() bool { return true }
