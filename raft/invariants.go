package raft

import (
	"fmt"
	"slices"

	"quorumlab/node"
)

// The invariants: the five properties of the paper's Figure 3, and others that follow
// from Figure 2 and the dissertation and reveal a bug earlier.
const (
	electionSafety     = "Election Safety"
	leaderAppendOnly   = "Leader Append-Only"
	logMatching        = "Log Matching"
	leaderCompleteness = "Leader Completeness"
	stateMachineSafety = "State Machine Safety"

	termsNeverGoDown  = "Terms Never Go Down"
	followersFollow   = "Followers Hold What Their Leader Sent"
	matchIsTrue       = "Match Index Is What the Peer Stores"
	durableIsTrue     = "Durable Index Is What the Disk Holds"
	commitNeverDown   = "Commit Index Never Goes Down"
	matchNeverDown    = "Match Index Never Goes Down"
	committedMajority = "Committed Entries Are on a Majority"
	repairedTruly     = "Repaired Servers Have All Back"

	oneLeaderCommits    = "One Leader Can Commit"
	configurationInLog  = "Configuration Is the Newest in the Log"
	configurationChange = "Configurations Change Step by Step"
	snapshotSafety      = "Snapshots Hold What Was Committed"
	snapshotDurable     = "Snapshots Are Used When the Disk Holds Them"

	termsBegin    = "Terms Begin With a Candidate"
	preVotes      = "Pre-Votes Are Not Given Against a Leader"
	sticks        = "Servers Stick to Their Leader"
	readsOwnRound = "Reads Wait for a Round That Began After Them"
	leaseInTime   = "Leases End in Time"
	leaseAlone    = "Nobody Is Elected During a Lease"
	quorumHeard   = "Leaders That Hear No Majority Resign"
)

// Invariants checks a cluster from the inside. After every event, it compares the
// server that ran with what it has recorded of this server and all others since the
// beginning of the run. It keeps its own records and trusts only the state of the
// servers. The cost of a check depends on what has changed.
//
// The record of a crashed server stays as it was until the server runs again. Losing
// state that was not synced is no violation. Losing state that the cluster relies on is
// one at once, before it does any harm. The cause can be a bug in the protocol, or a
// disk that lies or was wiped, which Raft doesn't promise to survive.
type Invariants struct {
	servers   []*recorded               // in the order in which they were first seen
	ids       []node.ID                 // the IDs of servers, in the same order
	leaders   map[Term]leaderRecord     // the leader of each term
	known     entryTable                // every entry that was ever in any log
	committed blockList[committedEntry] // starts at index 1
	members   []configured              // the committed configurations, oldest first
	quorum    *Configuration            // the configuration that committed the last entry
	states    map[Index]uint64          // hash of the state in each snapshot
	offers    map[offer]bool            // all offers that leaders have made
	newest    Term                      // the highest term of any server
	looks     uint64                    // the number of checks
}

// recorded is what Invariants has recorded of a server.
type recorded struct {
	id             node.ID
	server         *Server // a new one after each restart
	forced         int     // the server's own count
	calls          int     // the number of calls of its handler
	role           Role
	term           Term
	votedFor       node.ID
	pledged        voteRecord // the newest of its votes that elected a leader
	base           Index      // of the entry before the first one in the log
	durable        Index      // its disk holds the log up to here
	writing        []extent   // parts of the log that are being written, and when they will be durable
	diskVote       voteRecord // the newest vote that its disk holds
	votes          []vote     // votes that are being written, oldest first
	log            blockList[recordedEntry]
	newest         Entry // the last entry in the log
	agrees         Index // up to here, its log holds the committed entries
	commitIndex    Index
	lastApplied    Index
	appliedHash    uint64
	configuration  *Configuration // that it used after its last event
	configurations []configured   // in its log, oldest first
	snapshot       Index          // index of its newest snapshot
	saving         beingSaved
	match          []matched // matchIndex of its peers, while it is leader
	damaged        bool      // whether its disk was ever damaged
	repairing      bool      // whether its disk still lacks what the damage took
	repaired       uint64    // the repair is complete once the disk has written this much; zero while entries are missing
	lost           loss      // what the damage may have taken
	said           loss      // what the server itself says of that
	held           []holding // what its disk held before each damage
	candidacy      candidacy
	authority      authority
	contacts       []contact // which peers the leader has heard from
}

// NewInvariants returns invariants for one run of one cluster.
func NewInvariants() *Invariants {
	return &Invariants{leaders: make(map[Term]leaderRecord), known: newEntryTable(), states: make(map[Index]uint64), offers: make(map[offer]bool)}
}

