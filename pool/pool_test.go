package pool

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/testing/testport"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

// The test binary also acts as the command, for workers and their child processes.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		Main(faultyProtocols...)
		return
	}
	os.Exit(m.Run())
}

var faultyProtocols = []lab.Protocol{
	faulty("exits", 100, func() { os.Exit(0) }),
	faulty("panics", 100, func() { panic("rare") }),
	faulty("verbose", 1, func() { panic(strings.Repeat("state ", 10_000)) }),
}

// faulty returns a variant of Raft in which a starting server calls the fail function with probability 1/oneIn.
func faulty(name string, oneIn int, fail func()) lab.Protocol {
	p := lab.Raft
	p.Name = name
	p.Server = func(servers []node.ID, m func() rsm.StateMachine, s lab.Settings) node.Factory {
		start := lab.Raft.Server(servers, m, s)
		return func(env node.Env) node.Handler {
			if env.Rand().IntN(oneIn) == 0 {
				fail()
			}
			return start(env)
		}
	}
	return p
}

func newCoordinator(t *testing.T, j job) *coordinator {
	return &coordinator{
		job: j, protocols: faultyProtocols, results: filepath.Join(t.TempDir(), "sweep.jsonl"),
		listen: "127.0.0.1:0", page: "127.0.0.1:0", leaseDuration: time.Second, out: io.Discard,
	}
}

func duels(first uint64, seeds int) job { return job{Scenario: "duels", First: first, Seeds: seeds} }

// runToEnd runs a coordinator with one local worker until the sweep finishes.
func runToEnd(t *testing.T, c *coordinator) (output string, err error) {
	var out strings.Builder
	c.out, c.workers = &out, 1
	err = c.run(t.Context())
	return out.String(), err
}

// begin starts a coordinator, and returns the URL for workers.
func begin(ctx context.Context, t *testing.T, c *coordinator) (url string, ended chan error) {
	out, in := io.Pipe()
	c.out, ended = in, make(chan error, 1)
	go func() {
		ended <- c.run(ctx)
		in.Close()
	}()
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if _, url, ok := strings.Cut(lines.Text(), "quorumlab-pool work "); ok {
			go io.Copy(io.Discard, out)
			return url, ended
		}
	}
	t.Fatal(<-ended)
	return "", nil
}

func startWorker(t *testing.T, url string) *exec.Cmd {
	worker := exec.Command(os.Args[0], "work", url)
	worker.Env = append(os.Environ(), "TMPDIR="+leftovers(t))
	require.NoError(t, worker.Start())
	t.Cleanup(func() { _ = worker.Process.Kill() })
	return worker
}

// leftovers returns a directory that a killed worker's children may still write to after the test.
func leftovers(t *testing.T) string {
	dir, err := os.MkdirTemp("", "quorumlab-")
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func (c *coordinator) seedsDone() int {
	c.lock.Lock()
	defer c.lock.Unlock()
	return c.merged().Seeds
}

// requireEachOnce checks that the results file contains each seed exactly once.
func requireEachOnce(t *testing.T, path string, seeds int) *lab.Merged {
	merged, err := lab.MergeResults(path)
	require.NoError(t, err)
	require.Len(t, merged, 1)
	require.Equal(t, seeds, merged[0].Seeds)
	require.Zero(t, merged[0].Repeated)
	return merged[0]
}

// Killing workers must neither lose nor duplicate any result.
func TestKilledWorkers(t *testing.T) {
	kills := testflags.Amount(1, 8)
	seeds := 3 * rangeSize * kills
	c := newCoordinator(t, duels(1, seeds))
	url, ended := begin(t.Context(), t, c)
	for kill := range kills {
		before := c.seedsDone()
		worker := startWorker(t, url)
		require.Eventually(t, func() bool { return c.seedsDone() > before }, time.Minute, time.Millisecond, "worker %d", kill)
		require.NoError(t, worker.Process.Kill())
		_ = worker.Wait() // returns an error, because the worker was killed
	}
	last := startWorker(t, url)
	require.NoError(t, <-ended)
	require.NoError(t, last.Wait(), "the worker must exit when the sweep finishes")

	s, p, err := c.job.setting(nil)
	require.NoError(t, err)
	want := lab.RunSeeds(t.Context(), s, p, 1, seeds, nil).Operations
	assert.Equal(t, want, requireEachOnce(t, c.results, seeds).Operations, "the results must match a single-process sweep")
}

// Results for other seeds in the file affect neither the totals nor the verdict.
func TestUnrelatedSeedsInResultsAreIgnored(t *testing.T) {
	c := newCoordinator(t, duels(1, 10))
	_, err := runToEnd(t, c)
	require.NoError(t, err)
	text, err := os.ReadFile(c.results)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(c.results, append(text, "\n"+`{"seed":500,"verdict":"violation"}`...), 0o644))
	for first, inFile := range []int{12, 12, 13} {
		again := newCoordinator(t, duels(uint64(first), 10))
		again.results = c.results
		out, err := runToEnd(t, again)
		require.NoError(t, err)
		assert.Contains(t, out, "\n10 seeds, 0 failed")
		requireEachOnce(t, c.results, inFile)
	}
}

