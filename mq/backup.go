package mq

import (
	"fmt"
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

// Backup is a queue without consensus. Of its two servers, the primary answers clients
// at once and sends its updates to the backup afterwards. The backup takes over when it
// has not heard from the primary for some time. Both keep everything in memory.
//
// This survives the case for which it was designed: the primary crashes after the
// backup has received everything. Updates that the backup has not received are lost,
// although they were confirmed. And a server that no longer hears from the other can't
// know whether it has crashed. If only the network is cut, there are two primaries.
// When the network works again, one of them discards everything that it has confirmed
// in the meantime. Avoiding this takes a majority of three servers.
type Backup struct {
	env      node.Env
	executor *rsm.Executor
	config   BackupConfig

	view    uint64 // determines the primary, because the servers take turns; zero if unknown
	primary bool
	joined  bool   // has received the state of this view
	applied uint64 // number of commands in this view that have been applied

	// On the primary: the commands that the backup has not yet confirmed.
	log  []rsm.Request // from base+1 on
	base uint64
	sent uint64 // number of the last command that was sent
}

// BackupConfig configures the two servers.
type BackupConfig struct {
	Servers           [2]node.ID // the first one is the initial primary
	HeartbeatInterval time.Duration
	Timeout           time.Duration // how long a backup waits for a heartbeat before it takes over
}

// The messages between the two servers.
type (
	// Update contains commands that the primary has applied, starting with number First
	// of the view. Without requests it is a heartbeat.
	Update struct {
		View     uint64
		First    uint64 // 1, 2, 3, ...
		Requests []rsm.Request
	}
	// UpdateReply tells the primary what the backup has applied.
	UpdateReply struct {
		View    uint64
		Applied uint64 // number of commands
		Joined  bool   // whether it has received the state to which the commands apply
	}
	// State is the whole state after a number of commands of the view.
	State struct {
		View     uint64
		Applied  uint64
		Snapshot []byte
	}
)

// Size implements node.Sizer.
func (m Update) Size() int {
	size := 16
	for _, r := range m.Requests {
		size += r.Size()
	}
	return size
}

// Size implements node.Sizer.
func (m UpdateReply) Size() int { return 17 }

// Size implements node.Sizer.
func (m State) Size() int { return 16 + len(m.Snapshot) }

func (m Update) String() string {
	return fmt.Sprintf("Update(view=%d first=%d, %d requests)", m.View, m.First, len(m.Requests))
}

func (m UpdateReply) String() string {
	return fmt.Sprintf("UpdateReply(view=%d applied=%d joined=%t)", m.View, m.Applied, m.Joined)
}

func (m State) String() string {
	return fmt.Sprintf("State(view=%d applied=%d, %d bytes)", m.View, m.Applied, len(m.Snapshot))
}

// The timers of a Backup.
const (
	// HeartbeatTimer runs on the primary. It sends a heartbeat and all unconfirmed
	// commands.
	HeartbeatTimer node.Timer = iota
	// TakeOverTimer runs on the backup. It expires when the primary has been silent for
	// too long.
	TakeOverTimer
	// ShipTimer runs on the primary without delay after it has applied a command.
	ShipTimer
)

// NewBackup returns one of the two servers for a new state machine.
func NewBackup(env node.Env, config BackupConfig, machine rsm.StateMachine) *Backup {
	return &Backup{env: env, config: config, executor: rsm.NewExecutor(env, machine)}
}

// Start implements node.Handler.
func (b *Backup) Start() { b.env.SetTimer(TakeOverTimer, b.initialTimeout()) }

// initialTimeout is the timeout of a starting server. It doesn't know whether it has run
// before and lost its state. It therefore waits longer than a server that has the
// state, which should take over first.
func (b *Backup) initialTimeout() time.Duration {
	wait := 2 * b.config.Timeout
	if b.env.ID() != b.config.Servers[0] {
		wait += b.config.Timeout
	}
	return wait
}

// Receive implements node.Handler.
func (b *Backup) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case rsm.Request:
		b.receiveRequest(from, m)
	case Update:
		b.receiveUpdate(m)
	case UpdateReply:
		b.receiveUpdateReply(m)
	case State:
		b.receiveState(m)
	}
}

// Timeout implements node.Handler.
func (b *Backup) Timeout(t node.Timer) {
	switch t {
	case TakeOverTimer:
		b.takeOver()
	case HeartbeatTimer:
		b.heartbeat()
	case ShipTimer:
		if b.primary {
			b.ship()
		}
	}
}

