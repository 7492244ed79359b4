package maelstrom

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	_ "quorumlab/internal/testing/testgc"
	"quorumlab/internal/tools/check"
	"quorumlab/internal/tools/maelstrom/process"
)

const samples = "../../../programs/maelstrom/testdata/"

var built string // temporary directory for the compiled nodes

func TestMain(m *testing.M) {
	built, _ = os.MkdirTemp("", "nodes")
	defer os.RemoveAll(built)
	m.Run()
}

func build(name string, env ...string) (string, error) {
	path := filepath.Join(built, name)
	testflags.NeverCache()
	cmd := exec.Command("go", "build", "-o", path, samples+"node")
	cmd.Env = append(os.Environ(), env...)
	if output, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w: %s", err, output)
	}
	return path, nil
}

var goNode = sync.OnceValues(func() (string, error) { return build("node.exe") })

// short returns the options for a short test of the Go node.
func short(t *testing.T, workload string, arguments ...string) Options {
	testflags.OnlySlow(t)
	bin, err := goNode()
	require.NoError(t, err)
	o := Defaults()
	o.Workload, o.Bin, o.Args = workload, bin, append([]string{workload}, arguments...)
	o.Nodes, o.Concurrency, o.TimeLimit, o.Rate, o.NemesisInterval, o.Shrink = []string{"n0", "n1"}, "2n", 1, 30, 1, 0
	return o
}

func needTracing(t *testing.T) {
	if err := process.CanTrace(); err != nil {
		t.Skip(err)
	}
}

func mustRun(t *testing.T, o Options) (*Report, string) {
	r, err := Test(t.Context(), o)
	require.NoError(t, err)
	return r, r.Text(strings.ToLower)
}

func passes(t *testing.T, o Options) *Report {
	r, text := mustRun(t, o)
	require.Equal(t, "ok", r.Verdict, text)
	return r
}

func TestCorrectNodesPass(t *testing.T) {
	needTracing(t)
	for _, workload := range Workloads() {
		t.Run(workload, func(t *testing.T) {
			t.Parallel()
			o := short(t, workload)
			o.Seeds = testflags.Amount(1, 5)
			r := passes(t, o)
			assert.True(t, r.Seeds[0].RanTwice)
			assert.Greater(t, r.Operations.OK, 10)
		})
	}
}

func TestCorrectNodesPassUnderFaults(t *testing.T) {
	needTracing(t)
	testflags.OnlySlow(t)
	for _, nemesis := range Nemeses() {
		t.Run(nemesis, func(t *testing.T) {
			o := short(t, "broadcast")
			if nemesis == "kill" {
				o = short(t, "txn-list-append") // this node keeps its data in a service, so it survives a kill
			}
			o.Nodes, o.Nemesis, o.TimeLimit, o.Seeds = []string{"a", "b", "c"}, []string{nemesis}, 4, 2
			assert.NotEmpty(t, passes(t, o).Faults)
		})
	}
}