func TestResultsMayExceedMessageSizeLimit(t *testing.T) {
	out, err := runToEnd(t, newCoordinator(t, job{Scenario: "steady", Protocol: "verbose", First: 1, Seeds: 20}))
	assert.ErrorIs(t, err, errFailed)
	assert.Contains(t, out, "20 seeds, 20 failed")
}

// If a handler exits the process, the sweep reports exactly the seeds that would fail if the handler panicked instead.
func TestSeedsThatExitTheProcessAreReported(t *testing.T) {
	c := newCoordinator(t, job{Scenario: "steady", Protocol: "exits", First: 1, Seeds: 30})
	out, err := runToEnd(t, c)
	require.ErrorIs(t, err, errFailed)
	s, err := lab.ByName("steady")
	require.NoError(t, err)
	want := lab.RunSeeds(t.Context(), s, faultyProtocols[1], 1, 30, nil).FailedSeeds
	require.NotEmpty(t, want)
	assert.Equal(t, want, requireEachOnce(t, c.results, 30).FailedSeeds)
	again, err := runToEnd(t, c)
	require.ErrorIs(t, err, errFailed)
	for _, seed := range want {
		line := fmt.Sprintf("seed %d: the process ended: exit status 0\n", seed)
		assert.Contains(t, out, line)
		assert.Contains(t, again, line)
	}
}

// A range of seeds is leased again until its results arrive, no matter how many workers abandon it.
func TestLeases(t *testing.T) {
	done, now := false, time.Now()
	l := leases{duration: time.Second, ranges: 1, done: func(int) bool { return done }, open: make(map[int]*lease)}
	for range 10 {
		_, ok := l.take(now)
		require.True(t, ok)
		l.renew(0, now.Add(time.Second))
		_, ok = l.take(now.Add(2 * time.Second))
		require.False(t, ok, "a renewed lease must not be reassigned")
		now = now.Add(3 * time.Second)
	}
	assert.Nil(t, l.assemble(piece{Upload: "a", Data: []byte("a")}, now))
	assert.Nil(t, l.assemble(piece{Upload: "a", Data: []byte("a")}, now), "a duplicate piece must be ignored")
	assert.Nil(t, l.assemble(piece{Upload: "b", Offset: 1, Data: []byte("b"), Last: true}, now), "the first piece is missing")
	assert.Equal(t, "aA", string(l.assemble(piece{Upload: "a", Offset: 1, Data: []byte("A"), Last: true}, now)))
	done = true
	_, ok := l.take(now.Add(time.Hour))
	assert.False(t, ok)
}

// startNATS starts a typical user's NATS server, without JetStream and with a small message size limit.
func startNATS(t *testing.T, port int) *server.Server {
	s, err := server.NewServer(&server.Options{Host: "127.0.0.1", Port: port, MaxPayload: 1024, NoSigs: true, NoLog: true})
	require.NoError(t, err)
	s.Start()
	t.Cleanup(s.Shutdown)
	require.True(t, s.ReadyForConnections(time.Minute))
	return s
}