// Check must be called after each call of a handler method of server id, which is s,
// unless the server has stopped in that call. It returns a *node.Violation if an
// invariant is broken. Don't use the Invariants any more after that.
func (inv *Invariants) Check(id node.ID, s *Server) error {
	h := inv.recorded(id)
	h.calls++
	inv.looks++
	sameProcess := h.server == s // a forced change counts as a restart, but is no election
	if h.forced != s.forced {
		h.voteOnDisk()
		h.server, h.forced = nil, s.forced
	}
	restarted := h.server != s
	// Most events change little, and what passed after the last event would pass again.
	office := restarted || !h.sameOffice(s)
	if office {
		if err := inv.checkOffice(h, s, restarted); err != nil {
			return err
		}
	}
	if restarted || !h.sameContent(s) {
		if err := inv.checkContent(h, s, restarted); err != nil {
			return err
		}
	}
	if err := h.checkDurable(s); err != nil {
		return err
	}
	if err := inv.checkService(h, s, restarted, office); err != nil {
		return err
	}
	elected := s.role == Leader && (!sameProcess || h.role != Leader || h.term != s.currentTerm)
	if elected {
		if err := inv.checkElected(h, s); err != nil {
			return err
		}
	}
	if s.role == Leader {
		if err := inv.checkMatch(h, s, elected); err != nil {
			return err
		}
	}
	if office {
		h.server = s
		h.role = s.role
		h.term = s.currentTerm
		h.votedFor = s.votedFor
	}
	if c := s.configuration().Configuration; h.configuration != c {
		h.configuration = c
	}
	h.commitIndex = s.commitIndex
	return nil
}

// sameOffice reports whether a server that did not restart has the same role, term and
// vote as after its last event. It is false while a server is being repaired.
func (rec *recorded) sameOffice(s *Server) bool {
	return s.role == rec.role && s.currentTerm == rec.term && s.votedFor == rec.votedFor && !rec.repairing && !s.Repairing() &&
		(s.role != Leader || rec.pledged == voteRecord{s.currentTerm, rec.id})
}

// checkOffice checks terms, votes and elections.
func (inv *Invariants) checkOffice(h *recorded, s *Server, restarted bool) error {
	h.voteOnDisk()
	if restarted {
		h.votes = h.votes[:0]
	}
	now := voteRecord{s.currentTerm, s.votedFor}
	changed := restarted || now != voteRecord{h.term, h.votedFor}
	if changed && !s.journal.wal.Failed() { // a failed write would look like one that is already durable
		h.votes = append(h.votes, vote{s.journal.vote, now})
	}
	if err := inv.checkRepairing(h, s, restarted); err != nil {
		return err
	}
	if err := h.checkTerm(s, restarted); err != nil {
		return err
	}
	if err := h.checkVote(s, restarted); err != nil {
		return err
	}
	return inv.checkLeader(h, s)
}

// sameContent reports whether the log and the state of a server that did not restart are
// the same as after its last event. It is false while a snapshot is being saved or the
// membership changes.
func (rec *recorded) sameContent(s *Server) bool {
	return s.LastIndex() == rec.last() && s.commitIndex == rec.commitIndex && s.lastApplied == rec.lastApplied && s.appliedHash == rec.appliedHash &&
		s.snapshot.index == rec.snapshot && s.saving == nil && rec.saving == beingSaved{} &&
		s.change == nil && s.configuration().Configuration == rec.configuration && rec.continues(s)
}

// checkContent checks the log and the state. The order matters: later checks use the
// records that earlier ones have updated.
func (inv *Invariants) checkContent(h *recorded, s *Server, restarted bool) error {
	if err := inv.checkLog(h, s, restarted); err != nil {
		return err
	}
	if err := h.checkConfiguration(s); err != nil {
		return err
	}
	if err := inv.checkCommit(h, s, restarted); err != nil {
		return err
	}
	if err := inv.checkApplied(h, s, restarted); err != nil {
		return err
	}
	return inv.checkSnapshot(h, s, restarted)
}

// checkService checks whether the server may answer reads, vote and run for election.
func (inv *Invariants) checkService(h *recorded, s *Server, restarted, office bool) error {
	if err := inv.checkSuccession(h, s); err != nil {
		return err
	}
	heard := h.authority.heardAt
	inv.listen(h, s, restarted)
	if office {
		if err := inv.checkSticks(h, s, restarted, heard); err != nil {
			return err
		}
	}
	if s.role == Leader {
		if err := h.checkHeard(s, restarted); err != nil {
			return err
		}
		if err := inv.checkReads(h, s, restarted); err != nil {
			return err
		}
	}
	if office {
		return inv.checkCandidacy(h, s, restarted)
	}
	return nil
}

// CheckAll compares the complete logs of all servers. Check looks only at the ends of
// logs, where they normally change. Call CheckAll at the end of a run to find changes
// anywhere else.
func (inv *Invariants) CheckAll() error {
	for _, h := range inv.servers {
		if h.server == nil {
			continue // it has never run; others only know its vote
		}
		if h.server.LastIndex() != h.last() || h.server.FirstIndex() != h.base+1 {
			return violation(leaderAppendOnly, "server %d: its log changed without an event", h.id)
		}
		for i := h.base + 1; i <= h.server.LastIndex(); i++ {
			if !inv.holds(h, i, h.server.Entry(i)) {
				return violation(logMatching, "server %d: the entry at index %d was changed in place to %v",
					h.id, i, h.server.Entry(i))
			}
		}
	}
	return nil
}

func (inv *Invariants) recorded(id node.ID) *recorded {
	if i := slices.Index(inv.ids, id); i >= 0 {
		return inv.servers[i]
	}
	h := &recorded{id: id}
	inv.servers, inv.ids = append(inv.servers, h), append(inv.ids, id)
	return h
}

func violation(invariant, format string, args ...any) error {
	return &node.Violation{Invariant: invariant, Detail: fmt.Sprintf(format, args...)}
}
