package scenarios_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/examples/naive"
	"quorumlab/internal/testing/resultpage"
	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// galleryDiagram is a sequence diagram in the gallery.
type galleryDiagram struct {
	test    string // name of the test that writes the diagram, without the TestDiagramOf prefix
	heading string
	caption string
}

var galleryDiagrams = []galleryDiagram{
	{"Write", "A write", "With a stable leader, Raft and Paxos exchange the same messages under different names. The leader commits as soon as one of its two followers responds."},
	{"Election", "An election", "After the leader crashes, one round of votes or promises elects its successor. The Raft leader then commits a no-op in its new term, whereas the Paxos leader has nothing to recover and proposes nothing until the next write."},
	{"SplitVote", "A split vote", "S2 and S3 time out simultaneously. In Raft, each has already voted for itself in term 2, so the election requires another timeout. In Paxos, ballot 2.3 outranks ballot 2.2, and S3 wins in the first round."},
	{"Partition", "A network partition", "The isolated leader, S1, appends `y←2` but cannot commit the entry. Meanwhile, S2 and S3 elect a new leader whose log does not contain that entry."},
	{"LogRepair", "A log repair", "S1 appended `y←2` as entry 3 while it was isolated. After the partition heals, S1 steps down and rejects the new leader's requests until their logs match. Its second rejection asks for everything after the entries that it has committed. The leader then overwrites entry 3, which was never committed."},
	{"Redelivery", "A consumer crash", "The first delivery is lost because the consumer has crashed. After the lease expires, the queue redelivers the message to the restarted consumer."},
	{"Violation", "A violation", "The [naive primary-backup service](../../examples/naive/naive.go) keeps its state only in memory. S1 acknowledges a write, crashes and restarts, and then responds to a read as if the write had never happened."},
	{"DuplicateWrite", "A duplicated write", "The response to an increment is lost, so the client retries. With [`deduplication=off`](../reference/settings.md#stale-reads-and-duplicate-writes), the leader appends the command again, and one request adds 2 to the counter."},
	{"CustomProtocol", "A custom protocol", "The primary crashes in [Viewstamped Replication](../../examples/vr), and S2 completes a view change. The labels are derived automatically from the message types."},
	{"BasicPaxos", "Single-decree Paxos", "The proposer collects promises from a majority, and then asks the acceptors to accept its value. The value is chosen as soon as a majority has accepted it, before any machine knows that. This figure and the next three come from [lecture_figures_test.go](../../scenarios/lecture_figures_test.go)."},
	{"ChosenValue", "A value that was already chosen", "S3 and S4 choose A. Any later majority includes one of them, so S2 learns of A in phase 1 and must propose it instead of B."},
	{"DuellingProposers", "Duelling proposers", "Each proposer's Prepare reaches the acceptors just before the other's Accept, which they must then reject. Only the random delay before each retry ends the duel."},
	{"LostAcknowledgement", "A lost acknowledgement", "C2 processes the message, but its acknowledgement never arrives. The queue cannot distinguish this from a consumer crash, so it redelivers the message after the lease expires."},
}

func (d galleryDiagram) file() string { return "sequence-" + figureOf(d.test, "") }

// TestGalleryDiagrams checks that the diagrams in docs/gallery are up to date. Tests write diagrams
// only with -artifacts, so it runs each of them in a subprocess.
func TestGalleryDiagrams(t *testing.T) {
	skipUnlessRequested(t)
	for _, d := range galleryDiagrams {
		t.Run(d.test, func(t *testing.T) {
			dir := t.TempDir()
			test := subprocess.Test{Name: "TestDiagramOf" + d.test, Artifacts: dir, Env: []string{"QUORUMLAB_SLOW="}}
			output, err := test.Run(t)
			require.NoError(t, err, "%s", output)

			// The diagram of all protocols has a shorter name than the diagrams of single runs.
			var diagram string
			require.NoError(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
				if strings.HasSuffix(path, "-sequence.svg") && (diagram == "" || len(path) < len(diagram)) {
					diagram = path
				}
				return err
			}))
			require.NotEmpty(t, diagram, "the test wrote no diagram")
			require.NoFileExists(t, strings.TrimSuffix(diagram, ".svg")+"-2.svg", "the diagram must fit on one slide")
			svg, err := os.ReadFile(diagram)
			require.NoError(t, err)
			keepInDocs(t, d.file(), string(svg))
		})
	}
}

// TestDiagramOfViolation uses lab.Run instead of a script, because a violation would fail a script.
func TestDiagramOfViolation(t *testing.T) {
	primaryBackup := lab.Protocol{
		Name: "naive",
		Server: func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
			return func(env node.Env) node.Handler { return naive.New(env, servers, machine()) }
		},
	}
	scenario := with(t, lab.Scenario{
		Name:     "violation",
		Title:    "A primary that keeps its state in memory restarts",
		Duration: 3 * time.Second,
		Clients:  []lab.Load{{Rate: 20}},
		Schedule: sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 1200*ms), Target: "S1"}},
	}, "latency=5ms")
	result := lab.Run(scenario, primaryBackup, 1)
	require.NotEmpty(t, result.Violation)
	if testflags.Artifacts() {
		written, err := result.WriteArtifacts(t.ArtifactDir())
		require.NoError(t, err)
		part := resultpage.Begin(t, "").AddProtocol(primaryBackup.Name)
		part.Report(resultpage.Expected, result.Violation)
		part.AddRun(resultpage.Files{NoPlots: true}, written)
	}
}

const diagramIntroduction = `
## Sequence diagrams

Most of these [sequence diagrams](../teaching/diagrams.md) come from the scripts in [diagrams_test.go](../../scenarios/diagrams_test.go). The following command writes them as SVG, PNG and PDF:

` + "```" + `
go test ./scenarios -run TestDiagramOf -v -artifacts
` + "```\n"

// diagramSection returns the sections of the gallery page that show sequence diagrams and histories.
func diagramSection() string {
	section := diagramIntroduction
	for _, d := range galleryDiagrams {
		section += fmt.Sprintf("\n### %s\n\n![Sequence diagram of %s](%s)\n\n%s\n", d.heading, strings.ToLower(d.heading[:1])+d.heading[1:], d.file(), d.caption)
	}
	return section + historySection
}

const historySection = `
## History slides

A [history slide](../teaching/diagrams.md#history-slides) shows an order that explains every response, or the operation that cannot be ordered. These two come from [lesson 3](../course/03-what-is-correct.md).

![A linearizable history](../course/03-linearizable.svg)

![A history with a stale read](../course/03-what-is-correct.svg)
`
