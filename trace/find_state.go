package trace

import (
	"errors"
	"fmt"

	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/trace/internal/exam"
)

// readState reads the servers' disks into q.state. It returns an error if find does not support the
// cluster's current state.
func (q *question) readState() error {
	w := q.world
	switch {
	case w.initial.flaw != nil:
		return fmt.Errorf("%w. Correct it with the log command before the first step", w.initial.impossible())
	case w.initial.replaced:
		return errors.New("find does not support replacing a disk during the run; put all log commands before the first step")
	case w.broken != nil:
		return impossible("an invariant has been violated; run find before the step that violates it")
	case w.spent.questions == maxQuestions:
		return fmt.Errorf("the trace has more than %d find commands; move the rest to another trace", maxQuestions)
	case len(w.machines) > maxFindServers:
		return fmt.Errorf("find supports at most %d servers; use: cluster n=%[1]d", maxFindServers)
	case len(w.machines) > len(w.members) || w.reconfigured:
		return errors.New("find does not support membership changes; remove the machines= option and any change or force commands from the trace")
	case w.hasSetting("draft"):
		return errors.New("find does not support draft protocols; remove draft= from the cluster command")
	case w.settings["snapshot"] != "" && w.settings["snapshot"] != "0":
		return errors.New("find does not support snapshots; remove snapshot= from the cluster command")
	}
	q.atInitialState = w.initial.start != nil && !w.initial.begun
	r := q.rehearse()
	for i, m := range w.machines {
		if m.Handler == nil {
			r.do("start server=%d", m.ID())
		}
		disk := r.disk(i)
		if len(disk.Log) > maxFindEntries {
			return fmt.Errorf("the log of S%d has %d entries, but find supports at most %d", m.ID(), len(disk.Log), maxFindEntries)
		}
		if q.atInitialState {
			disk.Vote = w.initial.start[i].Vote // the disk does not distinguish vote=none from an unspecified vote
		}
		disk.Absent = w.absence(m)
		q.state = append(q.state, disk)
	}
	return r.err
}

// absence returns the reason why a server cannot take part in an election, or "" if it can.
func (w *World) absence(m *machine) string {
	side := 0
	for _, other := range w.machines {
		if !w.separated(m.ID(), other.ID()) {
			side++
		}
	}
	switch {
	case m.Handler == nil:
		return "down"
	case side <= len(w.machines)/2:
		return "partitioned from the majority"
	}
	return ""
}

// disk returns the persistent state of a running server.
func (m *machine) disk() exam.Server {
	status := m.status()
	disk := exam.Server{Term: status.Term}
	if s, ok := m.Handler.(*raft.Server); ok {
		disk.Vote = int(s.State().VotedFor)
	}
	log, ok := m.Handler.(node.LogReporter)
	for index := uint64(1); ok && index <= status.Last; index++ {
		e := log.LogEntry(index)
		value := describeEntry(e).Text
		if e.Term == 0 && value != "" {
			e.Term = exam.Learned
		}
		disk.Log = append(disk.Log, e.Term)
		disk.Values = append(disk.Values, value)
	}
	return disk
}
