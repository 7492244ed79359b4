package raft

import (
	"fmt"
	"strconv"

	"quorumlab/node"
)

// Insight implements node.InsightReporter.
func (s *Server) Insight() node.Insight {
	in := node.Insight{Timer: ElectionTimer, Timeout: s.config.ElectionTimeoutMax}
	in.Synced = s.journal.wal != nil && s.journal.durable >= s.LastIndex() && s.journal.voteDurable()
	if s.votedFor != 0 {
		in.Summary = "voted for S" + strconv.Itoa(int(s.votedFor))
	}
	switch s.role {
	case Leader:
		in.Followers = make([]node.Progress, len(s.peers))
		for i := range s.peers {
			p := &s.peers[i]
			in.Followers[i] = node.Progress{Server: p.id, Match: uint64(p.matchIndex), Next: uint64(p.nextIndex)}
		}
	case Candidate, PreCandidate:
		if c := s.configuration(); !c.Joint() { // joint consensus needs two majorities, so there is no single threshold
			in.Needed = majority(len(c.Voters))
		}
		if s.role == PreCandidate {
			in.Vote = "pre-vote"
		}
		if s.votes.any() {
			in.Votes = append(in.Votes, s.env.ID())
		}
		for i := range s.peers {
			if p := &s.peers[i]; p.granted && p.votes.any() {
				in.Votes = append(in.Votes, p.id)
			}
		}
	}
	return in
}

// Explain implements node.Explainer.
func (m RequestVote) Explain() string { return fmt.Sprintf("a request for a vote in term %d", m.Term) }

// Explain implements node.Explainer.
func (m RequestVoteReply) Explain() string {
	if m.Granted {
		return fmt.Sprintf("a vote for term %d", m.Term)
	}
	return "a rejection of the vote request"
}

// Explain implements node.Explainer.
func (m PreVote) Explain() string { return fmt.Sprintf("a request for a pre-vote in term %d", m.Term) }

// Explain implements node.Explainer.
func (m PreVoteReply) Explain() string {
	if m.Granted {
		return "a pre-vote"
	}
	return "a rejection of the pre-vote request"
}

// Explain implements node.Explainer.
func (m AppendEntries) Explain() string {
	switch len(m.Entries) {
	case 0:
		return "a heartbeat"
	case 1:
		return fmt.Sprintf("entry %d", m.PrevLogIndex+1)
	}
	return fmt.Sprintf("entries %d to %d", m.PrevLogIndex+1, m.PrevLogIndex+Index(len(m.Entries)))
}

// Explain implements node.Explainer.
func (m AppendEntriesReply) Explain() string {
	if m.Success {
		return fmt.Sprintf("an acknowledgement up to entry %d", m.MatchIndex)
	}
	return "a rejection"
}

// Explain implements node.Explainer.
func (m InstallSnapshot) Explain() string { return "a chunk of a snapshot" }

// Refuses implements node.Refuser.
func (m RequestVoteReply) Refuses() bool { return !m.Granted }

// Refuses implements node.Refuser.
func (m PreVoteReply) Refuses() bool { return !m.Granted }

// Refuses implements node.Refuser.
func (m AppendEntriesReply) Refuses() bool { return !m.Success }

// Refuses implements node.Refuser. It reports whether the follower has accepted none of the
// snapshot.
func (m InstallSnapshotReply) Refuses() bool { return !m.Installed && m.Received == 0 }
