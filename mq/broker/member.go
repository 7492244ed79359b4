package broker

import (
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"quorumlab/internal/server/local"
	"quorumlab/internal/server/upgrade"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// member is the handler of a server. It is the protocol, and also a client of the service,
// for the commands of this process. It has one batch under way at a time, in one session.
// This keeps the commands in order and makes it safe to repeat a batch.
type member struct {
	protocol
	newProtocol func(node.Env, rsm.StateMachine) protocol

	env       node.Env
	disk      *labelledDisk
	machine   *timedMachine
	outbox    *outbox
	callbacks *local.Callbacks
	renewals  local.Callbacks // see callbacksFor
	watches   *local.Watches
	config    Config
	log       *slog.Logger

	batch    *batch // under way; nil if there is none
	request  rsm.Request
	timeout  time.Duration // for the next copy of the request
	sentTo   node.ID       // the server that has the request; zero if there is none
	leader   node.ID       // as far as the protocol knew after the last call
	leads    atomic.Bool   // whether it is this server
	known    atomic.Int64  // the leader, for other goroutines
	caughtUp bool          // this server leads, and has applied a command of its own since it began to

	lastExit atomic.Pointer[time.Time] // see Server.ExitedWithin

	due time.Duration // when dueTimer expires, in the time of the state machine
	linger
	pace
	notifications
	alarms
	upgrades
	corruption
	witnesses
	peering
	histories
	advice
}

// The member's timers, which no protocol uses.
const (
	retryTimer   node.Timer = iota + 16 // repeats a request
	dueTimer                            // something in the queue expires, such as a lease
	startTimer                          // the other servers should be there
	alarmTimer                          // the other servers are told whether publishers have to wait
	upgradeTimer                        // checks the level, the ID, the history and the peers of the cluster
	lingerTimer                         // a batch waits for more commands
)

// startDelay is how long a server waits for the others before it may run for leader. If there
// is a leader, the others refuse.
const startDelay = 100 * time.Millisecond

const (
	// responseTimeout is when a request is repeated because a message may have been lost.
	responseTimeout = 500 * time.Millisecond
	// redirectDelay is when it is repeated if the server that was asked doesn't lead.
	redirectDelay = 10 * time.Millisecond
	// maxResponseTimeout is how far responseTimeout doubles. Each copy of a request may get a long answer.
	maxResponseTimeout = 2 * time.Second
	// timePerMiB is added to these times for a long request. Copies would only delay the first one.
	timePerMiB = 250 * time.Millisecond
)

func (m *member) Start() {
	m.request.Client = rsm.ClientID(m.env.Rand().Uint64() | 1)
	m.machine.load()
	if m.machine.known { // this server has run before
		m.noteExit()
	}
	switch lost, err := m.inspect(); {
	case err != nil:
		m.env.Exit(m.adviseOnStart(err))
		return
	case lost:
		m.beginRecovery()
	default:
		m.startProtocol()
	}
	m.env.SetTimer(startTimer, startDelay)
	m.env.SetTimer(alarmTimer, alarmInterval)
	m.env.SetTimer(upgradeTimer, 0)
	m.queryWitnesses()
	m.observe()
}

// startProtocol starts the protocol with what is on the disk. If that fails, the server exits.
func (m *member) startProtocol() {
	m.machine.Machine, m.due = mq.New(), 0
	m.machine.unsavedBytes = 0
	m.machine.Notify(m.noteGained)
	m.applied = hashedMachine{queueMachine: m.machine}
	m.protocol = m.newProtocol(protocolEnv{m.env, m}, &m.applied)
	m.starting = true
	m.protocol.Start()
	m.starting = false
	if !m.exited { // otherwise it may not have come to the snapshot
		m.checkSnapshot()
	}
}

func (m *member) Receive(from node.ID, message node.Message) {
	switch message := message.(type) {
	case rsm.Reply:
		if message.Client == clusterIDSession {
			m.receiveID(message)
		} else {
			m.handleReply(from, message)
		}
	case watching:
		m.receiveWatching(from, message)
		m.receiveUpgrade(from, message)
	case gained:
		m.receiveGained(message)
	case identify:
		m.testify(from)
	case identity:
		m.receiveIdentity(from, message)
	case rsm.ChangeMembership:
		m.requestTransfer(message)
		m.protocol.Receive(from, message)
	case rsm.AdminReply: // to requestTransfer, which asks again if the administrator does
	case rsm.Request, rsm.TransferLeadership:
		m.protocol.Receive(from, message)
	default:
		if m.trusts(from) && !m.missesCommitted(message) {
			m.protocol.Receive(from, message)
		}
	}
	m.saveMessages()
	m.observe()
}

func (m *member) Timeout(t node.Timer) {
	switch t {
	case retryTimer:
		if m.sentTo != 0 {
			m.timeout = min(2*m.timeout, maxResponseTimeout)
		}
		m.sendRequest()
	case dueTimer:
		m.due = 0
		m.advanceTime()
	case alarmTimer:
		m.checkAlarms()
		m.countLeases()
		m.queryWitnesses()
	case lingerTimer:
		m.endTick()
	case upgradeTimer:
		m.probeUpgrade()
		m.proposeID()
		m.proposeHistory()
		m.saveHistory()
		m.forgetFormerWriters()
		m.checkIncompatiblePeers()
		m.explainStall()
	case startTimer:
		m.protocol.Disconnected(0) // from a leader before the start
	default:
		m.protocol.Timeout(t)
	}
	m.observe()
}

func (m *member) Synced(sync node.Sync, err error) {
	m.protocol.Synced(sync, err)
	if err == nil && !m.lost() {
		m.logRepairedCopies()
	}
	if m.greeting.Empty && !m.isEmpty() {
		m.greet()
		m.checkAlarms() // the others must know at once that this server isn't new any more
	}
	m.saveMessages()
	m.observe()
}

func (m *member) Disconnected(peer node.ID) {
	m.noteExit()
	delete(m.peers, peer) // it may return with another release
	m.protocol.Disconnected(peer)
	m.observe()
}

func (m *member) noteExit() { m.lastExit.Store(new(time.Now())) }

// Alive is called by package host if a peer is alive although its heartbeats are late.
func (m *member) Alive(peer node.ID) {
	if peer == m.leader {
		m.env.SetTimer(electionTimer, maxLeaderTimeout)
	}
}

// LeaderTimer tells package host which timer must not count the time of long calls.
func (m *member) LeaderTimer() node.Timer { return electionTimer }

// observe reacts to what the protocol has done.
func (m *member) observe() {
	m.logCorruption()
	m.machine.follow(m.credentials.Level >= upgrade.Release03)
	if leader := m.Leader(); leader != m.leader {
		m.leader = leader
		m.leads.Store(leader == m.env.ID())
		m.known.Store(int64(leader))
		m.caughtUp = false
		m.subscribers = nil
		m.notifyLeader(watching{Queues: m.watches.All(), On: true})
		m.proposeID()
		m.proposeHistory()
		m.sendRequest()
	}
	m.recordID()
	m.observeHistory()
	m.sendNotifications()
	if m.paused && !m.snapshotIsLate() {
		m.next()
	}
	if due, ok := m.machine.Due(); ok && due != m.due && m.leader == m.env.ID() {
		m.due = due
		m.env.SetTimer(dueTimer, max(due-m.machine.Now(), time.Millisecond)) // It stays due until a command is applied.
	}
}

func ignore([]byte, error) {}

// largeResponseBytes is the length from which an answer is replaced by a short one. The replicated
// state keeps the newest answer to each session, even when its server has stopped.
const largeResponseBytes = 64 << 10

// advanceTime has the leader send a command without effect, unless others are coming. Without
// any, nothing in the queue would expire.
func (m *member) advanceTime() {
	if m.leader == m.env.ID() && m.outbox.addIfEmpty(local.TimePasses, ignore, m.callbacks) {
		m.next()
	}
}

func (m *member) propose() {
	m.request.Sequence++
	m.timeout = responseTimeout
	m.request.Command = m.batch.encode(m.machine.Limit(m.batch.Batch, m.config.shareCopies()))
	m.sendRequest()
}

// sendRequest sends the request to the leader. If there is none, the request waits for one.
func (m *member) sendRequest() {
	m.sentTo = 0
	if m.batch == nil || m.leader == 0 {
		return
	}
	m.sentTo = m.leader
	m.env.Send(m.leader, m.request)
	m.env.SetTimer(retryTimer, m.timeout+m.transferTime())
}

// transferTime returns how long a slow machine may need for the bytes of the request.
func (m *member) transferTime() time.Duration {
	return time.Duration(len(m.request.Command)>>20) * timePerMiB
}

func (m *member) handleReply(from node.ID, reply rsm.Reply) {
	switch {
	case m.batch == nil || reply.Client != m.request.Client || reply.Sequence != m.request.Sequence:
		return // another copy
	case reply.Status == rsm.NotLeader:
		if from == m.sentTo {
			m.sentTo = 0
			m.env.SetTimer(retryTimer, redirectDelay+m.transferTime()/8)
		}
		return
	case reply.Status == rsm.Refused:
		b := m.batch
		m.callbacks.Add(func() { b.fail(errors.New(string(reply.Result))) })
	default:
		responses, err := m.batch.Result(reply.Result)
		if err != nil {
			m.env.Exit(err) // the servers run different programs
			return
		}
		m.machine.current, m.caughtUp = true, from == m.env.ID() && m.leader == from
		detach(responses, len(reply.Result))
		if m.batch.complete(responses, m.callbacksFor(m.batch)) {
			m.outbox.putBack(m.batch)
		}
		if len(reply.Result) > largeResponseBytes {
			m.outbox.addIfEmpty(local.TimePasses, ignore, m.callbacks)
		}
	}
	m.outbox.finish()
	m.batch, m.request.Command = nil, nil
	m.env.StopTimer(retryTimer)
	m.next()
}

// callbacksFor keeps the answers to keep-alives apart. The callbacks of clients may wait for space in
// the outbox.
func (m *member) callbacksFor(b *batch) *local.Callbacks {
	if b.urgent {
		return &m.renewals
	}
	return m.callbacks
}

// detach copies the answers that are small parts of a long result. Otherwise, a slow client would keep
// all of the result in memory, while the budget counts only its part.
func detach(responses [][]byte, resultBytes int) {
	for i, response := range responses {
		if resultBytes > largeResponseBytes && len(response) < resultBytes/2 {
			responses[i] = slices.Clone(response)
		}
	}
}
