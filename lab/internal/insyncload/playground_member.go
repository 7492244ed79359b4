package insyncload

import (
	"slices"
	"time"

	"quorumlab/internal/simulation/picture"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/scenarios/insync"
	"quorumlab/sim"
)

// Timing of the playground's consumer group.
const (
	beatEvery    = 250 * time.Millisecond
	groupSession = 3 * time.Second // session timeout, after which a silent member is removed
	workTime     = time.Second     // processing time per record
)

// member is a consumer in the playground's group. It processes one record at a time, and commits
// its offset after each record.
type member struct {
	workload.Idle
	*playground
	env        node.Env
	assignment assignment // Committed holds this member's read positions
	asks       [partitions]int
	awaits     [partitions]bool
	epochs     [partitions]uint64
	attempt    uint64
	job        *commit // pending commit for the record being processed
}

// Timers used by a member.
const (
	beatTimer node.Timer = iota
	workTimer
)

func (m *member) TakesActions() {}

func (m *member) Start() {
	if m.members[m.env.ID()] {
		m.Timeout(beatTimer)
	}
}

func (m *member) Timeout(t node.Timer) {
	if t == workTimer {
		m.finish()
		return
	}
	id := m.env.ID()
	m.env.Send(controllerID, heartbeat{m.job == nil && !slices.Contains(m.assignment.Owners, id)})
	m.env.SetTimer(beatTimer, beatEvery)
	m.attempt++
	for i, owner := range m.assignment.Owners {
		if owner == id && m.job == nil {
			if m.awaits[i] { // the last broker was down or not the leader, so try the next
				m.asks[i]++
			}
			m.awaits[i] = true
			m.env.Send(m.Servers[(i+m.asks[i])%len(m.Servers)], envelope{i, insync.Poll{Attempt: m.attempt, Epoch: m.epochs[i], Offset: m.assignment.Committed[i]}})
		}
	}
}

func (m *member) Receive(from node.ID, message node.Message) {
	id, name := m.env.ID(), sim.Name(m.env.ID())
	switch verb, _ := Verbs.Read(id, message); {
	case verb == joinVerb && !m.members[id]:
		m.members[id] = true
		m.Start()
		m.env.Note(picture.Via("", "", name).Says("%s joins the group, so all members give up their partitions for a rebalance.", name))
	case verb == loseVerb && m.members[id]:
		m.loses[id] = true
		m.env.Note(picture.Via("", "", name).Says("The next commit from %s will be lost.", name))
	}
	switch message := message.(type) {
	case assignment:
		if message.Generation > m.assignment.Generation {
			m.assignment = message.clone()
			m.attempt++ // ignore responses to polls for the old offsets
		} else if message.Generation == m.assignment.Generation {
			m.assignment.Owners = message.Owners
		}
	case envelope:
		m.polled(from, message.Partition, message.Message.(insync.Polled))
	}
}

func (m *member) polled(from node.ID, partition int, p insync.Polled) {
	if p.Attempt != m.attempt || p.Status == insync.NotLeader {
		return
	}
	m.awaits[partition], m.epochs[partition] = false, max(m.epochs[partition], p.Epoch)
	if len(p.Values) == 0 || m.job != nil || m.assignment.Owners[partition] != m.env.ID() {
		return
	}
	offset, name := m.assignment.Committed[partition], sim.Name(m.env.ID())
	m.note(m.invariants[partition], m.invariants[partition].Polled(m.env.ID(), offset, p.Values))
	m.job = &commit{m.assignment.Generation, partition, offset + 1, p.Values[0]}
	m.env.SetTimer(workTimer, min(workTime, max(m.Until-m.Now(), 0)))
	step := picture.Via(picture.Delivered, m.job.Value, partitionBox(partition)+" on "+sim.Name(from), name)
	step.Partition = partitionBox(partition)
	m.env.Note(step.Says("%s reads %s at offset %d. The record remains in the log.", name, m.job.Value, offset))
}

func (m *member) finish() {
	id, job := m.env.ID(), *m.job
	m.job, m.processed = nil, append(m.processed, job.Value)
	if job.Generation == m.assignment.Generation {
		m.assignment.Committed[job.Partition] = job.Offset
	}
	m.attempt++
	if !m.loses[id] {
		m.env.Send(controllerID, job)
		return
	}
	m.loses[id] = false
	m.env.Note(picture.Via(picture.Dropped, job.Value, sim.Name(id), partitionBox(job.Partition)).As("commit").Says("The commit is lost, so only %s knows that %s has been processed.", sim.Name(id), job.Value))
}
