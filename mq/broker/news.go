package broker

import (
	"slices"

	"quorumlab/node"
)

// The leader is the first to know that a queue has gained messages. A follower's own copy of
// the queue may learn it only with the next heartbeat. So followers tell the leader which
// queues are watched, and it sends them the news. If these messages are lost, consumers
// wait a little longer.

// watching tells the leader that queues are watched, or not any more.
type watching struct {
	Queues []string
	On     bool
	// Alarm is about something else (alarm.go). It travels here because servers of release 0.2
	// ignore a new field, but close the connection after a new type of message.
	Alarm *alarm
	// Records is the number of durable records in the sender's log (witness.go), or zero.
	Records uint64
	Clock   *reading // see clock.go
	Damaged bool     // the sender waits for a repair (advice.go)
}

// gained tells a follower that queues have gained messages.
type gained struct{ Queues []string }

// notifications is the part of a member that passes on which queues have gained messages.
type notifications struct {
	subscribers map[string][]node.ID // leader: the followers that watch each queue
	unsent      map[node.ID][]string // leader: the queues that they have to be told of
	noted       map[string]bool      // leader: the queues in unsent
}

// subscribe tells the leader whether consumers of this process watch a queue.
func (m *member) subscribe(queue string) {
	m.notifyLeader(watching{Queues: []string{queue}, On: m.watches.Has(queue)})
}

func (m *member) notifyLeader(w watching) {
	if m.leader != 0 && m.leader != m.env.ID() && len(w.Queues) > 0 {
		m.env.Send(m.leader, w)
	}
}

func (m *member) receiveWatching(from node.ID, w watching) {
	m.noteRecords(from, w.Records)
	m.machine.receive(from, w.Clock)
	if w.Alarm != nil {
		m.damagedPeers[from] = w.Damaged
		m.receiveAlarm(from, *w.Alarm)
		m.notifyIfRemoved(from) // every server that runs sends alarms
	}
	if m.subscribers == nil {
		m.subscribers = make(map[string][]node.ID)
	}
	for _, queue := range w.Queues {
		others := slices.DeleteFunc(m.subscribers[queue], func(id node.ID) bool { return id == from })
		if w.On {
			others = append(others, from)
		}
		m.subscribers[queue] = others
		if len(others) == 0 {
			delete(m.subscribers, queue)
		}
	}
}

// noteGained is called while the protocol applies commands.
func (m *member) noteGained(queue string) {
	m.watches.Notify(queue, m.callbacks)
	if m.leader != m.env.ID() || len(m.subscribers[queue]) == 0 || m.noted[queue] {
		return
	}
	if m.unsent == nil {
		m.unsent, m.noted = make(map[node.ID][]string), make(map[string]bool)
	}
	m.noted[queue] = true
	for _, id := range m.subscribers[queue] {
		m.unsent[id] = append(m.unsent[id], queue)
	}
}

func (m *member) sendNotifications() {
	for id, queues := range m.unsent {
		m.env.Send(id, gained{queues})
		for _, queue := range queues {
			delete(m.noted, queue) // clear would cost as much as the map has ever held
		}
	}
	clear(m.unsent)
}

func (m *member) receiveGained(g gained) {
	for _, queue := range g.Queues {
		m.watches.Notify(queue, m.callbacks)
	}
}
