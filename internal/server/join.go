package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorumlab/mq/broker"
	"quorumlab/node"
)

// With --join, a new server becomes a member of an existing cluster, usually in place of one
// whose disk is lost. Such a server must not come back under its old number: it has forgotten
// what it had promised.

// identifyTimeout is how long the other servers may take to name their cluster.
const identifyTimeout = 10 * time.Second

// administratorID returns the ID of the client that a joining server uses.
func (c *Config) administratorID() node.ID { return node.ID(maxServerID + c.ID) }

// manifestForJoin describes the folder of a server that joins a cluster.
func (c *Config) manifestForJoin(ctx context.Context, m *members, security security) (f manifest, err error) {
	others := maps.Clone(m.peers)
	delete(others, node.ID(c.ID))
	asking, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	found, err := broker.Identify(asking, c.administratorID(), others, security.tls)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return f, errors.New("--join: no server of the cluster answers; start the others, or check the addresses in --peers")
	case err != nil:
		return f, fmt.Errorf("--join: %w", err)
	case found.Protocol != c.Protocol:
		return f, fmt.Errorf("--join: the queue is replicated with %s; add --protocol %[1]s", found.Protocol)
	}
	// Older releases don't report their members, but the cluster's name has the first ones.
	used := append(slices.Collect(maps.Keys(firstPeers(found.Cluster))), found.Highest)
	if highest := slices.Max(used); node.ID(c.ID) <= highest {
		return f, fmt.Errorf("--join: the cluster has used the numbers up to %d; give the new server a higher one, such as --id %d", highest, highest+1)
	}
	for _, id := range slices.Sorted(maps.Keys(others)) {
		if found.Highest > 0 && id > found.Highest {
			return f, fmt.Errorf("--peers: server %d is not a member of the cluster; leave it out, because servers join one at a time", id)
		}
	}
	return manifest{
		Format: currentFormat, Cluster: found.Cluster, Protocol: found.Protocol, Servers: slices.Sorted(maps.Keys(others)), Joining: true,
	}, nil
}

// IsJoining reports whether the server has yet to become a member.
func (s *Server) IsJoining() bool { return s.data.read().Joining }

// finishJoin waits until this server is a member, or the context is done.
func (s *Server) finishJoin(ctx context.Context) error {
	c := &s.config
	if err := broker.Join(ctx, c.administratorID(), node.ID(c.ID), s.members.peers, s.security.tls); err != nil {
		return fmt.Errorf("--join: %w", err)
	}
	return s.data.update(func(f *manifest) { f.Joining = false })
}