// Each planted bug must be found and shrunk, and must be reproducible from the saved files.
func TestPlantedBugs(t *testing.T) {
	needTracing(t)
	testflags.OnlySlow(t)
	for _, c := range []struct {
		workload, bug, nemesis string
		operations             int // maximum number of operations after shrinking
	}{
		{"echo", "cut", "", 1},
		{"unique-ids", "counter", "kill", 2},
		{"broadcast", "once", "partition", 5},
		{"g-set", "once", "loss", 12},
		{"g-counter", "seq-kv", "", 16},
		{"pn-counter", "overwrite", "", 12},
		{"lin-kv", "seq-kv", "", 4},
		{"lin-kv", "lww-kv", "", 4},
		{"txn-list-append", "overwrite", "", 12},
		{"txn-rw-register", "lww-kv", "", 12},
		{"kafka", "overwrite", "", 12},
		{"kafka", "skip", "", 25},
	} {
		t.Run(c.workload+"/"+c.bug, func(t *testing.T) {
			o := short(t, c.workload, c.bug)
			o.Seeds, o.Shrink, o.Out = 5, time.Hour, t.TempDir()
			if o.Nemesis = strings.Fields(c.nemesis); c.nemesis != "" {
				o.TimeLimit, o.Rate = 6, 10
			} else if c.bug == "overwrite" {
				o.TimeLimit, o.Rate = 0.5, 500
			} else if c.workload == "g-counter" {
				o.Nodes = []string{"a", "b", "c", "d"}
			}
			r, text := mustRun(t, o)
			require.Equal(t, workloads[c.workload].promise, r.Invariant, text)
			require.NotNil(t, r.Shrunk, text)
			assert.LessOrEqual(t, r.Shrunk.Operations.OK, c.operations, text)
			assert.Contains(t, text, "These operations in shrunk/history.jsonl demonstrate the violation:\n  line ")
			if c.workload == "lin-kv" {
				slide, err := os.ReadFile(filepath.Join(r.Folder, "shrunk", "core.svg"))
				require.NoError(t, err)
				assert.Regexp(t, `>client c\d+<`, string(slide))
			}

			checked, err := check.File(filepath.Join(r.Folder, "history.jsonl"), check.Options{
				Model: c.workload, Consistency: "linearizable", Timeout: time.Hour, Note: func(string) {}, Working: func(string) func() { return func() {} },
			})
			require.NoError(t, err)
			assert.Equal(t, "violation", checked.Verdict)

			o.Seeds, o.Replay, o.Out = 1, replayFile(r.Folder), ""
			again, _ := mustRun(t, o)
			assert.Equal(t, r.Shrunk.Fingerprint, again.Fingerprint)
			assert.Equal(t, r.Shrunk.Problem, again.Problem)
			assert.NotContains(t, again.Warning, "The replay ran")
		})
	}
}

// A node may forward a request with the client as its src, as Maelstrom's Python Raft demo does.
func TestForwardedMessages(t *testing.T) {
	needTracing(t)
	assert.Positive(t, passes(t, short(t, "lin-kv", "forward")).Messages.Servers)
}

func TestClientsWaitForAllNodes(t *testing.T) {
	needTracing(t)
	o := short(t, "g-counter", "reset")
	o.TimeLimit = 1.5
	assert.Less(t, passes(t, o).LatencyMs.Max, 100.0)
}

func TestCommonMistakesAreDiagnosed(t *testing.T) {
	needTracing(t)
	for bug, want := range map[string]string{
		"print":       `(?s)violation.*is not JSON.*standard error.*got a \x{fffd}\[31mrequest`,
		"panic":       `(?s)violation.*exited with code 2.*"type":"generate".*panic: out of ideas`,
		"extra":       `(?s)violation.*has an unexpected "debug" field.*"type":"generate_ok","in_reply_to":1,"id":123`,
		"no-reply-id": `(?s)violation.*No generate request succeeded.*in_reply_to field must contain the request's msg_id`,
		"exception":   `(?s)violation.*no reply within 5s.*standard error from n\d:.*KeyError in a handler`,
		"stranger":    `(?s)violation.*"n99", which does not exist`,
		"refuse":      `(?s)violation.*Availability: Only \d+ of \d+ operations succeeded`,
		"outside":     `(?s)seed 1: ok.*Warning: Two runs of this seed produced different output.*std::random_device`,
	} {
		t.Run(bug, func(t *testing.T) {
			o := short(t, "unique-ids", bug)
			o.Availability = "total"
			_, text := mustRun(t, o)
			assert.Regexp(t, want, text)
			assert.NotContains(t, text, "infinite loop")
		})
	}
}

// Virtual time must not advance while a node is in a busy loop. The loop is therefore reported
// before any client can time out, however fast the machine is.
func TestBusyLoopsStopVirtualTime(t *testing.T) {
	needTracing(t)
	o := short(t, "echo", "print") // fails as soon as it receives a request
	o.Nodes, o.StepLimit = o.Nodes[:1], time.Second
	r, text := mustRun(t, o)
	atFirstRequest, _, found := strings.Cut(r.Problem, "printed")
	require.True(t, found, text)
	for _, bug := range []string{"loop", "allocate", "allocate-and-read-clock", "allocate-and-reschedule"} {
		t.Run(bug, func(t *testing.T) {
			o.Args = []string{"echo", bug}
			r, text := mustRun(t, o)
			assert.Equal(t, waits, r.Invariant, text)
			assert.Contains(t, text, atFirstRequest+"ran for 1s without blocking. Look for an infinite loop.")
			assert.Contains(t, text, "--real-time")
		})
	}
}

