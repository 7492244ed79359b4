package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/host"
	"quorumlab/internal/server"
	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
)

// untilReady is an io.Writer that stops the queue as soon as it reports that it is ready.
type untilReady struct {
	strings.Builder
	stop context.CancelFunc
}

func (u *untilReady) Write(text []byte) (int, error) {
	if strings.Contains(string(text), "Ctrl-C") {
		u.stop()
	}
	return u.Builder.Write(text)
}

const dataFile = "quorumlab.json"

// newServeOptions returns options for a new data directory, with the same address for every
// listener.
func newServeOptions(t *testing.T, address string) *serveOptions {
	o := &serveOptions{addresses: make(map[string]*string)}
	o.Dir, o.Protocol = filepath.Join(t.TempDir(), "data"), "raft"
	for _, d := range listenerFlags {
		o.addresses[d.Flag] = new(address)
	}
	return o
}

func TestServe(t *testing.T) {
	testflags.OnlySlow(t)
	o := newServeOptions(t, ":0")
	for start := range 3 { // later starts reuse the same data directory
		if start == 2 {
			require.NoError(t, os.RemoveAll(filepath.Join(o.Dir, "1"))) // the other servers restore the lost data
		}
		ctx, stop := context.WithCancel(t.Context())
		out := &untilReady{stop: stop}
		require.NoError(t, o.run(ctx, out))
		assert.Contains(t, out.String(), "The queue is ready: 3 servers")
		for _, d := range listenerFlags {
			assert.Contains(t, out.String(), d.Name+" clients connect to ")
		}
	}
	assert.FileExists(t, filepath.Join(o.Dir, "1", "raft-vote-1"))
}

// When one process runs all three servers, there is no other process to copy files from. The
// repair instructions in its error messages must still work.
func TestSingleProcessRepairInstructionsWork(t *testing.T) {
	testflags.OnlySlow(t)
	start := func(o *serveOptions) error {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		return o.run(ctx, &untilReady{stop: stop})
	}
	o, other := newServeOptions(t, "none"), newServeOptions(t, "none")
	require.NoError(t, start(o))
	require.NoError(t, start(other))
	foreign, err := os.ReadFile(filepath.Join(other.Dir, dataFile))
	require.NoError(t, err)
	path := filepath.Join(o.Dir, dataFile)
	for _, wrong := range [][]byte{[]byte("{"), foreign} {
		require.NoError(t, os.WriteFile(path, wrong, 0o600))
		require.ErrorContains(t, start(o), "rebuilt at the next start")
		require.NoError(t, os.Remove(path))
		require.NoError(t, start(o))
	}

	require.NoError(t, os.RemoveAll(filepath.Join(o.Dir, "1")))
	require.NoError(t, os.RemoveAll(filepath.Join(o.Dir, "2")))
	require.ErrorContains(t, start(o), "copy "+filepath.Join(o.Dir, "3"))
	hidden, err := filepath.Glob(filepath.Join(o.Dir, "3", ".*"))
	require.NoError(t, err)
	for _, file := range hidden {
		require.NoError(t, os.Remove(file))
	}
	for _, lost := range []string{"1", "2"} {
		require.NoError(t, os.CopyFS(filepath.Join(o.Dir, lost), os.DirFS(filepath.Join(o.Dir, "3"))))
	}
	require.NoError(t, start(o))
}

// Servers without clients must also record their downtime. Otherwise, if such a server became
// the leader after a restart, the downtime would not count towards message expiry.
func TestServeMeasuresDowntimeOnEveryServer(t *testing.T) {
	testflags.OnlySlow(t)
	o := newServeOptions(t, "none")
	s, err := server.Start(t.Context(), o.Config)
	require.NoError(t, err)
	defer s.Stop()
	require.Eventually(t, func() bool {
		s.Queue().Do(mq.DescribeProducer{}, func([]byte, error) {})
		clocks, _ := filepath.Glob(filepath.Join(o.Dir, "*", "clock"))
		return len(clocks) == s.Size()
	}, time.Minute, 20*time.Millisecond)
}

