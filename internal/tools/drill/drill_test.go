//go:build unix

package drill

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/check"
	"quorumlab/internal/tools/drill/machine"
	"quorumlab/sim"
)

// toyFile writes a description file for the toy broker with the given bug, and returns its path.
func toyFile(t *testing.T, bug, more string) string {
	return fileWith(t, fmt.Sprintf(`%s
ports = ["mqtt"]
command = ["{{quorumlab}}", "toy", %q, '{{port "mqtt"}}', "{{dir}}"]
ready = "^the toy is ready$"
advice = "Buy a real one."
client = { protocol = "mqtt", port = "mqtt" }`, more, bug))
}

// scheduleOf returns a schedule with one short fault of each kind.
func scheduleOf(kinds ...*kind) (schedule sim.Schedule) {
	for i, k := range kinds {
		at := time.Duration(i) * 300 * time.Millisecond
		schedule = append(schedule, k.fault(sim.Between(at+200*time.Millisecond, at+300*time.Millisecond), "S1"))
	}
	return schedule
}

func runToyDrill(t *testing.T, ctx context.Context, file string, c Config) *Result {
	c.Broker, c.Out, c.Progress = must(Load(file, nil)), t.TempDir(), io.Discard
	r, err := Run(ctx, c)
	require.NoError(t, err)
	return r
}

func TestPlantedBugs(t *testing.T) {
	testflags.OnlySlow(t) // starts real processes
	for _, c := range []struct {
		bug, more string
		faults    []*kind
		want      []string // regular expressions; the first matches the verdict
	}{
		{"none", "", []*kind{kill, pause, power}, []string{`^ok: none of \d+ confirmed messages was lost across 3 faults`, "Message order was not checked", "Not tested: torn writes"}},
		{"never-syncs", "", []*kind{kill, pause}, []string{"^ok", "Not tested: late or missing file and directory syncs"}},
		{"never-syncs", "", []*kind{kill, power, pause}, []string{"^violation: toy lost", "After the power failure of S1 at .*, the broker had lost", "Buy a real one"}},
		{"never-writes", "", []*kind{pause, kill, pause}, []string{"^violation: toy lost", "After the kill of S1 at .*, the broker had lost"}},
		{"repeats", "", []*kind{kill}, []string{"^ok", `After the kill of S1 at .*, the broker duplicated \d+ message`}},
		{"holds-back", `patience = "20s"`, []*kind{kill}, []string{"^ok"}},
		{"syncs-folder", "", []*kind{power}, []string{"^ok"}},
		{"invents", "", []*kind{kill}, []string{"^violation: toy delivered a message that was never sent", `"\\x1b\[2J<script>\\xff" in drill-live`}},
		{"writes-elsewhere", "", []*kind{power}, []string{"^unknown: the power failure acted only as a kill"}},
		{"never-starts", "", []*kind{kill}, []string{"^unknown: the cluster did not start: S1 exited unexpectedly .*status 7.*out of cheese"}},
		{"never-restarts", "", []*kind{kill}, []string{"^unknown: the cluster did not recover from the kill of S1.*out of cheese"}},
		{"daemon", "", []*kind{kill}, []string{"^unknown: .*must stay in the foreground"}},
		// These drills end by timing out, which may happen at an earlier stage on a slow machine.
		{"never-confirms", `timeout = "2s"`, []*kind{kill}, []string{"^unknown: .*timed out after 2s"}},
		{"stops-delivering", `timeout = "2s"`, []*kind{kill}, []string{"^unknown: .*timed out after 2s"}},
		{"none", "servers = 2\ntimeout = '2s'", []*kind{kill}, []string{"^unknown: the cluster did not start"}}, // two toy brokers do not form a cluster
	} {
		t.Run(c.bug, func(t *testing.T) {
			t.Parallel()
			r := runToyDrill(t, t.Context(), toyFile(t, c.bug, cmp.Or(c.more, `patience = "1s"`)), Config{Schedule: scheduleOf(c.faults...)})
			if strings.Contains(r.Reason, "this system does not support") {
				t.Skip(r.Reason)
			}
			text := strings.Join(r.Sentences, "\n")
			for _, want := range c.want {
				assert.Regexp(t, want, text)
			}
			assert.LessOrEqual(t, strings.Count(text, "the broker had lost"), 1, "a loss must be attributed to only one fault:\n%s", text)
			page := string(must(os.ReadFile(r.Files[0])))
			assert.Contains(t, page, "Latency over time")
			assert.NotContains(t, page, "<script>")
			assert.Equal(t, r.Lost, strings.Count(page, "<tr><td>"+machine.Marker), "the page must list every lost message")
			if r.Verdict != "unknown" {
				checked, err := check.File(r.Files[1], check.Options{Model: "total-queue", Consistency: "linearizable", Timeout: time.Minute, LongFile: 1 << 30,
					Note: func(string) {}, Working: func(string) func() { return func() {} }})
				require.NoError(t, err)
				assert.Equal(t, r.Verdict, checked.Verdict, "package check must reach the same verdict on the saved history")
			}
		})
	}
}