func TestGarbageCollectionIsInstantaneous(t *testing.T) {
	needTracing(t)
	checkGarbageCollection(t, short(t, "echo").Bin)
}

// checkGarbageCollection checks that dozens of collections in a handler do not delay its reply in
// virtual time.
func checkGarbageCollection(t *testing.T, bin string) {
	o := short(t, "echo", "allocate-briefly")
	o.Bin, o.Nodes, o.Rate, o.StepLimit = bin, o.Nodes[:1], 5, time.Hour
	assert.Less(t, passes(t, o).LatencyMs.Max, 2.0)
}

// Virtual time advances while a node polls or yields in a loop, so the node may never reach the
// CPU limit. The timeout report must then mention the loop as a possible cause.
func TestTimeoutMentionsBusyWait(t *testing.T) {
	needTracing(t)
	yields, polls := short(t, "echo", "yield-forever"), short(t, "echo")
	polls.Bin, polls.Args = "bash", []string{"-c", `read
echo '{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}'
while :; do read -t 0; done < <(sleep 1000)`}
	for _, o := range []Options{yields, polls} {
		o.Nodes, o.StepLimit = o.Nodes[:1], time.Hour
		_, text := mustRun(t, o)
		assert.Regexp(t, `(?s)violation.*n0 kept polling or yielding.*infinite loop`, text)
	}
}

// A reply that Maelstrom would ignore causes only a warning, unless the workload depends on that reply.
func TestMalformedReplies(t *testing.T) {
	needTracing(t)
	testflags.OnlySlow(t)
	for _, c := range []struct {
		workload, bug, availability string
		rate                        float64
		want                        string
	}{
		{"g-counter", "omitempty", "", 30, `(?s)seed \d: ok.*Warning: A malformed reply.*no "value" field`},
		{"g-counter", "omitempty", "total", 30, `(?s): violation.*Well-Formed Reply: .*no "value" field`},
		{"unique-ids", "same-reply-id", "", 30, `(?s)seed 1: ok.*Warning: This request timed out.*"msg_id":2.*"in_reply_to":1`},
		{"txn-rw-register", "fewer-steps", "", 30, `(?s)seed 1: violation.*has different steps from the request`},
	} {
		o := short(t, c.workload, c.bug)
		if o.Rate, o.Availability = c.rate, c.availability; c.bug == "omitempty" {
			o.Seed = 2 // this seed starts with a read
		}
		_, text := mustRun(t, o)
		assert.Regexp(t, c.want, text)
	}
}

func script(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "node.sh")
	require.NoError(t, os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o755))
	return path
}

func TestWrapperScripts(t *testing.T) {
	needTracing(t)
	for name, text := range map[string]string{
		"exec":       `exec "$@"`,
		"fork":       `here=$(cd "$(dirname "$0")" && pwd); sleep 0.05; "$@"; echo ended >&2`,
		"pipes":      `cat | "$@" | cat`,
		"background": `exec 3<&0; "$@" <&3 & wait`,
		"signal":     `sleep 1000 & kill $!; wait; sleep 1000 & kill -9 $!; wait; timeout 0.01 sleep 1000; "$@"`,
	} {
		t.Run(name, func(t *testing.T) {
			o := short(t, "echo")
			o.Bin, o.Args = script(t, text), []string{o.Bin, "echo"}
			assert.Less(t, passes(t, o).LatencyMs.Max, 100.0)
		})
	}
}

func TestStartupFailuresAreDiagnosed(t *testing.T) {
	needTracing(t)
	for text, want := range map[string]string{
		`read line; sleep 1000`:              "did not reply to init within 10 seconds. Send a reply, and flush",
		`printf '{"src":"n0"}'; sleep 1000`:  "End each message with a newline",
		`echo "{'src': 'n0'}"; cat`:          "Encode each message with a JSON library",
		`no-such-program`:                    "exited with code 127",
		`kill -SEGV $$`:                      "was terminated by signal SIGSEGV",
		`echo '{"Src":"n0","Body":{}}'; cat`: `has no "body" object`,
		`echo '{"src":"n0","dest":"c0","body":{"type":"init_ok"}}'; cat`: `{"type":"init_ok","in_reply_to":1}`,
	} {
		o := short(t, "echo")
		o.Bin, o.Nodes = script(t, text), []string{"n0"}
		r, printed := mustRun(t, o)
		assert.Equal(t, "violation", r.Verdict, text)
		assert.Contains(t, printed, want)
	}
}

