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
		return fmt.Errorf("%w. Correct it with the command log, before the first step", w.initial.impossible())
	case w.initial.replaced:
		return errors.New("find can't tell whether a disk that was replaced during the run is possible; type each log before the first step")
	case w.broken != nil:
		return errors.New("an invariant is broken; type find before that step")
	case w.spent.questions == maxQuestions:
		return fmt.Errorf("the trace has more than %d questions; type the others into another one", maxQuestions)
	case len(w.machines) > maxFindServers:
		return fmt.Errorf("find works with at most %d servers; type: cluster n=%[1]d", maxFindServers)
	case len(w.machines) > len(w.members) || w.reconfigured:
		return errors.New("find needs members that don't change; type the trace without machines=, change and force")
	case w.hasSetting("draft"):
		return errors.New("find needs all rules of Paxos; type the command cluster without draft=")
	case w.settings["snapshot"] != "" && w.settings["snapshot"] != "0":
		return errors.New("find needs whole logs; type the command cluster without snapshot=")
	}
	q.atInitialState = w.initial.start != nil && !w.initial.begun
	r := q.rehearse()
	for i, m := range w.machines {
		if m.Handler == nil {
			r.do("start server=%d", m.ID())
		}
		disk := r.disk(i)
		if len(disk.Log) > maxFindEntries {
			return fmt.Errorf("the log of S%d has %d entries; for find, type at most %d", m.ID(), len(disk.Log), maxFindEntries)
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
		return "cut off"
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