// Synced implements node.Handler.
func (b *Backup) Synced(node.Sync, error) {}

// Leads implements node.Leader; the term is the view.
func (b *Backup) Leads() (term uint64, leads bool) { return b.view, b.primary }

func (b *Backup) other() node.ID {
	if b.env.ID() == b.config.Servers[0] {
		return b.config.Servers[1]
	}
	return b.config.Servers[0]
}

// receiveRequest applies a request and answers it immediately.
func (b *Backup) receiveRequest(from node.ID, r rsm.Request) {
	if !b.primary {
		var primary node.ID
		if b.view > 0 {
			primary = b.other()
		}
		b.executor.Redirect(from, r, primary)
		return
	}
	if !b.executor.Admit(from, r) {
		return
	}
	r = b.executor.Stamp(r, uint64(b.view))
	b.executor.Apply(r)
	b.applied++
	b.log = append(b.log, r)
	if len(b.log) > maxUpdates {
		b.discardLog() // no backup is listening; if one appears, it gets the whole state
	}
	b.env.SetTimer(ShipTimer, 0)
}

// maxUpdates is the maximum number of commands that a primary keeps for its backup.
const maxUpdates = 10_000

func (b *Backup) discardLog() {
	b.log = nil
	b.base = b.applied
	b.sent = b.applied
}

// takeOver makes this server the primary, whatever its state.
func (b *Backup) takeOver() {
	b.view++
	if b.config.Servers[(b.view+1)%2] != b.env.ID() { // this view belongs to the other server
		b.view++
	}
	b.primary = true
	b.joined = true
	b.applied = 0
	b.discardLog()
	b.heartbeat()
}

// heartbeat sends all unconfirmed commands to the backup, or an empty update.
func (b *Backup) heartbeat() {
	b.sent = b.base
	b.ship()
	b.env.SetTimer(HeartbeatTimer, b.config.HeartbeatInterval)
}

// ship sends the commands since the last update to the backup.
func (b *Backup) ship() {
	requests := b.log[b.sent-b.base : len(b.log) : len(b.log)]
	b.env.Send(b.other(), Update{View: b.view, First: b.sent + 1, Requests: requests})
	b.sent = b.applied
}

// follow makes this server the backup if the other is the primary of a later view.
// Everything that it confirmed in the previous view but had not yet sent is lost. It
// returns false if the message with this view should be ignored.
func (b *Backup) follow(view uint64) bool {
	if view < b.view || view == b.view && b.primary {
		return false
	}
	if view > b.view {
		if b.primary {
			b.executor.Abandon(b.other())
			b.env.StopTimer(HeartbeatTimer)
		}
		b.view = view
		b.primary = false
		b.joined = false
		b.applied = 0
		b.log = nil
	}
	b.env.SetTimer(TakeOverTimer, b.config.Timeout)
	return true
}

func (b *Backup) receiveUpdate(m Update) {
	if !b.follow(m.View) {
		return
	}
	if b.joined && m.First <= b.applied+1 {
		for i, r := range m.Requests {
			if m.First+uint64(i) == b.applied+1 {
				b.executor.Apply(r)
				b.applied++
			}
		}
	}
	b.env.Send(b.other(), UpdateReply{View: b.view, Applied: b.applied, Joined: b.joined})
}

// receiveUpdateReply removes the commands that the backup has confirmed. If the backup
// needs commands that are no longer in the log, it gets the whole state.
func (b *Backup) receiveUpdateReply(m UpdateReply) {
	switch {
	case !b.primary || m.View != b.view:
	case !m.Joined || m.Applied < b.base:
		b.discardLog()
		b.env.Send(b.other(), State{View: b.view, Applied: b.applied, Snapshot: b.executor.Snapshot()})
	case m.Applied <= b.applied:
		b.log = b.log[m.Applied-b.base:]
		b.base = m.Applied
		b.sent = max(b.sent, b.base)
	}
}

func (b *Backup) receiveState(m State) {
	if !b.follow(m.View) || b.joined && m.Applied <= b.applied {
		return
	}
	if err := b.executor.Restore(m.Snapshot); err != nil {
		b.env.Exit(err)
		return
	}
	b.joined, b.applied = true, m.Applied
	b.env.Send(b.other(), UpdateReply{View: b.view, Applied: b.applied, Joined: true})
}
