package main

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	amqp091 "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"quorumlab/host"
	"quorumlab/internal/server/upgrade"
	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/rsm"
)

// commits maps each release that has the serve command to its commit.
// docs/development/releasing.md lists all releases.
var commits = map[string]string{
	"0.2": "9b1cee9", "0.3": "663d6ef6", "0.4": "2f7c5cee", "0.5": "a1cfdabe", "0.6": "cf902bc4", "0.7": "d15cd6f2",
	"0.8": "ce4dc858", "0.9": "8fe8ecc3", "0.10": "68df2415", "0.11": "d919b7a6", "0.12": "9dad5225",
	"0.13": "d30a6f5f", "0.14": "9257d815", "0.15": "ae89156d", "0.16": "de36f918", "0.17": "a74202341",
	"0.18": "dc0032e69",
}

// TestRollingUpgrade upgrades three servers one at a time. Each server falls so far behind that
// it needs a snapshot, and must then serve the messages as the leader.
func TestRollingUpgrade(t *testing.T) {
	testflags.OnlySlow(t)
	current := currentProgram(t)
	for _, release := range []struct {
		number string
		format int // of its data directories
	}{
		{"0.5", 3}, {"0.6", 3}, {"0.7", 3}, {"0.8", 3}, {"0.9", 3}, {"0.10", 3},
		{"0.11", 3}, {"0.12", 3}, {"0.13", 3}, {"0.14", 3}, {"0.15", 3}, {"0.16", 4}, {"0.17", 4},
	} {
		t.Run(release.number, func(t *testing.T) {
			testflags.OnlyExhaustive(t)
			testRollingUpgrade(t, buildRelease(t, release.number), release.format, current)
		})
	}
	t.Run("0.18", func(t *testing.T) { testRollingUpgrade(t, buildRelease(t, "0.18"), 4, current) })
}

func testRollingUpgrade(t *testing.T, old string, oldFormat int, current string) {
	for _, protocol := range []string{"raft", "paxos"} {
		t.Run(protocol, func(t *testing.T) {
			c := startUpgradedCluster(t, old, protocol)
			c.checkIdentity(oldFormat)
			c.lead(1)
			writeContentsOf04(t, c.running[1])
			c.replaceAll(old, oldFormat, current)
			if oldFormat < currentFormat {
				c.startByMistake(2, old, current)
			} else {
				c.replace(2, old) // a downgrade remains possible
			}
			require.Equal(t, c.kept, c.running[2].dial().bodies("kept"))
			c.lead(1)
			checkContentsOf04(t, c.running[1])
		})
	}
}

// TestUpgradeWithDowntime upgrades from the releases that cannot run in the same cluster as the
// current one. The operator first attempts a rolling upgrade, and then follows the error's advice.
func TestUpgradeWithDowntime(t *testing.T) {
	testflags.OnlyExhaustive(t)
	current := currentProgram(t)
	nothing := func(*testing.T, *serveProcess) {}
	for _, release := range []struct {
		number       string
		write, check func(*testing.T, *serveProcess)
	}{
		{"0.2", nothing, nothing},
		{"0.3", writeContentsOf03, checkContentsOf03},
		{"0.4", writeContentsOf04, checkContentsOf04},
	} {
		t.Run(release.number, func(t *testing.T) {
			old := buildRelease(t, release.number)
			for _, protocol := range []string{"raft", "paxos"} {
				t.Run(protocol, func(t *testing.T) {
					c := startUpgradedCluster(t, old, protocol)
					c.lead(1)
					release.write(t, c.running[1])
					c.attemptRollingUpgrade(old, current)
					c.restartAll(current)
					c.checkIdentity(currentFormat)
					c.startByMistake(2, old, current)
					require.Equal(t, c.kept, c.running[2].dial().bodies("kept"))
					release.check(t, c.running[2])
				})
				if release.number == "0.2" {
					t.Run(protocol+" with host names", func(t *testing.T) { testHostNames(t, old, current, protocol) })
				}
			}
		})
	}
}