// A sweep on a user's NATS server leaves no state behind, and survives a restart of that server.
func TestExternalNATSServer(t *testing.T) {
	const seeds = 5 * rangeSize
	// Another connection could take an ephemeral port while the server is down.
	port := int(netip.MustParseAddrPort(testport.Address(t)).Port())
	nats := startNATS(t, port)
	start := func(ctx context.Context) (*coordinator, chan error) {
		c := newCoordinator(t, duels(1, seeds))
		c.nats, c.workers = nats.ClientURL(), 1
		_, ended := begin(ctx, t, c)
		require.Eventually(t, func() bool { return c.seedsDone() > 0 }, time.Minute, time.Millisecond)
		return c, ended
	}
	ctx, interrupt := context.WithCancel(t.Context())
	_, ended := start(ctx)
	interrupt()
	require.ErrorIs(t, <-ended, errStopped)

	c, ended := start(t.Context())
	nats.Shutdown()
	nats.WaitForShutdown()
	startNATS(t, port)
	require.NoError(t, <-ended)
	requireEachOnce(t, c.results, seeds)
}

func TestExternalNATSServerBusyOrDown(t *testing.T) {
	defer func(old time.Duration) { outageLimit = old }(outageLimit)
	outageLimit = 60 * time.Millisecond
	nats := startNATS(t, server.RANDOM_PORT)
	first, second := newCoordinator(t, duels(1, 1)), newCoordinator(t, duels(2, 1))
	first.nats, second.nats = nats.ClientURL(), nats.ClientURL()
	_, ended := begin(t.Context(), t, first)
	assert.ErrorContains(t, second.run(t.Context()), "another sweep is in progress")
	second.nats, second.results = "", first.results
	assert.ErrorContains(t, second.run(t.Context()), "another process is writing")
	nats.Shutdown()
	assert.ErrorContains(t, <-ended, "run the same command to resume")
}

// A worker that was built from different source code receives no work.
func TestMismatchedWorkerIsRejected(t *testing.T) {
	c := newCoordinator(t, duels(1, 1))
	url, _ := begin(t.Context(), t, c)
	require.ErrorContains(t, work(t.Context(), url, nil), "a different build")
	assert.Zero(t, c.seedsDone())
}

func TestEveryPageChecksHostAndOrigin(t *testing.T) {
	c := newCoordinator(t, duels(1, 1))
	require.NoError(t, c.open())
	defer c.file.close()
	c.page = "lab-pc:80"
	pages := c.pages()
	for _, test := range []struct {
		host, origin string
		want         int
	}{
		{"localhost:80", "", http.StatusOK},
		{"[::1]:80", "", http.StatusOK},
		{"lab-pc", "http://lab-pc", http.StatusOK},
		{"other.test", "", http.StatusForbidden},
		{"localhost", "http://other.test", http.StatusForbidden},
	} {
		for _, path := range []string{"/", "/status", "/play/"} {
			r, w := httptest.NewRequest("GET", path, nil), httptest.NewRecorder()
			r.Host = test.host
			r.Header.Set("Origin", test.origin)
			pages.ServeHTTP(w, r)
			assert.Equal(t, test.want, w.Code, "%s%s from %s", test.host, path, test.origin)
		}
	}
}

func TestCoordinatorRejectsInvalidOptions(t *testing.T) {
	for want, change := range map[string]func(*coordinator){
		"scenario":                         func(c *coordinator) { c.job.Scenario = "nothing" },
		"--results":                        func(c *coordinator) { c.results += "/x.jsonl" },
		"--seeds: 0":                       func(c *coordinator) { c.job.Seeds = 0 },
		"--workers: -1":                    func(c *coordinator) { c.workers = -1 },
		`--listen: invalid address "4222"`: func(c *coordinator) { c.listen = "4222" },
	} {
		c := newCoordinator(t, duels(1, 1))
		change(c)
		assert.ErrorContains(t, c.run(t.Context()), want)
	}
}
