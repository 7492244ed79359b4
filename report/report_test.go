package report

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/examples/naive"
	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// TestSlideChild stands in for a user's test. It runs in a separate process, because it needs -artifacts.
func TestSlideChild(t *testing.T) {
	s := lab.Scenario{Seeds: 1, Protocols: []lab.Protocol{lab.Raft}}
	switch subprocess.Input() {
	case "stale":
		s.Settings.Reads = lab.ReadLease
		s = s.OutsideOnly()
		s.RunScript(t, func(_ *testing.T, cluster *lab.Script) {
			cluster.Put("x", "1")
			cluster.Wait(time.Second)
			old := cluster.Leader()
			cluster.Begin(sim.ClockDrift{Target: sim.Leader, Rate: -0.9})
			cluster.Cut(sim.Leader)
			cluster.Client(cluster.WaitForLeader(old)).Put("x", "2")
			cluster.Client(old).Get("x")
		})
	case "shrunk":
		s.Protocols = []lab.Protocol{lab.Backup}
		s.Schedule = sim.Schedule{sim.Partition{Span: sim.Between(time.Second, 3*time.Second), Side: sim.Leader}}
		lab.Test(t, s)
	case "test":
		s.Seeds = 2
		s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: sim.Leader}}
		lab.Test(t, s)
	case "pending":
		s.SafetyOnly, s.Duration, s.Clients = true, 2*time.Second, []lab.Load{{Rate: 50}}
		s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(time.Second, time.Minute), Target: sim.All}}
		lab.Test(t, s)
	case "script":
		s.Seeds = 2
		s.RunScript(t, func(_ *testing.T, cluster *lab.Script) {
			cluster.Put("x", "1")
			cluster.Get("x")
		})
	case "explore":
		server := func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
			return func(env node.Env) node.Handler { return naive.New(env, servers, machine()) }
		}
		p := lab.Protocol{Name: "naive", Server: server, Guarantees: lab.Guarantees{NoLeader: true}}
		lab.Explore(t, lab.Scenario{Protocols: []lab.Protocol{p}})
	case "queue":
		queue, err := lab.ByName("queue-failover")
		require.NoError(t, err)
		queue.Seeds, queue.Protocols = s.Seeds, s.Protocols
		lab.Test(t, queue)
	default:
		t.Skip("only runs as a child process")
	}
}

// childFigures returns the output of a child test, and the visible text of each SVG file whose path
// matches pattern. The matching paths are appended to the returned output.
func childFigures(t *testing.T, child, pattern string) (output string, figures []string) {
	t.Helper()
	testflags.OnlySlow(t)
	dir := t.TempDir()
	cmd := subprocess.Test{Name: "TestSlideChild", Input: child, Artifacts: dir, Env: []string{"QUORUMLAB_SLOW=", "XDG_CACHE_HOME=" + t.TempDir()}}
	cmd.Flags = []string{"-test.v"} // prints the summary
	printed, _ := cmd.Run(t)        // some children are meant to fail
	wanted, text := regexp.MustCompile(pattern+`\.svg$`), regexp.MustCompile(`>[^<]*</text>`)
	require.NoError(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !wanted.MatchString(path) {
			return err
		}
		printed += path + "\n"
		svg, err := os.ReadFile(path)
		figures = append(figures, strings.Join(text.FindAllString(string(svg), -1), ""))
		return err
	}))
	return printed, figures
}

func TestStaleReadSlide(t *testing.T) {
	output, figures := childFigures(t, "stale", "-violation")
	require.Len(t, figures, 1, output)
	reader := regexp.MustCompile(`(C\d) received "1"`).FindStringSubmatch(output)
	require.NotNil(t, reader, output)
	for _, want := range []string{"not linearizable", "The read() by " + reader[1], "write x←2", "read x → 1", "becomes the leader", "drift of -90% on S"} {
		assert.Contains(t, figures[0], want)
	}
}

func TestFiguresOfShrunkRunShowOriginalSeed(t *testing.T) {
	output, figures := childFigures(t, "shrunk", "smallest.*-(violation|sequence|latency|spacetime)")
	require.Contains(t, output, "In seed 1, shrunk")
	require.NotRegexp(t, `smallest.scenario-backup-1-`, output, "the test needs a run whose seed changes during shrinking")
	require.Len(t, figures, 4, output)
	for _, figure := range figures {
		assert.Regexp(t, `[Ss]hrunk from seed 1\b`, figure)
		assert.NotContains(t, figure, ".json")
	}
}

func TestOnlyFirstPassingSeedHasSlide(t *testing.T) {
	for _, child := range []string{"test", "script"} {
		output, figures := childFigures(t, child, "-history")
		require.Len(t, figures, 1, output)
		assert.Contains(t, figures[0], "Raft, seed 1<")
	}
}

func TestQueueSlideShowsEveryClientByName(t *testing.T) {
	output, figures := childFigures(t, "queue", "-history")
	require.Len(t, figures, 1, output)
	assert.Contains(t, figures[0], "on queue work, around the first fault")
	assert.NotRegexp(t, `>(unknown|client \d+)<`, figures[0])
}

func TestHistorySlideCountsOperationsLikeSummary(t *testing.T) {
	for _, child := range []string{"queue", "pending"} {
		output, figures := childFigures(t, child, "-history")
		require.Len(t, figures, 1, output)
		counts := regexp.MustCompile(`\d+ of (\d+) operations(?: \((\d+) completed\))?`).FindStringSubmatch(figures[0])
		require.NotNil(t, counts, figures[0])
		assert.Equal(t, child == "pending", counts[2] != "", child)
		assert.Contains(t, strings.ReplaceAll(output, ",", ""), " "+cmp.Or(counts[2], counts[1])+" operations linearizable", child)
	}
}

func TestExplorationSlide(t *testing.T) {
	output, figures := childFigures(t, "explore", "-violation")
	require.Len(t, figures, 1, output)
	reader := regexp.MustCompile(`Linearizability: (C\d) received`).FindStringSubmatch(output)
	require.NotNil(t, reader, output)
	assert.Contains(t, figures[0], " by "+reader[1]+" returned")
}

func TestReportEmbedsEverySlide(t *testing.T) {
	testflags.OnlySlow(t)
	cut := sim.Partition{Span: sim.Between(time.Second, 3*time.Second), Side: sim.Leader}
	untitled := lab.Scenario{Name: "s", Duration: 4 * time.Second, Schedule: sim.Schedule{cut}}
	dir := t.TempDir()
	_, err := lab.Run(untitled, lab.Backup, 1).WriteArtifacts(dir)
	require.NoError(t, err)
	slides, err := filepath.Glob(filepath.Join(dir, "*-sequence*.svg"))
	require.NoError(t, err)
	require.Greater(t, len(slides), 1)
	page, err := os.ReadFile(filepath.Join(dir, "s-backup-1-report.html"))
	require.NoError(t, err)
	assert.Equal(t, len(slides), strings.Count(string(page), `alt="Sequence diagram, slide`))
	assert.Equal(t, 1, strings.Count(string(page), `alt="Client history"`))
	assert.Equal(t, 1, strings.Count(string(page), ": s, seed 1</h2>"))
}
