package seeded

import (
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// example is a test in the directory /src/raft.
var example = &test{binary: &binary{dir: "/src/raft", root: "/go/src/"}, options: Defaults()}

func parseOutput(pieces ...string) output {
	w := &outputWriter{paths: strings.NewReplacer("/tmp/123", "$TMPDIR")}
	for _, piece := range pieces {
		_, _ = w.Write([]byte(piece))
	}
	return w.close()
}

func TestMarkersAreStrippedFromOutput(t *testing.T) {
	o := parseOutput("half a line in /tmp/123"+mark[:4], mark[4:]+"switch\t7\t1000\t3\t0\ta.go:1\tafter\ta.go:2\t\n at 0xc000012345\n", mark+"end\t0xab\t2000\t1\t\t0\n")
	assert.Equal(t, "half a line in $TMPDIR at 0x…\n", o.text)
	assert.Equal(t, []Switch{{At: time.Microsecond, Goroutine: "a.go:1", Side: "after", Place: "a.go:2", id: 7, step: 3}}, o.switches)
	assert.Equal(t, 2*time.Microsecond, o.virtual)
}

const fails = mark + "fails\n"

var causes = map[string]string{
	mark + "leaked\t9\tchan send\t\t/src/raft/a.go:4\traft.f\n":                                           "a.go:4: leak: after the test, a goroutine is still waiting to send",
	"    a_test.go:7: one(5) failed\n" + fails + "    a_test.go:9: later\n" + fails:                       "a_test.go:7: one(5) failed",
	"    a_test.go:7: first line\n        second line\n" + fails:                                          "a_test.go:7: first line",
	"    a_test.go:7: \n        \tError Trace:\ta_test.go:7\n        \tError:      \tNot equal\n" + fails: "a_test.go:7: Not equal",
	"Fatal: no leader\n        /src/raft/test.go:12\n" + fails:                                            "Fatal: no leader",
	"=== RUN   TestA\n" + fails:                              "the test failed without a message",
	"2026/12/01 10:00:00 apply error: index 3\n":             "exit status 1: apply error: index 3",
	"    a_test.go:7: wrong\n" + fails + mark + "deadlock\n": "a_test.go:7: wrong",
	"panic: no\n\ngoroutine 7 [running]:\ntesting.f()\n\t/go/src/testing/t.go:1 +0x1\nraft.g(0x1)\n\t/src/raft/raft.go:20 +0x2\n":                        "raft.go:20: panic: no",
	"fatal error: sync: unlock of unlocked mutex\n\ngoroutine 7 [running]:\nrpc.g()\n\t/src/rpc/rpc.go:3\n":                                              "../rpc/rpc.go:3: fatal error: sync: unlock of unlocked mutex",
	raceWarning + "Read at 0x1 by goroutine 7:\n  raft.f()\n      /src/raft/b.go:2 +0x1\n\nPrevious write:\n  raft.g()\n      /src/raft/a.go:1 +0x1\n\n": "a.go:1 and b.go:2: data race",
}

func TestFailureCauseIsParsedFromOutput(t *testing.T) {
	for printed, want := range causes {
		got := example.causeOf(parseOutput(printed), 1)
		assert.Equal(t, want, got.String())
		assert.Equal(t, VerdictViolation, got.verdict, want)
	}
	kind := func(location, message string) cause { return violation(location, message).kind() }
	assert.Equal(t, kind("a.go:1", "one(5) failed after 1.5s: [1 2]"), kind("a.go:1", "one(-71) failed after 20ms: [3]"))
	assert.NotEqual(t, kind("a.go:1", "one(5) failed"), kind("a.go:2", "one(5) failed"))
	assert.NotEqual(t, kind("a.go:1", "no leader"), kind("a.go:1", "two leaders"))
}

func TestRejectedFlag(t *testing.T) {
	for _, argument := range []string{"-other", "-n", "-n=x", "-b=x", "---n"} {
		var printed strings.Builder
		flags := flag.NewFlagSet("raft.test", flag.ContinueOnError)
		flags.SetOutput(&printed)
		flags.Int("n", 0, "")
		flags.Bool("b", false, "")
		err := flags.Parse([]string{argument})
		assert.EqualError(t, err, rejectedFlag(output{text: printed.String()}, 2))
		assert.Empty(t, rejectedFlag(output{text: "=== RUN   TestFlags\n" + printed.String()}, 2))
	}
}

func TestTimeoutReportsBlockingSystemCall(t *testing.T) {
	o := output{text: "SIGQUIT: quit\nPC=0x1 m=0\n\ngoroutine 9 gp=0x1 m=nil [syscall, synctest bubble 1]:\nraft.f()\n\t/src/raft/a.go:1\n"}
	assert.Contains(t, example.tooSlow(&o).message, "is in a system call")
}

// FuzzOutput checks that no control character reaches the terminal, whatever a test prints.
func FuzzOutput(f *testing.F) {
	for printed := range causes {
		f.Add(printed)
	}
	f.Add("\x1b[2J" + mark + "timeout\ngoroutine 1 [sleep (durable), synctest bubble 1]:\nraft.f()\n\t/src/raft/a.go:1\n")
	f.Fuzz(func(t *testing.T, printed string) {
		o := parseOutput(printed)
		c := &Cause{Cause: example.causeOf(o, 1).String(), Output: o.text, Goroutines: example.goroutinesOf(o)}
		var text strings.Builder
		report := &Report{Tests: []*Result{{Verdict: VerdictViolation, Causes: []*Cause{c}}}}
		require.NoError(t, report.Print(&text, strings.Clone))
		assert.False(t, strings.ContainsAny(text.String(), "\x00\x1b\r"))
	})
}

func TestDifferenceInLongLine(t *testing.T) {
	run := func(end string) *outcome { return &outcome{output: output{text: strings.Repeat("same ", 100) + end}} }
	assert.Empty(t, difference(run("left"), run("left")))
	assert.Regexp(t, `one printed "….*same left", and the other printed "….*same right"`, difference(run("left"), run("right")))
}

func TestRunPatternIsNarrowedToOneTest(t *testing.T) {
	for pattern, want := range map[string]string{
		"":              "^TestAgree$",
		"Agree/fast":    "^TestAgree$/fast",
		"Vote|Agree/a":  "^TestAgree$/a",
		"(Vote|Agree)$": "^TestAgree$",
		"[/|A]/(a|b)|e": "^TestAgree$/(a|b)|^TestAgree$",
		"Vote/Agree":    "",
	} {
		f, err := parseFilter("run", pattern)
		require.NoError(t, err)
		assert.Equal(t, want, f.only("TestAgree"), pattern)
	}
}

func TestAtomicCallsAreInstrumented(t *testing.T) {
	const source = "package p\nimport a \"sync/atomic\"\nfunc f(n *int32, v a.Int32) { a.StoreInt32(n, a.LoadInt32(n)); other.LoadInt32(n) }"
	assert.Equal(t, strings.NewReplacer("a.Store", "a.LabStore", "a.Load", "a.LabLoad").Replace(source), string(withAtomicPoints([]byte(source))))
	assert.Nil(t, withAtomicPoints([]byte("package p\nvar n = atomic.LoadInt32(nil)")))
}
