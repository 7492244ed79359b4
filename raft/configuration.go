package raft

import (
	"fmt"
	"slices"

	"quorumlab/node"
)

// Configuration is the set of voters: they elect leaders, and their copies make an
// entry committed. It is immutable. A server uses the newest configuration in its log,
// committed or not (dissertation §4.1).
type Configuration struct {
	Voters []node.ID
	// Old is set during joint consensus. Every decision then needs a majority of Voters
	// and a majority of Old (dissertation §4.3).
	Old []node.ID
}

// Joint reports whether the configuration is a joint one.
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

// configured is a configuration and the index of the entry that holds it.
type configured struct {
	index  Index  // zero for the initial configuration
	change uint64 // the number of the membership change that created it; zero if it has none
	*Configuration
}

// configuration returns the newest configuration in the log.
func (s *Server) configuration() configured { return s.configurations[len(s.configurations)-1] }

// adoptConfigurations starts to use the configurations in new entries of the log, which
// begin at index first.
func (s *Server) adoptConfigurations(first Index, entries []Entry) {
	for i := range entries {
		if c := entries[i].Configuration; c != nil {
			s.configurations = append(s.configurations, configured{first + Index(i), entries[i].Request.Sequence, c})
			s.updatePeers()
		}
	}
}

// rollBackConfigurations returns to the configuration before index first, when the
// entries from there on have been removed from the log (dissertation §4.1).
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

// configurationAt returns the configuration at an applied index.
func (s *Server) configurationAt(index Index) configured {
	i := len(s.configurations) - 1
	for s.configurations[i].index > index {
		i--
	}
	return s.configurations[i]
}

// updatePeers updates the list of peers when the configuration or the learners change.
// It keeps what is known of the remaining peers.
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
