package broker

import (
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/simulation/fakedisk"
	"quorumlab/node"
)

// fakeCluster runs members in virtual time, so that a test controls the order of their messages,
// timers and syncs.
type fakeCluster struct {
	t        *testing.T
	config   Config // shared by all servers
	servers  map[node.ID]*fakeServer
	now      time.Duration
	inFlight []envelope
	drops    func(envelope) bool // reports whether the network loses a message
	// allowsExits specifies that a server's exit stops only that server, instead of failing the test.
	allowsExits bool
}

type envelope struct {
	from, to node.ID
	message  node.Message
}

// newFakeCluster starts servers 1 to n, and runs them until server 1 is the leader and every server
// has reported its log's length to its witnesses.
func newFakeCluster(t *testing.T, protocol string, n node.ID) *fakeCluster {
	c := &fakeCluster{
		t:       t,
		config:  Config{Protocol: protocol, Peers: make(map[node.ID]string), Log: slog.New(slog.DiscardHandler)},
		servers: make(map[node.ID]*fakeServer),
		drops:   func(envelope) bool { return false },
	}
	for id := node.ID(1); id <= n; id++ {
		c.config.Peers[id] = ""
	}
	all := slices.Sorted(maps.Keys(c.config.Peers))
	for _, id := range all {
		c.startEmpty(id)
	}
	c.deliver(all...)
	c.elect(1, all...)
	c.run(2*alarmInterval, all...)
	return c
}

// startEmpty starts a server with an empty directory, in place of any server with that ID.
func (c *fakeCluster) startEmpty(id node.ID) {
	c.servers[id] = &fakeServer{cluster: c, id: id, dir: c.t.TempDir(), random: rand.New(rand.NewPCG(uint64(c.now), uint64(id)))}
	c.servers[id].disk.numbers = make(map[string]uint64)
	c.start(id)
}

// crash restarts a server with only the synced data on its disk.
func (c *fakeCluster) crash(id node.ID) {
	s := c.servers[id]
	s.disk.Crash()
	for _, file := range identityFiles { // a member writes these to its directory, but reads them from its disk
		content, err := os.ReadFile(filepath.Join(s.dir, file))
		require.NoError(c.t, err)
		require.NoError(c.t, s.disk.Replace(file, content))
	}
	c.start(id)
}

func (c *fakeCluster) start(id node.ID) {
	s, config := c.servers[id], c.config
	config.ID, config.Dir = id, s.dir
	protocol, err := newProtocol(config)
	require.NoError(c.t, err)
	owner := &Server{removalSignal: make(removalSignal)}
	owner.outbox.init()
	s.timers = make(map[node.Timer]time.Duration)
	s.member = owner.newMember(config, s, protocol)
	s.stalled, s.exit = false, nil
	s.member.Start()
	s.sync()
}

// elect makes a server the leader with the votes of the given servers, which must include it.
func (c *fakeCluster) elect(leader node.ID, among ...node.ID) {
	c.now += maxLeaderTimeout // so that the voters no longer protect the previous leader
	c.servers[leader].expire(electionTimer)
	c.deliver(among...)
	_, leads := c.servers[leader].member.Leads()
	require.True(c.t, leads)
}

// deliver delivers the messages between the given servers until none is left. All other messages
// stay in flight.
func (c *fakeCluster) deliver(among ...node.ID) {
	isDue := func(e envelope) bool { return slices.Contains(among, e.from) && slices.Contains(among, e.to) }
	for {
		i := slices.IndexFunc(c.inFlight, isDue)
		if i < 0 {
			return
		}
		e := c.inFlight[i]
		c.inFlight = slices.Delete(c.inFlight, i, i+1)
		if !c.drops(e) && c.servers[e.to].exit == nil {
			c.servers[e.to].member.Receive(e.from, e.message)
			c.servers[e.to].sync()
		}
	}
}

// run runs the given servers for a while. The other servers are paused, and their messages are lost.
func (c *fakeCluster) run(d time.Duration, among ...node.ID) {
	const tick = 10 * time.Millisecond
	for end := c.now + d; c.now < end; c.now += tick {
		for _, id := range among {
			c.servers[id].expireDue()
			c.deliver(among...)
		}
		c.inFlight = nil
	}
}

// fakeServer is a member and its environment.
type fakeServer struct {
	cluster *fakeCluster
	member  *member
	id      node.ID
	dir     string // contains only the identity files
	disk    fakeHostDisk
	stalled bool  // the disk completes no syncs
	exit    error // the reason why the server exited, or nil
	random  *rand.Rand
	timers  map[node.Timer]time.Duration // when each pending timer expires
}

func (s *fakeServer) expire(t node.Timer) {
	require.Contains(s.cluster.t, s.timers, t, "the timer is not running")
	delete(s.timers, t)
	s.member.Timeout(t)
	s.sync()
}

func (s *fakeServer) expireDue() {
	for _, t := range slices.Sorted(maps.Keys(s.timers)) {
		if at, pending := s.timers[t]; pending && at <= s.Now() && s.exit == nil {
			s.expire(t)
		}
	}
}

func (s *fakeServer) sync() {
	for !s.stalled && s.disk.Syncs() > 0 {
		s.member.Synced(s.disk.EndSync(nil), nil)
	}
}

func (s *fakeServer) ID() node.ID                                { return s.id }
func (s *fakeServer) Now() time.Duration                         { return s.cluster.now }
func (s *fakeServer) Rand() *rand.Rand                           { return s.random }
func (s *fakeServer) SetTimer(t node.Timer, after time.Duration) { s.timers[t] = s.Now() + after }
func (s *fakeServer) StopTimer(t node.Timer)                     { delete(s.timers, t) }
func (s *fakeServer) Disk() node.Disk                            { return &s.disk }
func (s *fakeServer) Note(any)                                   {}
func (s *fakeServer) Greet(string)                               {}

func (s *fakeServer) Exit(reason error) {
	require.True(s.cluster.t, s.cluster.allowsExits, "server %d exited: %v", s.id, reason)
	if s.exit == nil {
		s.exit = reason
	}
}

func (s *fakeServer) Send(to node.ID, m node.Message) {
	if s.exit == nil {
		s.cluster.inFlight = append(s.cluster.inFlight, envelope{s.id, to, m})
	}
}

// fakeHostDisk implements hostDisk in memory.
type fakeHostDisk struct {
	fakedisk.Disk
	numbers map[string]uint64
}

func (d *fakeHostDisk) Number(name string) uint64    { return d.numbers[name] }
func (d *fakeHostDisk) Raise(name string, to uint64) { d.numbers[name] = max(d.numbers[name], to) }
func (d *fakeHostDisk) HasRoom(int64) bool           { return true }
func (d *fakeHostDisk) LacksRoom() bool              { return false }
func (d *fakeHostDisk) UseCheckedLists()             {}
func (d *fakeHostDisk) CheckedLists() bool           { return true }

func (d *fakeHostDisk) ReadAt(name string, b []byte, offset int64) (int, error) {
	content, err := d.Read(name)
	return copy(b, content[min(int(offset), len(content)):]), err
}