// A node's child process holds a pipe open, so EOF on the pipe shows that all processes have exited.
func TestNoChildOutlivesTheTest(t *testing.T) {
	needTracing(t)
	testflags.OnlySlow(t)
	run := func(bin, mode string) {
		o := Defaults()
		o.Bin, o.Nodes, o.RealTime, o.Shrink = bin, []string{"n0"}, mode == "real", 0
		mustRun(t, o)
	}
	if bin := subprocess.Input(); bin != "" {
		run(bin, os.Getenv("NODE_MODE"))
		return
	}
	for _, mode := range []string{"virtual", "real"} {
		for _, killed := range []bool{false, true} {
			pipe := filepath.Join(t.TempDir(), "pipe")
			require.NoError(t, exec.Command("mkfifo", pipe).Run())
			keep, err := os.OpenFile(pipe, os.O_RDWR, 0)
			require.NoError(t, err)
			reader, err := os.Open(pipe)
			require.NoError(t, err)
			require.NoError(t, reader.SetReadDeadline(time.Now().Add(time.Minute)))
			begin := "exec 3<>" + pipe + "; sleep 100 & echo >&3; "
			if killed {
				// The busy loop prevents a virtual-time run from finishing before it is killed.
				test := subprocess.Test{Input: script(t, begin+"while :; do :; done"), Env: []string{"TMPDIR=" + t.TempDir(), "NODE_MODE=" + mode}}.Command(t)
				require.NoError(t, test.Start())
				_, err = reader.Read(make([]byte, 1))
				assert.NoError(t, errors.Join(err, test.Process.Kill()))
				assert.Error(t, test.Wait())
			} else {
				run(script(t, begin+"echo no message; wait"), mode)
			}
			keep.Close()
			_, err = io.ReadAll(reader)
			assert.NoError(t, err, "%s time, killed: %v", mode, killed)
			reader.Close()
		}
	}
}

func TestRealTime(t *testing.T) {
	o := short(t, "unique-ids")
	o.RealTime, o.TimeLimit, o.Out = true, 0.5, t.TempDir()
	r := passes(t, o)
	assert.Contains(t, r.Text(strings.ToLower), "cannot be reproduced")
	log, err := os.ReadFile(filepath.Join(r.Folder, "node-logs", "n1.log"))
	require.NoError(t, err)
	assert.Equal(t, "this is n1\n", string(log))
	assert.FileExists(t, reportFile(r.Folder))
}

func TestInterrupt(t *testing.T) {
	o := short(t, "unique-ids", "loop")
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	o.StepLimit = time.Hour
	_, err := Test(ctx, o)
	assert.ErrorIs(t, err, context.DeadlineExceeded)
}

func TestFaultScheduleFile(t *testing.T) {
	needTracing(t)
	testflags.OnlySlow(t)
	o := short(t, "broadcast", "once")
	o.Schedule = filepath.Join(t.TempDir(), "faults.json")
	with := func(fault string) Options {
		require.NoError(t, os.WriteFile(o.Schedule, []byte(`{"version":1,"faults":[`+fault+`]}`), 0o644))
		return o
	}
	r, text := mustRun(t, with(`{"kind":"filter","start":"0s","types":"gossip","drop":1}`))
	assert.Equal(t, "violation", r.Verdict, text)
	passes(t, with(`{"kind":"filter","start":"0s","types":"read+other","drop":1}`)) // client links are reliable
	o.Args, o.Out = o.Args[:1], t.TempDir()
	passes(t, with(`{"kind":"partition","start":"0s","side":"n0"}`)) // the partition heals before the final reads
	_, err := Test(t.Context(), with(`{"kind":"full-disk","start":"0s","target":"S1"}`))
	assert.Regexp(t, `\bn0\b.*is not supported for Maelstrom nodes`, err)
}

