package raft

import (
	"fmt"
	"slices"

	"quorumlab/node"
)

// Configuration is an immutable set of voters: the servers that elect leaders and count towards
// committing an entry. A server always uses the latest configuration in its log, whether or not it
// is committed (dissertation §4.1).
type Configuration struct {
	Voters []node.ID
	// Old lists the previous voters during joint consensus, and is empty otherwise. While it is
	// set, every decision needs both a majority of Voters and a majority of Old (dissertation
	// §4.3).
	Old []node.ID
}

// Joint reports whether c is a joint configuration.
func (c *Configuration) Joint() bool { return len(c.Old) > 0 }

func (c *Configuration) has(id node.ID) bool {
	return slices.Contains(c.Voters, id) || slices.Contains(c.Old, id)
}

func (c *Configuration) valid() bool {
	return validateServers(c.Voters) == nil && (!c.Joint() || validateServers(c.Old) == nil)
}

func (c *Configuration) String() string {
	if c.Joint() {
		return fmt.Sprintf("%v->%v", c.Old, c.Voters)
	}
	return fmt.Sprint(c.Voters)
}

// configured pairs a configuration with the index of the log entry that contains it.
type configured struct {
	index  Index  // zero for the initial configuration
	change uint64 // ID of the membership change that created the configuration, or zero
	*Configuration
}

// configuration returns the newest configuration in the log.
func (s *Server) configuration() configured { return s.configurations[len(s.configurations)-1] }

// adoptConfigurations puts into effect any configurations in entries, which have just been appended
// to the log at index first.
func (s *Server) adoptConfigurations(first Index, entries []Entry) {
	for i := range entries {
		if c := entries[i].Configuration; c != nil {
			s.configurations = append(s.configurations, configured{first + Index(i), entries[i].Request.Sequence, c})
			s.updatePeers()
		}
	}
}

// rollBackConfigurations reverts to the last configuration before index first, after the log has
// been truncated at that index (dissertation §4.1).
func (s *Server) rollBackConfigurations(first Index) {
	before := len(s.configurations)
	for s.configuration().index >= first {
		s.configurations = s.configurations[:len(s.configurations)-1]
	}
	if len(s.configurations) < before {
		s.env.Note(MarkConfigurationRolledBack)
		s.updatePeers()
	}
}

// configurationAt returns the configuration that was in effect at an applied index.
func (s *Server) configurationAt(index Index) configured {
	i := len(s.configurations) - 1
	for s.configurations[i].index > index {
		i--
	}
	return s.configurations[i]
}

// updatePeers rebuilds the peer list after the configuration or the learners have changed. Peers
// that remain keep their replication state.
func (s *Server) updatePeers() {
	c := s.configuration()
	var peers []peer
	add := func(id node.ID) {
		if id == s.env.ID() || slices.ContainsFunc(peers, func(p peer) bool { return p.id == id }) {
			return
		}
		p := peer{id: id, nextIndex: s.log.lastIndex() + 1, probing: true, active: true}
		if known := s.peer(id); known != nil {
			p = *known
		}
		p.votes = member{slices.Contains(c.Voters, id), slices.Contains(c.Old, id)}
		peers = append(peers, p)
	}
	for _, group := range [][]node.ID{c.Voters, c.Old, s.learners()} {
		for _, id := range group {
			add(id)
		}
	}
	s.peers = peers
	s.votes = member{slices.Contains(c.Voters, s.env.ID()), slices.Contains(c.Old, s.env.ID())}
}