// attemptRollingUpgrade upgrades server 1, which must reject its peers and leave them working. It
// then returns the server to the old release.
func (c *upgradedCluster) attemptRollingUpgrade(old, current string) {
	c.running[1].stop()
	c.start(1, current, c.relays)
	upgraded := c.running[1]
	delete(c.running, 1)
	upgraded.await("it runs release 0.4 or older; a rolling upgrade is not possible, so stop all servers")
	c.publish()
	upgraded.stop()
	c.start(1, old, c.relays)
	c.publish()
}

// restartAll stops all servers, and then starts them with the given program.
func (c *upgradedCluster) restartAll(program string) {
	for _, p := range c.running {
		p.stop()
	}
	for id := range c.addresses {
		c.start(id, program, c.relays)
	}
}

// replaceAll replaces the servers one at a time, in an order that makes each release install a
// snapshot from the other. It downgrades a server on the way, which must be possible until the last
// server is upgraded.
func (c *upgradedCluster) replaceAll(old string, oldFormat int, current string) {
	c.replace(1, current) // the snapshot comes from an old server
	c.replace(2, current)
	c.replace(1, old) // the snapshot comes from an upgraded server
	c.replace(3, current)
	c.checkIdentity(oldFormat) // every server has run the current release, but not at the same time
	c.replace(1, current)
	c.replace(1, current) // all servers are upgraded, and may use the new formats
	c.checkIdentity(currentFormat)
}

// currentFormat is the format of the data directories that this release writes.
const currentFormat = int(upgrade.Current)

// checkIdentity waits until all running servers have the given format and the same cluster ID.
func (c *upgradedCluster) checkIdentity(format int) {
	require.Eventually(c.t, func() bool {
		var found []dataManifest
		for id := range c.running {
			var manifest dataManifest
			text, _ := os.ReadFile(filepath.Join(c.dir, fmt.Sprint(id), dataFile))
			_ = json.Unmarshal(text, &manifest) // on error, manifest stays empty and the check is retried
			found = append(found, manifest)
		}
		return found[0].Format == format && found[0].ID != "" && len(slices.Compact(found)) == 1
	}, serveTimeout, 10*time.Millisecond)
}

// startByMistake checks that the old release is rejected after the upgrade, both with the
// server's data directory and with an empty one.
func (c *upgradedCluster) startByMistake(id int, old, current string) {
	c.running[id].await("the upgrade is complete")
	c.running[id].stop()
	c.start(id, old, c.relays)
	c.running[id].await(fmt.Sprint("format ", currentFormat))
	<-c.running[id].ended

	dir := filepath.Join(c.dir, fmt.Sprint(id))
	require.NoError(c.t, os.Rename(dir, dir+"-right"))
	c.start(id, old, c.relays)
	require.Eventually(c.t, func() bool { // the old server may contact only the leader, so check every log
		return strings.Contains(c.running[1].output()+c.running[2].output()+c.running[3].output(), "it runs an older release")
	}, serveTimeout, 10*time.Millisecond)
	_ = c.running[id].input.Close() // fails if the server has already exited
	<-c.running[id].ended
	delete(c.running, id)
	c.publish()

	require.NoError(c.t, os.RemoveAll(dir))
	require.NoError(c.t, os.Rename(dir+"-right", dir))
	c.start(id, current, c.relays)
	c.lead(id)
}

// testHostNames upgrades a cluster whose servers each stored a different cluster name. A server
// that rejoins must accept a snapshot from the others, and open it again after a restart.
func testHostNames(t *testing.T, old, current, protocol string) {
	c := &upgradedCluster{t: t, dir: t.TempDir(), protocol: protocol, running: make(map[int]*serveProcess), addresses: freeAddresses(t, 3)}
	for id, address := range c.addresses {
		c.addresses[id] = strings.Replace(address, "127.0.0.1", "localhost", 1)
	}
	for id := range c.addresses {
		c.start(id, old, c.addresses)
	}
	client := c.running[1].dial()
	client.declare("kept", nil)
	client.declare("filler", amqp091.Table{"x-max-length": 1})
	c.publish()
	c.relays = c.addresses
	c.restartAll(current)
	c.checkIdentity(currentFormat)
	c.running[3].stop()
	delete(c.running, 3)
	c.publish()
	c.fill(1)
	c.start(3, current, c.addresses)
	c.lead(3)
	c.running[3].stop()
	c.start(3, current, c.addresses)
	c.lead(3)
	require.Equal(t, c.kept, c.running[3].dial().bodies("kept"))
}