func TestLatencyOptionDoesNotDelayClientMessages(t *testing.T) {
	needTracing(t)
	direct, proxy := short(t, "echo"), short(t, "lin-kv")
	direct.Latency, proxy.Latency = 10, 10
	assert.InDelta(t, 0.5, passes(t, direct).LatencyMs.Max, 0.01)
	r := passes(t, proxy)
	assert.InDelta(t, 21, r.LatencyMs.Max, 0.01)
	assert.Equal(t, 2.0, r.Messages.ServersPerOp)
	assert.Equal(t, 4.0, r.Messages.AllPerOp)
}

func TestWasm(t *testing.T) {
	testflags.OnlyExhaustive(t) // compiles the standard library for WebAssembly
	o := short(t, "broadcast")
	var err error
	o.Bin, err = build("node.wasm", "GOOS=wasip1", "GOARCH=wasm")
	require.NoError(t, err)
	o.Nemesis, o.TimeLimit = []string{"partition"}, 6
	assert.True(t, passes(t, o).Seeds[0].RanTwice)
	o.Args, o.Seeds = []string{"broadcast", "once"}, 3
	r, text := mustRun(t, o)
	assert.Equal(t, workloads["broadcast"].promise, r.Invariant, text)
	o.Args, o.Seeds = []string{"broadcast", "panic"}, 1
	_, text = mustRun(t, o)
	assert.Contains(t, text, "panic: out of ideas")
	checkGarbageCollection(t, o.Bin)
}

// The wrapper starts the node only after verifying that each kind of timer fires at the right virtual time.
func TestTimers(t *testing.T) {
	needTracing(t)
	testflags.OnlySlow(t)
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip(err)
	}
	o := short(t, "echo")
	o.Nodes, o.Bin, o.Args = o.Nodes[:1], "python3", []string{"-c", `
import ctypes, os, signal, struct, sys, time
def took(seconds, wait):
    began = time.time()
    wait()
    assert abs(time.time() - began - seconds) < 0.001
def ring(*_):
    raise TimeoutError
def interrupted():
    signal.signal(signal.SIGALRM, ring)
    signal.setitimer(signal.ITIMER_REAL, 0.25)
    try:
        time.sleep(100)
    except TimeoutError:
        pass
took(0.25, interrupted)
libc = ctypes.CDLL(None)
fd = libc.timerfd_create(1, 0)
libc.timerfd_settime(fd, 0, struct.pack("4q", 0, 10**8, 0, 2 * 10**8), None)
took(0.2, lambda: os.read(fd, 8))
took(0.1, lambda: os.read(fd, 8))
os.execv(sys.argv[1], sys.argv[1:])`, o.Bin, "echo"}
	passes(t, o)
}

// Erlang's schedulers yield a few hundred times before they sleep, which must not delay replies.
func TestBriefYieldingAddsNoLatency(t *testing.T) {
	needTracing(t)
	o := short(t, "echo", "yield")
	o.Nodes, o.Rate = o.Nodes[:1], 10
	assert.Less(t, passes(t, o).LatencyMs.Max, 2.0)
}

// TestDeterminism runs each seed twice. Pass -seeds 200 for a thorough check.
func TestDeterminism(t *testing.T) {
	needTracing(t)
	testflags.OnlySlow(t)
	seeds, err := testflags.Chosen(testflags.SlowAmount(3, 10))
	require.NoError(t, err)
	for _, c := range []struct{ language, workload, file string }{{"go", "broadcast", ""}, {"python3", "broadcast", "broadcast.py"}, {"node", "pn-counter", "counter.js"}} {
		t.Run(c.language, func(t *testing.T) {
			o := short(t, c.workload)
			if c.file != "" {
				if _, err := exec.LookPath(c.language); err != nil {
					t.Skip(err)
				}
				o.Bin, o.Args = c.language, []string{samples + c.file}
			}
			o.Nemesis, o.Rate, o.Seed, o.Seeds = []string{"partition", "pause"}, 15, seeds[0], len(seeds)
			first, text := mustRun(t, o)
			second, _ := mustRun(t, o)
			assert.NotEqual(t, "violation", first.Verdict, text) // a run that is paused for most of its duration may have no verdict
			assert.Empty(t, first.Differs)
			if assert.Equal(t, first.Seeds, second.Seeds); len(seeds) > 1 {
				assert.NotEqual(t, first.Seeds[0].Fingerprint, first.Seeds[1].Fingerprint)
			}
		})
	}
}
