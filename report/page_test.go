package report

import (
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"html"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"quorumlab/internal/draw/recording"
	"quorumlab/lab"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/examples/naive"
	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// recorded contains the data that a page embeds for its player.
type recorded struct {
	Runs []recordedRun
}

// unpacked returns the decompressed contents of a script element.
func unpacked(t *testing.T, page, start string) []byte {
	t.Helper()
	_, rest, found := strings.Cut(page, start)
	require.True(t, found)
	_, rest, _ = strings.Cut(rest, ">")
	packed, _, _ := strings.Cut(rest, "<")
	z, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(packed)))
	require.NoError(t, err)
	data, err := io.ReadAll(z)
	require.NoError(t, err)
	return data
}

// writtenReport writes a report and reads it back.
func writtenReport(t *testing.T, r *lab.Result, w lab.Window) (page string, run recordedRun) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "report.html")
	require.NoError(t, r.WriteReport(path, w))
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	var all recorded
	require.NoError(t, json.Unmarshal(unpacked(t, string(text), `class="recording"`), &all))
	require.Len(t, all.Runs, 1)
	return string(text), all.Runs[0]
}

// eventsOf returns a recording's events, and checks that they are contiguous.
func eventsOf(t *testing.T, run recordedRun) (first uint64, events []recording.Event) {
	t.Helper()
	first = run.Details[0].First
	for _, d := range run.Details {
		require.Equal(t, first+uint64(len(events)), d.First)
		events = append(events, d.Events...)
		require.Equal(t, first+uint64(len(events))-1, d.Last)
	}
	return first, events
}

// atPosition returns the event at which a recording opens.
func atPosition(t *testing.T, run recordedRun) recording.Event {
	first, events := eventsOf(t, run)
	return events[run.Recording.Position.Event-first]
}

func TestReport(t *testing.T) {
	testflags.OnlySlow(t)
	r := lab.Run(builtInScenario(t, "leader-crash"), lab.Paxos, 7)
	page, run := writtenReport(t, r, lab.Window{})
	_, events := eventsOf(t, run)
	assert.Len(t, events, maxReportEvents)
	assert.Equal(t, "crashed", atPosition(t, run).Kind)
	assert.True(t, strings.Contains(page, "The player shows events "))
	assert.True(t, strings.Contains(page, r.Command()))
	assert.Contains(t, run.Recording.Play, "play 'leader-crash/paxos/7?v=8&at=")
	assert.Contains(t, run.Details[0].Base[0].Extra, "k0=", "the recording must include the store's contents")

	narrow := lab.Window{At: 2 * time.Second, Length: 10 * time.Millisecond}
	small, run := writtenReport(t, r, narrow)
	again, _ := writtenReport(t, r, narrow)
	assert.Equal(t, small, again, "identical runs must produce identical reports")
	_, events = eventsOf(t, run)
	assert.Less(t, len(events), 1000)
	assert.Less(t, len(small), len(page))

	_, run = writtenReport(t, r, lab.Window{At: time.Hour, Length: 1})
	_, events = eventsOf(t, run)
	assert.NotEmpty(t, events, "even an idle window must contain an event")
}

// TestReportNeedsNoNetwork checks that the page refers to no other file.
func TestReportNeedsNoNetwork(t *testing.T) {
	testflags.OnlySlow(t)
	page, _ := writtenReport(t, lab.Run(builtInScenario(t, "steady"), lab.Raft, 1), lab.Window{At: time.Second, Length: 5 * time.Millisecond})
	page = html.UnescapeString(page)
	for _, reference := range regexp.MustCompile(`(?:src|href)="([^"]*)"`).FindAllStringSubmatch(page, -1) {
		assert.Regexp(t, `^(data:image/svg\+xml[,;]|#)`, reference[1][:min(40, len(reference[1]))])
	}
	assert.False(t, strings.Contains(page, "@import"))
	assert.True(t, strings.Contains(page, `default-src 'none'`))
}

// markupServer is a server whose description contains markup.
type markupServer struct{ node.Handler }

const injection = `</script><img src=x onerror=alert(1)>"'&`

func (markupServer) String() string { return injection }

// User-supplied text must never be interpreted as HTML.
func TestReportEscapesNames(t *testing.T) {
	s := builtInScenario(t, "leader-crash")
	s.Title, s.Story, s.Duration = injection, injection, time.Second
	p := lab.Raft
	p.Family, p.Title = injection, injection
	inner := p.Server
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		factory := inner(servers, machine, settings)
		return func(env node.Env) node.Handler { return markupServer{factory(env)} }
	}
	p.Invariants = nil
	page, run := writtenReport(t, lab.Run(s, p, 1), lab.Window{})
	assert.Equal(t, injection, run.Details[0].States[0].Text)
	assert.False(t, strings.Contains(page, "<img src=x"))
}

// brokenRun returns a run whose history is not linearizable.
func brokenRun(t *testing.T) *lab.Result {
	p := lab.Protocol{Name: "naive", Family: "Naive", Server: func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		return func(env node.Env) node.Handler { return naive.New(env, servers, machine()) }
	}}
	s := builtInScenario(t, "leader-crash").WithFaults(sim.Schedule{
		sim.Crash{Span: sim.Between(2*time.Second, 2500*time.Millisecond), Target: "S1"},
		sim.Crash{Span: sim.Between(4*time.Second, 4500*time.Millisecond), Target: "S5"},
	})
	r := lab.Run(s, p, 1)
	require.Equal(t, linearizability.VerdictViolation, r.Report.Verdict)
	return r
}

// TestViolationReport checks that the page shows the violation, the conflicting operations and the shrunk run.
func TestViolationReport(t *testing.T) {
	testflags.OnlySlow(t)
	r := brokenRun(t)
	page, run := writtenReport(t, r, lab.Window{})
	assert.True(t, strings.Contains(page, "<summary>Violation</summary>"))
	assert.True(t, strings.Contains(page, "Conflicting operations"))
	assert.True(t, strings.Contains(page, `class="blamed"`))
	assert.True(t, strings.Contains(page, "A smaller run with the same failure"))
	assert.Equal(t, "violation", run.Recording.Verdict)
	assert.Equal(t, run.Recording.Broken.Event, run.Recording.Position.Event, "the recording must open at the violation")
	assert.Empty(t, run.Recording.Play, "the browser cannot rerun a custom protocol")
	require.NotNil(t, run.Cause)
	assert.Equal(t, "at 2s: crash of S1, 2s to 2.5s; S1 crashes", run.Cause.When)
}