// fill publishes enough data through a server that any server that is down will need a snapshot.
func (c *upgradedCluster) fill(id int) {
	client, filler := c.running[id].dial(), strings.Repeat(".", 100_000)
	for range 150 {
		client.publish("", "filler", filler, nil)
	}
}

func programOfRelease(release string) string { return "quorumlab-" + release + ".exe" }

// buildRelease builds the command from an earlier release. It requires the full Git history.
func buildRelease(t *testing.T, release string) (program string) {
	program = filepath.Join(t.TempDir(), programOfRelease(release))
	runIn(t, sourceOfRelease(t, release), "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", program, "./cmd/quorumlab")
	return program
}

// sourceOfRelease returns a directory in the user's cache that contains a release's source. The
// path must be stable, or Go would recompile the source each time. Using -trimpath would avoid
// that, but would recompile the standard library and all other modules.
func sourceOfRelease(t *testing.T, release string) (dir string) {
	cache, err := os.UserCacheDir()
	require.NoError(t, err)
	releases := filepath.Join(cache, "quorumlab", "releases")
	dir = filepath.Join(releases, commits[release])
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	archive := filepath.Join(t.TempDir(), "source.tar.gz")
	runIn(t, "../..", "git", "archive", "--output", archive, commits[release])
	require.NoError(t, os.MkdirAll(releases, 0o755))
	partial, err := os.MkdirTemp(releases, "partial")
	require.NoError(t, err)
	defer os.RemoveAll(partial)
	require.NoError(t, os.CopyFS(partial, os.DirFS(unpack(t, archive))))
	if err := os.Rename(partial, dir); err != nil {
		require.DirExists(t, dir, "%v", err) // another test may have created it first
	}
	return dir
}

func runIn(t *testing.T, dir string, command ...string) {
	testflags.NeverCache()
	c := exec.Command(command[0], command[1:]...)
	c.Dir = dir
	out, err := c.CombinedOutput()
	require.NoError(t, err, "%s: %s\nThis test needs git and a full clone.", c, out)
}

// upgradedCluster is a cluster of three processes, which communicate through relays that count
// snapshot chunks.
type upgradedCluster struct {
	t                 *testing.T
	dir, protocol     string
	addresses, relays map[int]string
	snapshotParts     [4]atomic.Int64 // number of snapshot chunks, indexed by receiving server
	bytesPerSecond    [4]atomic.Int64 // bandwidth of each connection to a server; zero if it is unlimited
	running           map[int]*serveProcess
	published         int
	recent, kept      []string // the expected contents of the "recent" and "kept" queues
}

func startUpgradedCluster(t *testing.T, program, protocol string) *upgradedCluster {
	c := &upgradedCluster{t: t, dir: t.TempDir(), protocol: protocol, running: make(map[int]*serveProcess), relays: make(map[int]string)}
	var listeners []net.Listener
	for range 3 {
		l, err := host.Listen("")
		require.NoError(t, err)
		t.Cleanup(func() { _ = l.Close() })
		listeners = append(listeners, l)
	}
	c.addresses = freeAddresses(t, 3)
	for id := range c.addresses { // a new cluster derives its name from --peers, so all servers must first use the same list
		c.start(id, program, c.addresses)
	}
	client := c.running[1].dial()
	client.declare("recent", nil)
	client.declare("kept", nil)
	client.declare("filler", amqp091.Table{"x-max-length": 1})
	c.publish()
	for id, p := range c.running {
		p.stop()
		c.relays[id] = listeners[id-1].Addr().String()
		go c.relay(listeners[id-1], id)
	}
	for id := range c.addresses {
		c.start(id, program, c.relays)
	}
	return c
}

