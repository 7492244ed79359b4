package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"quorumlab/host"
	"quorumlab/mq"
	"quorumlab/mq/broker"
)

// replicas lists the cluster members that run in this process.
type replicas []*broker.Server

func (s *Server) startReplicas(context.Context) error {
	c, m := &s.config, s.members
	neighbours := &host.Neighbours{Exclusive: c.ID == 0}
	memory := c.memory() / int64(len(m.listeners))
	var heartbeat time.Duration
	if c.Simulation != nil {
		memory = cmp.Or(c.Simulation.LogMemory, memory)
		heartbeat = c.Simulation.Heartbeat
	} else {
		tuneRuntime(len(m.listeners), c.memory())
	}
	for _, id := range m.all {
		listener := m.listeners[id]
		if listener == nil {
			continue // this server runs in another process
		}
		delete(m.listeners, id) // the replica now owns the listener, even if it fails to start
		if c.Simulation != nil && c.Simulation.WrapPeers != nil {
			listener = c.Simulation.WrapPeers(listener)
		}
		r, err := broker.Start(broker.Config{
			ID:         id,
			Dir:        c.replicaDir(id),
			Listener:   listener,
			Peers:      m.peers,
			Members:    s.data.read().initialMembers(),
			Protocol:   c.Protocol,
			Cluster:    s.data.read().Cluster,
			TLS:        s.security.tls,
			Passwords:  s.security.users != nil,
			Neighbours: neighbours,
			Log:        c.Log,
			Memory:     memory,
			Heartbeat:  heartbeat,
			Folder:     s.data,
		})
		if err != nil {
			return fmt.Errorf("--dir: %w", err)
		}
		s.replicas = append(s.replicas, r)
	}
	return nil
}

// await blocks until the queue responds to a command or ctx is done.
func (rs replicas) await(ctx context.Context) error {
	answered := make(chan struct{})
	rs[0].Do(mq.DescribeProducer{}, func(_ []byte, err error) {
		if !errors.Is(err, broker.ErrStopped) { // a stopped replica cancels ctx instead
			close(answered)
		}
	})
	// A new leader adds the time without a leader to the queue's clock, but it can measure that
	// time only if it has received a response before. Any replica may become the next leader, so
	// send a command through each of them.
	for _, other := range rs[1:] {
		other.Do(mq.DescribeProducer{}, func([]byte, error) {})
	}
	select {
	case <-answered:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// stop stops all replicas concurrently.
func (rs replicas) stop() error {
	ended := make(chan error)
	for _, r := range rs {
		go func() { ended <- r.Stop() }()
	}
	var err error
	for range rs {
		err = errors.Join(err, <-ended)
	}
	return err
}
