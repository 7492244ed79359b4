package insyncload

import (
	"maps"
	"math"
	"slices"

	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/scenarios/insync"
)

// produce has records for one partition. The producer numbers these messages for each server.
type produce struct {
	Sequence  uint64
	Partition int
	Records   []insync.Produce
}

// gapTimer is above the timers of all partitions.
const gapTimer node.Timer = math.MaxUint8

// topicServer is the brokers of all partitions on one machine. It passes the producer's messages on in
// their order, as a TCP connection would. If one stays missing, the later ones go on without it.
type topicServer struct {
	brokers
	driver *topicDriver
	env    node.Env
	passed uint64             // the number of the producer's last message
	early  map[uint64]produce // those that have overtaken another one
	// undecided marks the partitions for which a restarted server has had no decision of the controller.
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

// passOn gives the brokers the producer's messages up to the next gap, and waits for a gap that is new.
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

// noteRestart finds out whether a restarted broker is in sync without having fetched anything. Only the last
// in-sync replica is. If it has not waited for its disk, the partition may now lack committed records.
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

// Invariants implements workload.Service.
func (d *topicDriver) Invariants() workload.Invariants { return d.invariants }
