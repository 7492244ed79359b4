package insyncload

import (
	"maps"
	"math"
	"slices"

	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/scenarios/insync"
	"quorumlab/scenarios/mqjudge"
)

// produce carries a batch of records for one partition. The producer keeps a separate Sequence
// counter for each server.
type produce struct {
	Sequence  uint64
	Partition int
	Records   []insync.Produce
}

// gapTimer is numbered above all the per-partition timers.
const gapTimer node.Timer = math.MaxUint8

// topicServer runs the brokers for all partitions on one machine. It delivers the producer's
// messages to them in order, as a TCP connection would. If a message is still missing after a
// timeout, it is skipped.
type topicServer struct {
	brokers
	driver *topicDriver
	env    node.Env
	passed uint64             // sequence number of the last message delivered to a broker
	early  map[uint64]produce // messages that arrived out of order
	// undecided marks the partitions for which this server has not heard from the controller since
	// it restarted.
	undecided []bool
}

// Server implements workload.Service.
func (d *topicDriver) Server(env node.Env) node.Handler {
	s := &topicServer{driver: d, env: env, early: make(map[uint64]produce)}
	s.undecided = slices.Repeat([]bool{d.servers[env.ID()] != nil}, d.Partitions)
	s.partitioned = eachPartition(env, d.Partitions, func(i int, env node.Env) node.Handler {
		return insync.NewBroker(recordingEnv{env, d}, d.partitions[i].config)
	})
	d.servers[env.ID()] = s
	return s
}

func (s *topicServer) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case envelope:
		s.brokers.Receive(from, m)
		s.noteRestart(m.Partition)
		s.noteLeader(m.Partition)
		s.noteInSync(m.Partition)
		s.noteReadable(m.Partition)
	case produce:
		if m.Sequence > s.passed {
			hadGap := len(s.early) > 0
			s.early[m.Sequence] = m
			s.passOn(!hadGap)
		}
	}
}

func (s *topicServer) Timeout(t node.Timer) {
	if t != gapTimer {
		s.brokers.Timeout(t)
	} else if len(s.early) > 0 {
		s.passed = slices.Min(slices.Collect(maps.Keys(s.early))) - 1
		s.passOn(true)
	}
}

// passOn delivers buffered messages to the brokers until it reaches a gap in the sequence. If the
// gap is new, it starts the timer after which the gap is skipped.
func (s *topicServer) passOn(newGap bool) {
	for {
		m, arrived := s.early[s.passed+1]
		if !arrived {
			break
		}
		delete(s.early, m.Sequence)
		s.passed = m.Sequence
		newGap = true
		for _, r := range m.Records {
			s.of(m.Partition).Receive(producerID, r)
		}
		s.noteReadable(m.Partition)
	}
	if newGap && len(s.early) > 0 {
		s.env.SetTimer(gapTimer, s.driver.times.request/2)
	}
}

// noteRestart detects a restarted broker that is still in the in-sync set without having fetched
// anything, which happens only to the last in-sync replica. Unless brokers flush their writes, the
// partition may then have lost committed records.
func (s *topicServer) noteRestart(partition int) {
	if !s.undecided[partition] {
		return
	}
	decided := s.of(partition).Replica().Partition
	s.undecided[partition] = decided.Version == 0
	if slices.Contains(decided.InSync, s.env.ID()) && !s.driver.Flush {
		s.driver.partitions[partition].forgetful = true
	}
}

// noteLeader detects that this server has become a partition's leader, and records which of the
// previous leader's records are missing from its log.
func (s *topicServer) noteLeader(partition int) {
	d, broker := s.driver, s.of(partition)
	p := &d.partitions[partition]
	if _, leads := broker.Leads(); !leads || broker == p.leader || broker.Replica().Epoch != d.coordinator.decision(partition).Epoch {
		return
	}
	previous := p.leader
	p.leader = broker
	if previous == nil {
		return
	}
	kept := make(map[string]bool)
	for _, r := range broker.Replica().Records {
		kept[r.Value] = true
	}
	for _, r := range previous.Replica().Records {
		if !kept[r.Value] {
			d.dropped = append(d.dropped, mqjudge.Work{Queue: topicName, Value: r.Value, Ended: d.Now()})
		}
	}
}

// Invariants implements workload.Service.
func (d *topicDriver) Invariants() workload.Invariants { return d.invariants }