func TestServeRejectsBadFlagsAndDataDirectories(t *testing.T) {
	taken, err := host.Listen("")
	require.NoError(t, err)
	defer taken.Close()
	folder := func(description string) string {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, dataFile), []byte(description), 0o600))
		return dir
	}
	// withVote adds server 1's vote file, and renames the directory so that its name looks like a
	// glob pattern.
	withVote := func(dir string) string {
		require.NoError(t, os.Mkdir(filepath.Join(dir, "1"), 0o700))
		for _, name := range []string{"raft-vote-1", "raft-cluster-1"} {
			require.NoError(t, os.WriteFile(filepath.Join(dir, "1", name), nil, 0o600))
		}
		renamed := filepath.Join(t.TempDir(), "data[1]")
		require.NoError(t, os.Rename(dir, renamed))
		return renamed
	}
	var closed []string // flags that disable every client listener
	for _, d := range listenerFlags {
		closed = append(closed, "--"+d.Flag, "none")
	}
	unused := filepath.Join(t.TempDir(), "data")
	for _, c := range []struct {
		dir, arguments string
		want           string
	}{
		{unused, "--protocol zab", "want raft or paxos"},
		{unused, "--id 1", "add --peers"},
		{unused, "--kafka-advertise PLAINTEXT://host:9092", "want the HOST:PORT that clients connect to"},
		{unused, "--kafka-advertise 0.0.0.0:9092", "want the HOST:PORT that clients connect to"},
		{unused, "--join", "add --id with a higher ID than the cluster has ever used"},
		{unused, "--join --id 4 --peers 4=:7001", "add the addresses of the other servers"},
		{unused, "--peers 1=:7001", "--id: want one of the server IDs in --peers: 1"},
		{unused, "--id 1 --peers 1", "such as 1=127.0.0.1:7001"},
		{unused, "--id 1 --peers 1=:0", "such as 1=127.0.0.1:7001"},
		{unused, "--id 1 --peers 1=:7001,1=:7002", "server 1 is listed twice"},
		{unused, "--id 1 --peers 1=192.0.2.1:7001", "add --users FILE and --tls DIR"},
		{unused, "--id 1 --peers 1=" + taken.Addr().String(), "--peers: the port is in use"},
		{folder(`{"format":5,"cluster":"c","servers":"new"}`), "", "install a newer release"},
		{folder(`{"format":2,"cluster":"c","protocol":"raft","servers":[1,2,3],"checksum":"00000000"}`), "", "is corrupt"},
		{folder(`{"format":1,`), "", "is corrupt"},
		{folder(`{"format":1,"cluster":"c","protocol":"paxos","servers":[1,2,3]}`), "", "add --protocol paxos"},
		{folder(`{"format":1,"cluster":"c","protocol":"raft","servers":[1,2]}`), "", "[1 2], not [1 2 3]"},
		{folder(`{"format":1,"cluster":"c","protocol":"raft","servers":[1,2,3],"started":true}`), "", "is missing, including the stored votes"},
		{folder(`{"format":1,"cluster":"1=127.0.0.1:1,2=127.0.0.1:2","protocol":"raft","servers":[1,2]}`), "--id 1 --peers " + peersFlag(freeAddresses(t, 2)), "keep using those addresses"},
		{withVote(folder(`{"format":1,"cluster":"c","protocol":"raft","servers":[1,2,3]}`)), "", "is missing, including the servers' votes"},
		{folder(`{"format":1,"cluster":"1=127.0.0.1:1,2=127.0.0.1:2,3=127.0.0.1:3","protocol":"raft","servers":[1,2,3]}`), "", "add that server's --id"},
		{withVote(folder(`{"format":1,"cluster":"c","protocol":"raft","servers":[1,2]}`)), "--id 2 --peers " + peersFlag(freeAddresses(t, 2)), "the data of server 1, not server 2"},
		{withVote(t.TempDir()), "", "but no quorumlab.json"},
		{filepath.Dir(folder("")), "", "contains unrelated files"},
	} {
		arguments := append([]string{"serve", "--dir", c.dir}, closed...)
		code, _, complaint := call(append(arguments, strings.Fields(c.arguments)...)...)
		assert.Equal(t, exitUsage, code, c)
		assert.Contains(t, complaint, c.want)
	}
	for arguments, want := range map[string]string{
		"--drill 1s":         "want at least 5s",
		"--drill 5s --dir x": "--dir: cannot be combined with --drill",
	} {
		code, _, complaint := call(append([]string{"serve"}, strings.Fields(arguments)...)...)
		assert.Equal(t, exitUsage, code)
		assert.Contains(t, complaint, want)
	}
	_, err = os.Stat(unused)
	assert.ErrorIs(t, err, os.ErrNotExist, "a failed start must not create the data directory")
}

// If a server stops before it has joined the cluster or responded to a request, serve must report
// the cause and must not announce that it is ready.
func TestServeReportsEarlyStop(t *testing.T) {
	o := newServeOptions(t, "none")
	o.ID, o.Peers = 1, strings.Split(peersFlag(freeAddresses(t, 2)), ",")
	s, err := server.Start(t.Context(), o.Config)
	require.NoError(t, err)
	require.NoError(t, s.Stop())

	joining := `{"format":1,"cluster":"another","protocol":"raft","servers":[2],"joining":true,"started":true}`
	require.NoError(t, os.WriteFile(filepath.Join(o.Dir, dataFile), []byte(joining), 0o600))
	var out strings.Builder
	require.ErrorContains(t, o.run(t.Context(), &out), "another")
	assert.NotContains(t, out.String(), "ready")
}

// TestDrill runs serve --drill, which kills real server processes.
func TestDrill(t *testing.T) {
	testflags.OnlySlow(t) // takes several seconds for each protocol
	serveDrillSeed = 1
	for _, protocol := range []string{"raft", "paxos"} {
		code, out, complaint := call("serve", "--drill", "6s", "--protocol", protocol)
		assert.Equal(t, exitOK, code, "%s%s", out, complaint)
		assert.Contains(t, out, "killed")
	}
}

// All servers derive the same cluster name from host names in --peers, and a server that has lost
// its data cannot rejoin under its old ID.
func TestClusterNameIsSharedAndOldIDCannotRejoin(t *testing.T) {
	testflags.OnlySlow(t)
	peers := strings.ReplaceAll(peersFlag(freeAddresses(t, 3)), "127.0.0.1", "localhost")
	var descriptions []string
	for _, id := range []string{"1", "2"} {
		dir := t.TempDir()
		defer func(p *serveProcess) { p.stop() }(startServe(t, currentProgram(t), "--dir", dir, "--id", id, "--peers", peers))
		require.Eventually(t, func() bool {
			text, _ := os.ReadFile(filepath.Join(dir, dataFile))
			if strings.Contains(string(text), "started") {
				descriptions = append(descriptions, string(text))
				return true
			}
			return false
		}, serveTimeout, 10*time.Millisecond)
	}
	var first, second struct{ Cluster string }
	require.NoError(t, json.Unmarshal([]byte(descriptions[0]), &first))
	require.NoError(t, json.Unmarshal([]byte(descriptions[1]), &second))
	assert.Equal(t, first, second)
	startServe(t, currentProgram(t), "--join", "--dir", t.TempDir(), "--id", "3", "--peers", peers).await("such as --id 4")
}
