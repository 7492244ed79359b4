package server

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorumlab/mq/broker"
	"quorumlab/node"
)

// The --join flag adds a new server to an existing cluster, usually to replace a server whose disk
// has failed. The replacement must not reuse the old server's ID, because it has no record of that
// server's votes and promises.

// identifyTimeout limits how long a joining server waits for its peers to identify their cluster.
const identifyTimeout = 10 * time.Second

// administratorID returns the client ID that a joining server uses to contact the cluster.
func (c *Config) administratorID() node.ID { return node.ID(maxServerID + c.ID) }

// manifestForJoin queries the existing cluster and returns the manifest for a server that is
// joining it.
func (c *Config) manifestForJoin(ctx context.Context, m *members, security security) (f manifest, err error) {
	others := maps.Clone(m.peers)
	delete(others, node.ID(c.ID))
	asking, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	found, err := broker.Identify(asking, c.administratorID(), others, security.tls)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return f, errors.New("--join: no server in the cluster responded; start the other servers, or check the addresses in --peers")
	case err != nil:
		return f, fmt.Errorf("--join: %w", err)
	case found.Protocol != c.Protocol:
		return f, fmt.Errorf("--join: the queue is replicated with %s; add --protocol %[1]s", found.Protocol)
	}
	// Older releases do not report their membership, but the cluster name lists the initial
	// members.
	used := append(slices.Collect(maps.Keys(firstPeers(found.Cluster))), found.Highest)
	if highest := slices.Max(used); node.ID(c.ID) <= highest {
		return f, fmt.Errorf("--join: the cluster has already used server IDs up to %d; give the new server a higher ID, such as --id %d", highest, highest+1)
	}
	for _, id := range slices.Sorted(maps.Keys(others)) {
		if found.Highest > 0 && id > found.Highest {
			return f, fmt.Errorf("--peers: server %d is not a member of the cluster; remove it from the list, because servers must join one at a time", id)
		}
	}
	return manifest{
		Format: currentFormat, Cluster: found.Cluster, Protocol: found.Protocol, Servers: slices.Sorted(maps.Keys(others)), Joining: true,
		Token: rand.Text(),
	}, nil
}

// claimID reserves a joining server's ID before its replica first starts. The token is already on
// disk, so the same command can be repeated after a crash. A server that has started does not claim
// its ID again, because it may be a member, and must then be able to restart while a peer is down.
func (s *Server) claimID(ctx context.Context) error {
	c, f := &s.config, s.data.read()
	if !f.Joining || f.Started {
		return nil
	}
	others := maps.Clone(s.members.peers)
	delete(others, node.ID(c.ID))
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	cluster := broker.Identity{Cluster: f.Cluster, Protocol: f.Protocol}
	if err := broker.Claim(ctx, c.administratorID(), node.ID(c.ID), f.Token, cluster, others, s.security.tls); err != nil {
		return fmt.Errorf("--join: %w", err)
	}
	return nil
}

// IsJoining reports whether the server is still waiting to become a member of the cluster.
func (s *Server) IsJoining() bool { return s.data.read().Joining }

// finishJoin asks the cluster to add this server, and blocks until the server is a member or ctx is
// done.
func (s *Server) finishJoin(ctx context.Context) error {
	c := &s.config
	if err := broker.Join(ctx, c.administratorID(), node.ID(c.ID), s.members.peers, s.security.tls); err != nil {
		return fmt.Errorf("--join: %w", err)
	}
	return s.data.update(func(f *manifest) { f.Joining, f.Token = false, "" })
}
