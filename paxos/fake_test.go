package paxos

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/simulation/fakedisk"
	"quorumlab/node"
	"quorumlab/rsm"
)

// fixture is a single server and its fake environment. The test delivers each message to the server
// and checks what it sends.
type fixture struct {
	t      testing.TB
	id     node.ID
	config Config
	server *Server

	disk    fakedisk.Disk
	random  *rand.Rand
	sent    []string // recipient and text of each message, oldest first
	timers  map[node.Timer]time.Duration
	notes   []string
	exited  error
	clock   time.Duration
	counter *rsm.Counter

	outbox []envelope // messages that a group has not delivered yet
	watch  func()     // called after the server handles each event
}

type envelope struct {
	to      node.ID
	message node.Message
}

// boot starts server id of a cluster with servers 1 to n, on an empty disk. Pre-votes, which
// prevote_test.go covers, are disabled.
func boot(t testing.TB, id node.ID, n int) *fixture {
	servers := make([]node.ID, n)
	for i := range servers {
		servers[i] = node.ID(i + 1)
	}
	config := DefaultConfig(servers)
	config.AskFirst = false
	l := newFixture(t, id, config)
	l.start()
	l.sync()
	return l
}

func newFixture(t testing.TB, id node.ID, config Config) *fixture {
	return &fixture{t: t, id: id, config: config, random: rand.New(rand.NewPCG(1, uint64(id))), watch: func() {}}
}

func (l *fixture) start() {
	l.timers = make(map[node.Timer]time.Duration)
	l.counter = rsm.NewCounter()
	l.server = New(l, l.config, l.counter)
	l.server.Start()
	l.watch()
}

// kill stops the server process without crashing the machine, so unsynced data survives.
func (l *fixture) kill() {
	l.server, l.sent = nil, nil
	l.disk.Kill()
}

// restart crashes the machine, which loses all unsynced data, and boots it.
func (l *fixture) restart() {
	l.kill()
	l.disk.Crash()
	l.start()
	l.sync()
}

// receive delivers a message and completes the syncs.
func (l *fixture) receive(from node.ID, m node.Message) {
	l.server.Receive(from, m)
	l.watch()
	l.sync()
}

// expire advances the clock to a pending timer, fires the timer and completes the syncs.
func (l *fixture) expire(t node.Timer) {
	require.Contains(l.t, l.timers, t, "timer %d is not set", t)
	l.clock += l.timers[t]
	delete(l.timers, t)
	l.server.Timeout(t)
	l.watch()
	l.sync()
}

// sync completes all pending syncs, and any new syncs that they trigger.
func (l *fixture) sync() {
	for l.disk.Syncs() > 0 && l.exited == nil {
		l.endSync(nil)
	}
}

// endSync completes one sync with the given error.
func (l *fixture) endSync(err error) {
	l.server.Synced(l.disk.EndSync(err), err)
	l.watch()
}

// expect checks that the server has sent exactly these messages since the last call.
func (l *fixture) expect(messages ...string) {
	l.t.Helper()
	sent := l.sent
	l.sent = nil
	if len(messages) == 0 {
		require.Empty(l.t, sent)
		return
	}
	require.Equal(l.t, messages, sent)
}

// lead makes the server the leader with a promise from one other server, which reports the given
// accepted values. It discards the messages that the server sends.
func (l *fixture) lead(from node.ID, accepted ...Proposal) {
	l.expire(LeaderTimer)
	l.receive(from, Promise{Ballot: l.server.ballot, Accepted: accepted})
	_, leads := l.server.Leads()
	require.True(l.t, leads)
	l.sent = nil
}

func (l *fixture) ID() node.ID                                { return l.id }
func (l *fixture) Now() time.Duration                         { return l.clock }
func (l *fixture) Rand() *rand.Rand                           { return l.random }
func (l *fixture) SetTimer(t node.Timer, after time.Duration) { l.timers[t] = after }
func (l *fixture) StopTimer(t node.Timer)                     { delete(l.timers, t) }
func (l *fixture) Disk() node.Disk                            { return &l.disk }
func (l *fixture) Note(note any)                              { l.notes = append(l.notes, fmt.Sprint(note)) }
func (l *fixture) Exit(reason error)                          { l.exited = reason }
func (l *fixture) Send(to node.ID, m node.Message) {
	l.outbox = append(l.outbox, envelope{to, m})
	if _, answersHeartbeat := m.(HeartbeatReply); answersHeartbeat {
		return // omit heartbeat replies, which would clutter every expectation
	}
	if l.exited == nil {
		l.sent = append(l.sent, fmt.Sprintf("%d %v", to, m))
	}
}

// request returns a client's first request, which adds the client's ID to the counter.
func request(client rsm.ClientID) rsm.Request {
	return rsm.Request{Client: client, Sequence: 1, Command: rsm.Add(int64(client))}
}

// requests returns the first request of each client.
func requests(clients ...rsm.ClientID) []rsm.Request {
	all := make([]rsm.Request, len(clients))
	for i, client := range clients {
		if client != 0 { // zero stands for a no-op
			all[i] = request(client)
		}
	}
	return all
}

// noOps returns n no-ops.
func noOps(n int) []rsm.Request { return make([]rsm.Request, n) }