// Each of these brokers can lose a message only during a short window after confirming it.
func TestPowerFailsRightAfterConfirmation(t *testing.T) {
	testflags.OnlySlow(t)
	for _, bug := range []string{"syncs-after-confirming", "never-syncs-folder"} {
		t.Run(bug, func(t *testing.T) {
			t.Parallel()
			var r *Result
			for try := 0; try < 5 && (r == nil || r.Verdict == "ok"); try++ { // a busy machine may miss the window
				r = runToyDrill(t, t.Context(), toyFile(t, bug, `patience = "1s"`), Config{Schedule: scheduleOf(power)})
			}
			if strings.Contains(r.Reason, "this system does not support") {
				t.Skip(r.Reason)
			}
			assert.Regexp(t, `^violation: toy lost .* waited \d+ s.*\nAfter the power failure`, strings.Join(r.Sentences, "\n"))
		})
	}
}

// The drill must wait at least minRedeliveryPatience for the redelivery of an unacknowledged message,
// even if the description's patience setting is shorter.
func TestRedeliveryPatience(t *testing.T) {
	testflags.OnlySlow(t)
	run := func(bug string) *Result {
		return runToyDrill(t, t.Context(), toyFile(t, bug, `patience = "1s"`), Config{Schedule: scheduleOf(pause)})
	}
	r := run("drops-unacknowledged")
	assert.Regexp(t, "(?s)^violation.*After a consumer closed its connection without acknowledging.*keep arriving without it for 3 s", strings.Join(r.Sentences, "\n"))
	assert.GreaterOrEqual(t, r.Waited, 3.0)

	defer func(usual time.Duration) { minRedeliveryPatience = usual }(minRedeliveryPatience)
	minRedeliveryPatience = defaultPatience
	r = run("redelivers-late")
	assert.Equal(t, "ok", r.Verdict, r.Sentences)
}

func TestSystemWithoutNamespaces(t *testing.T) {
	testflags.OnlySlow(t)
	probe = noNamespaces
	defer func() { probe = machine.Probe }()
	file := toyFile(t, "never-syncs", "")

	r := runToyDrill(t, t.Context(), file, Config{Length: Shortest, Faults: []string{"kill", "power"}})
	assert.Equal(t, []string{"unknown: this system does not support power faults: it needs luck"}, r.Sentences)

	r = runToyDrill(t, t.Context(), file, Config{Length: time.Second})
	assert.Regexp(t, "^ok: .* across 2 faults", r.Sentences[0])
	assert.Contains(t, r.Sentences, "Skipped power faults: it needs luck.")
}

// The real broker runs as the helper process, so killing the server's main process has no effect on it.
func TestIneffectiveKillHasNoVerdict(t *testing.T) {
	testflags.OnlySlow(t)
	probe = noNamespaces
	defer func() { probe = machine.Probe }()
	file := fileWith(t, `ports = ["mqtt"]
command = ["sleep", "600"]
helper.command = ["{{quorumlab}}", "toy", "never-syncs", '{{port "mqtt"}}', "{{dir}}"]
client = { protocol = "mqtt", port = "mqtt" }`)
	var r *Result
	for length := 300 * time.Millisecond; length < time.Minute && (r == nil || r.Verdict == "ok"); length *= 4 { // retry for longer, because on a busy machine the broker may be slow to confirm any message
		r = runToyDrill(t, t.Context(), file, Config{Schedule: sim.Schedule{kill.fault(sim.Between(0, length), "S1")}})
	}
	assert.Regexp(t, "^unknown: the kill of S1 at .* had no effect", r.Sentences[0])
}

func TestRelativeAndLongTMPDIR(t *testing.T) {
	testflags.OnlySlow(t)
	file, short := toyFile(t, "writes-elsewhere", ""), must(os.MkdirTemp("", "d"))
	defer os.RemoveAll(short)
	t.Chdir(short)
	t.Setenv("TMPDIR", ".")
	assert.Equal(t, "ok", runToyDrill(t, t.Context(), file, Config{Schedule: scheduleOf(kill)}).Verdict)

	probe = func() machine.Abilities { return machine.Abilities{Isolation: machine.AsUser} }
	defer func() { probe = machine.Probe }()
	t.Setenv("TMPDIR", strings.Repeat("x", 70))
	_, err := Run(t.Context(), Config{Broker: must(Load(file, nil)), Length: Shortest})
	assert.ErrorContains(t, err, "TMPDIR is too long")
}

func TestInterruptedDrillHasNoVerdict(t *testing.T) {
	testflags.OnlySlow(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	r := runToyDrill(t, ctx, toyFile(t, "none", ""), Config{Length: Longest, Faults: []string{"pause"}})
	assert.Equal(t, "unknown: the drill was interrupted", r.Sentences[0])
}

func TestMissingBroker(t *testing.T) {
	file := toyFile(t, "none", "needs = ['no-such-broker']\ninstall = 'ask for it'")
	out := filepath.Join(t.TempDir(), "out")
	_, err := Run(t.Context(), Config{Broker: must(Load(file, nil)), Length: Shortest, Out: out})
	assert.ErrorContains(t, err, `"no-such-broker" is not installed or not in PATH; to install it: ask for it`)
	assert.NoDirExists(t, out)
}
