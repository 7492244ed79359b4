package server

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	mathrand "math/rand/v2"
	"slices"
	"strings"
	"time"

	"quorumlab/mq/broker"
	"quorumlab/node"
)

// The --join flag adds a new server to an existing cluster, usually to replace a server whose disk
// has failed. The replacement must not reuse the old server's ID, because it has no record of that
// server's votes and promises.
//
// A join has these steps, each of which may be repeated after a crash:
//
//  1. manifestForJoin queries the cluster, and the manifest is written with a random token.
//  2. claimID reserves the ID for that token on a majority of the members.
//  3. The replica starts, and the manifest records that it has.
//  4. changeMembership copies the data and makes the server a member.
//  5. recordJoin marks the join as complete in the manifest.

// identifyTimeout limits how long a joining server waits for its peers to identify their cluster,
// and to accept its claim.
const identifyTimeout = 10 * time.Second

// administratorID returns the client ID with which a joining server changes the membership. It is
// the same after a restart, so that the leader recognises a repeated request.
func (c *Config) administratorID() node.ID { return node.ID(maxServerID + c.ID) }

// randomClientID returns a client ID for requests that precede a successful claim. Responses are
// routed by client ID, so two attempts with one server ID must not share it.
func randomClientID() node.ID { return node.ID(2*maxServerID + 1 + mathrand.IntN(1<<30)) }

// identifyCluster queries the other servers in --peers, and checks that this server's certificate,
// protocol and passwords suit their cluster.
func (c *Config) identifyCluster(ctx context.Context, m *members, security security) (broker.Identity, error) {
	if err := security.checkOwnAddress(m.peers[node.ID(c.ID)]); err != nil {
		return broker.Identity{}, err
	}
	found, err := broker.Identify(ctx, randomClientID(), m.others(node.ID(c.ID)), security.tls)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return found, errors.New("--join: no server in the cluster responded; start the other servers, or check --tls and the addresses in --peers. " +
			"A cluster whose servers all run in one process cannot be joined")
	case err != nil:
		return found, fmt.Errorf("--join: %w", err)
	case found.Protocol != c.Protocol:
		return found, fmt.Errorf("--join: the queue is replicated with %s; add --protocol %[1]s", found.Protocol)
	}
	return found, security.checkJoin(found)
}

// manifestForJoin queries the existing cluster and returns the manifest for a server that is
// joining it.
func (c *Config) manifestForJoin(ctx context.Context, m *members, security security) (f manifest, err error) {
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	found, err := c.identifyCluster(ctx, m, security)
	if err != nil {
		return f, err
	}
	// Older releases do not report their membership, but the cluster name lists the initial
	// members.
	used := append(slices.Collect(maps.Keys(firstPeers(found.Cluster))), found.Highest)
	if highest := slices.Max(used); node.ID(c.ID) <= highest {
		return f, fmt.Errorf("--join: the cluster has already used server IDs up to %d; give the new server a higher ID, such as --id %d", highest, highest+1)
	}
	others := m.others(node.ID(c.ID))
	if err := checkJoined(others, found); err != nil {
		return f, err
	}
	return manifest{
		Format: currentFormat, Cluster: found.Cluster, Protocol: found.Protocol, Servers: slices.Sorted(maps.Keys(others)),
		Joining: true, Token: rand.Text(),
	}, nil
}

// checkJoined returns an error if one of the given servers has yet to join the cluster.
func checkJoined(servers map[node.ID]string, cluster broker.Identity) error {
	for _, id := range slices.Sorted(maps.Keys(servers)) {
		if cluster.Highest > 0 && id > cluster.Highest {
			return fmt.Errorf("--peers: server %d is not a member of the cluster; remove it from the list, because servers must join one at a time", id)
		}
	}
	return nil
}

// claimID reserves a joining server's ID before its replica first starts. A server that has started
// may be a member, and must then be able to restart while a peer is down, so it claims nothing here.
func (s *Server) claimID(ctx context.Context) error {
	c, f := &s.config, s.data.read()
	if !f.Joining || f.Started {
		return nil
	}
	// The manifest may list too few servers to stand in for the initial members. With --join, it would
	// have been rewritten.
	if listed := slices.Sorted(maps.Keys(s.members.others(node.ID(c.ID)))); !slices.Equal(listed, f.Servers) {
		return fmt.Errorf("--dir: %s contains an unfinished join with different --peers; add --join, or choose another directory", c.Dir)
	}
	return s.claim(ctx)
}

// claim reserves this server's ID, and checks that every other server in --peers is a running member.
// The token is already on disk, so the claim can be repeated after a crash.
func (s *Server) claim(ctx context.Context) error {
	f, id := s.data.read(), node.ID(s.config.ID)
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	// The address distinguishes two copies of one directory, which contain the same token.
	token := f.Token + "@" + s.members.peers[id]
	cluster := broker.Identity{Cluster: f.Cluster, Protocol: f.Protocol}
	if err := broker.Claim(ctx, randomClientID(), id, token, cluster, s.members.others(id), s.security.tls); err != nil {
		return fmt.Errorf("--join: %w", err)
	}
	return nil
}

// IsJoining reports whether the server is still waiting to become a member of the cluster.
func (s *Server) IsJoining() bool { return s.data.read().Joining }

// changeMembership asks the cluster to add this server, and blocks until the server is a member or
// ctx is done. It first repeats the checks, because an interrupted join may have been restarted with
// different flags, or a server in --peers may have died since.
func (s *Server) changeMembership(ctx context.Context) error {
	c, id := &s.config, node.ID(s.config.ID)
	found, err := c.identifyCluster(ctx, s.members, s.security)
	if err != nil {
		return err
	}
	if found.Highest < id { // otherwise, the change has been proposed, or a later join has overtaken it
		if err := checkJoined(s.members.others(id), found); err != nil {
			return err
		}
		if err := s.claim(ctx); err != nil {
			return err
		}
	}
	if err := broker.Join(ctx, c.administratorID(), id, s.members.peers, s.security.tls); err != nil {
		return fmt.Errorf("--join: %w", err)
	}
	return nil
}

// recordJoin tells the operator what to do after a join, and then marks the join as complete. A crash
// between the two repeats the advice instead of losing it.
func (s *Server) recordJoin() error {
	s.config.Log.Info("the join is complete; take a new backup of every server, and update --peers on the other servers, above all on the cluster's first server",
		"peers", strings.Join(s.config.Peers, ","))
	return s.data.update(func(f *manifest) { f.Joining, f.Token = false, "" })
}