func (c *upgradedCluster) start(id int, program string, others map[int]string, flags ...string) {
	peers := maps.Clone(others)
	peers[id] = c.addresses[id]
	flags = append(flags, "--protocol", c.protocol, "--dir", filepath.Join(c.dir, fmt.Sprint(id)), "--id", fmt.Sprint(id), "--peers", peersFlag(peers))
	c.running[id] = startServe(c.t, program, flags...)
}

// publish sends messages through each running server.
func (c *upgradedCluster) publish() {
	for _, p := range c.running {
		client := p.dial()
		for range 5 {
			c.published++
			body := fmt.Sprint("message ", c.published)
			client.publish("", "recent", body, nil)
			client.publish("", "kept", body, nil)
			c.recent, c.kept = append(c.recent, body), append(c.kept, body)
		}
	}
}

// replace stops a server, lets it fall behind, and restarts it with the given program.
func (c *upgradedCluster) replace(id int, program string) {
	c.t.Logf("restarting server %d as %s", id, filepath.Base(program))
	c.publish()
	c.running[id].stop()
	delete(c.running, id)
	c.publish()
	c.fill(id%3 + 1)
	before := c.snapshotParts[id].Load()
	c.start(id, program, c.relays)
	c.publish()
	require.Eventually(c.t, func() bool { return c.snapshotParts[id].Load() > before }, serveTimeout, 10*time.Millisecond, "no snapshot was sent")

	c.lead(id) // the leader serves reads from its own replica of the queue
	require.Equal(c.t, c.recent, c.running[id].dial().bodies("recent"))
	c.recent = nil
}

// relay forwards connections to a server until the listener is closed.
func (c *upgradedCluster) relay(l net.Listener, id int) {
	snapshotTypes := []uint32{0x3597c873, 0xb643c602} // see host/message.go
	for {
		from, err := l.Accept()
		if err != nil {
			return
		}
		to, err := net.Dial("tcp", c.addresses[id])
		if err != nil {
			_ = from.Close()
			continue
		}
		go func() {
			_, _ = io.Copy(from, to)
			_ = from.Close()
		}()
		go func() {
			defer to.Close()
			var header struct{ Magic, Checksum, Length, From, To, Type uint32 } // see host/frame.go
			for frames := io.TeeReader(from, slowWriter{to, &c.bytesPerSecond[id]}); binary.Read(frames, binary.LittleEndian, &header) == nil; {
				if _, err := io.CopyN(io.Discard, frames, int64(header.Length)); err == nil && slices.Contains(snapshotTypes, header.Type) {
					c.snapshotParts[header.To].Add(1)
				}
			}
		}()
	}
}

// lead makes a server the leader.
func (c *upgradedCluster) lead(id int) {
	peers := make(map[node.ID]string)
	for id := range c.running {
		peers[node.ID(id)] = c.addresses[id]
	}
	client, err := host.Start(host.Config{ID: 5000, Peers: peers, Handler: func(env node.Env) node.Handler {
		return &leaderChooser{env: env, servers: slices.Collect(maps.Keys(peers)), leader: node.ID(id)}
	}})
	require.NoError(c.t, err)
	defer client.Stop()
	select {
	case <-client.Done():
	case <-time.After(serveTimeout):
		require.FailNow(c.t, "no transfer", "server %d did not become the leader", id)
	}
}

// leaderChooser requests a leadership transfer, and exits when the new leader acknowledges it.
type leaderChooser struct {
	env     node.Env
	servers []node.ID
	leader  node.ID
}

func (l *leaderChooser) Start() { l.env.SetTimer(0, 100*time.Millisecond) }

func (l *leaderChooser) Timeout(node.Timer) {
	for _, id := range l.servers {
		l.env.Send(id, rsm.TransferLeadership{To: l.leader})
	}
	l.Start()
}

func (l *leaderChooser) Receive(from node.ID, m node.Message) {
	if reply, ok := m.(rsm.AdminReply); ok && from == l.leader && reply.Status == rsm.OK {
		l.env.Exit(nil)
	}
}

func (l *leaderChooser) Synced(node.Sync, error) {}
