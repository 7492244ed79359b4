package mq

import (
	"fmt"
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

// Backup is a queue server that uses asynchronous primary-backup replication instead of consensus.
// The primary responds to clients immediately and sends its updates to the backup afterwards. The
// backup takes over if it does not hear from the primary within a timeout. Both servers keep all of
// their state in memory.
//
// This design survives a crash of the primary only if the backup has received every update. Any
// update that the backup has not received is lost, even though it was confirmed to the client. A
// server also cannot tell a crashed peer from a network partition, so a partition produces two
// primaries. When the partition heals, one of the primaries discards everything that it confirmed
// in the meantime. Avoiding this split brain requires a majority quorum, and therefore at least
// three servers.
type Backup struct {
	env      node.Env
	executor *rsm.Executor
	config   BackupConfig

	// view is the current view number, or zero if unknown. The two servers are primary in alternate
	// views.
	view    uint64
	primary bool
	joined  bool   // whether this server has the state of the current view
	applied uint64 // number of commands applied in the current view

	// The primary keeps the commands that the backup has not yet acknowledged.
	log  []rsm.Request // log[0] is command number base+1
	base uint64
	sent uint64 // number of the last command sent to the backup
}

// BackupConfig configures a primary-backup pair of [Backup] servers.
type BackupConfig struct {
	Servers           [2]node.ID // Servers[0] is the initial primary
	HeartbeatInterval time.Duration
	Timeout           time.Duration // how long a backup waits for a heartbeat before it takes over
}

// Messages exchanged between the primary and the backup.
type (
	// Update carries commands that the primary has applied to the backup. An Update with no
	// requests is a heartbeat.
	Update struct {
		View     uint64
		First    uint64 // number of Requests[0] within the view, starting at 1
		Requests []rsm.Request
	}
	// UpdateReply reports the backup's progress to the primary.
	UpdateReply struct {
		View    uint64
		Applied uint64 // number of commands that the backup has applied in this view
		Joined  bool   // whether the backup has received the state for this view
	}
	// State carries a snapshot of the primary's state machine, taken after the first Applied
	// commands of the view.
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

// Timers used by a [Backup] server.
const (
	// HeartbeatTimer runs on the primary. When it fires, the primary sends a heartbeat that
	// includes all unacknowledged commands.
	HeartbeatTimer node.Timer = iota
	// TakeOverTimer runs on the backup. It fires when the backup has not heard from the primary for
	// BackupConfig.Timeout.
	TakeOverTimer
	// ShipTimer is a zero-delay timer that makes the primary send newly applied commands to the
	// backup. Every command resets it, so a primary whose inbox is never empty sends its commands
	// only with each heartbeat.
	ShipTimer
)

// NewBackup returns one server of a primary-backup pair. The server runs machine, which must be in
// its initial state.
func NewBackup(env node.Env, config BackupConfig, machine rsm.StateMachine) *Backup {
	return &Backup{env: env, config: config, executor: rsm.NewExecutor(env, machine)}
}

// Start implements node.Handler.
func (b *Backup) Start() { b.env.SetTimer(TakeOverTimer, b.initialTimeout()) }

// initialTimeout returns the takeover timeout of a server that has just started. Such a server may
// have lost its state in a crash, so it waits longer than usual to let a peer that still has the
// state take over first.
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

// receiveRequest applies a client request and responds without waiting for the backup. If this
// server is not the primary, it redirects the client.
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
		b.discardLog() // the backup is not responding; send it a snapshot when it returns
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

// takeOver makes this server the primary of a new view, even if its state is out of date.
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

// heartbeat resends all unacknowledged commands to the backup, or sends an empty Update if there
// are none.
func (b *Backup) heartbeat() {
	b.sent = b.base
	b.ship()
	b.env.SetTimer(HeartbeatTimer, b.config.HeartbeatInterval)
}

// ship sends the backup all commands applied since the last Update.
func (b *Backup) ship() {
	requests := b.log[b.sent-b.base : len(b.log) : len(b.log)]
	b.env.Send(b.other(), Update{View: b.view, First: b.sent + 1, Requests: requests})
	b.sent = b.applied
}

// follow handles the view number in a message from the primary, and reports whether the message
// should be processed. If the view is newer, this server becomes the backup and loses any commands
// that it confirmed in the old view but did not replicate.
func (b *Backup) follow(view uint64) bool {
	leadsView := view == b.view && b.primary
	if view < b.view || leadsView {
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

// receiveUpdateReply drops the acknowledged commands from the log. If the backup needs commands
// that are no longer in the log, the primary sends a snapshot instead.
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
	if !b.follow(m.View) {
		return
	}
	if b.joined && m.Applied <= b.applied {
		return // a delayed or duplicate snapshot must not undo later commands
	}
	if err := b.executor.Restore(m.Snapshot); err != nil {
		b.env.Exit(err)
		return
	}
	b.joined, b.applied = true, m.Applied
	b.env.Send(b.other(), UpdateReply{View: b.view, Applied: b.applied, Joined: true})
}
