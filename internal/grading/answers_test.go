package grading_test

import (
	"bufio"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	paxos "quorumlab/docs/exercises/grading/paxos/solution"
	raft "quorumlab/docs/exercises/grading/raft/solution"
	"quorumlab/internal/grading"
	"quorumlab/internal/grading/cluster"
	paxosgrader "quorumlab/internal/grading/paxos"
	raftgrader "quorumlab/internal/grading/raft"
	"quorumlab/internal/testing/testflags"
	_ "quorumlab/internal/testing/testgc"
	"quorumlab/node"
	"quorumlab/rsm"
)

// graders lists the cluster exercises, each with its correct and incorrect answers.
var graders = []struct {
	name              string // the exercise's directory
	exercise          *cluster.Exercise
	solution          cluster.Maker
	mistakes, correct []answer
}{
	{"paxos", paxosgrader.Exercise, paxos.New, paxosMistakes, paxosVariants},
	{"raft", raftgrader.Exercise, raft.New, raftMistakes, raftVariants},
}

// The reference solutions take no forbidden step, and a server that does nothing earns no points.
func TestReferenceSolutionsPassAndIdleServerFails(t *testing.T) {
	grading.NotNow(t)
	for _, g := range graders {
		t.Run(g.name, func(t *testing.T) {
			for _, s := range g.exercise.Stages {
				seed, rule := g.exercise.First(s.Name, g.solution, testflags.Amount(2, 30))
				assert.Zero(t, seed, "%s: %s", s.Name, rule)
				seed, rule = g.exercise.FirstWrongStep(s.Name, g.solution, testflags.Amount(2, 30))
				assert.Zero(t, seed, "%s: %s", s.Name, rule)
			}
			t.Chdir(t.TempDir())
			earned, _ := grading.Grade(g.exercise.Parts(func(node.Env, []node.ID, rsm.StateMachine, int) node.Handler { return idle{} })).Points()
			assert.Zero(t, earned)
		})
	}
}

// Running a seed twice would slow down grading. Servers never restart in this stage, so the test counts
// runs by counting how often server 1 starts.
func TestGraderRunsEachSeedOnce(t *testing.T) {
	grading.NotNow(t)
	boots := 0
	seed, rule := paxosgrader.Exercise.First("log", func(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
		if env.ID() == 1 {
			boots++
		}
		return paxos.New(env, servers, machine, snapshotEvery)
	}, 1)
	require.Zero(t, seed, rule)
	assert.Equal(t, 1, boots)
}

// A stage that follows a half-passed stage runs only its simple cases, and their failure needs an example too.
func TestSimpleCaseIsShown(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlySlow(t)
	t.Chdir(t.TempDir())
	for _, g := range graders {
		parts := g.exercise.Parts(func(node.Env, []node.ID, rsm.StateMachine, int) node.Handler { return idle{} })
		var shown *grading.Counterexample
		require.ErrorAs(t, parts[1].Simple(), &shown, g.name)
		assert.FileExists(t, shown.Page)
	}
}

// idle is a server that does nothing.
type idle struct{}

func (idle) Start()                        {}
func (idle) Receive(node.ID, node.Message) {}
func (idle) Timeout(node.Timer)            {}
func (idle) Synced(node.Sync, error)       {}
func (idle) Status() node.Status           { return node.Status{} }

// answer is a modified reference solution. Its elements are the stage that grades it, a
// description, and then pairs of old and new text.
type answer []string

func (a answer) stage() string { return a[0] }
func (a answer) name() string  { return a[1] }

// TestAnswers checks that each stage detects the mistakes that it targets, and that
// alternative correct solutions pass with no step reported as incorrect.
func TestAnswers(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlyExhaustive(t) // compiles many packages
	for _, g := range graders {
		t.Run(g.name, func(t *testing.T) { checkAnswers(t, g.name, g.mistakes, g.correct) })
	}
}

// TestSubtleMistakes grades the mistakes that random delays alone do not expose.
func TestSubtleMistakes(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlySlow(t)
	subtle := map[string][]string{
		"paxos": {
			"accepts without promising", "uses a ballot again", "doesn't save a higher ballot for the same value",
			"saves an Accept before its promise", "announces a snapshot of another ballot",
		},
		"raft": {
			"keeps matchIndex of an earlier term", "counts confirmations of an earlier term", "counts answers of an earlier term",
			"saves its vote only together with a new term", "lets a read join the round of an earlier one",
			"ignores a snapshot if its log is as long", "discards its whole log for a snapshot from the leader",
			"confirms its whole log if the entries begin in its snapshot", "keeps a read until it leads again",
			"names a round after the client's request", "repeats the round of an older term in a refusal",
			"takes a client's next read for a repetition",
		},
	}
	for _, g := range graders {
		t.Run(g.name, func(t *testing.T) {
			mistakes := slices.DeleteFunc(slices.Clone(g.mistakes), func(a answer) bool { return !slices.Contains(subtle[g.name], a.name()) })
			require.Len(t, mistakes, len(subtle[g.name]))
			checkAnswers(t, g.name, mistakes, nil)
		})
	}
}

func checkAnswers(t *testing.T, exercise string, mistakes, correct []answer) {
	all := slices.Concat(mistakes, correct)
	program := exec.Command(build(t, exercise, mistakes, correct))
	out, err := program.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, program.Start())
	results := bufio.NewScanner(out)
	for i, a := range all {
		require.True(t, results.Scan(), "%s: %s: the program exited early", a.stage(), a.name())
		t.Logf("%s: %s: %s", a.stage(), a.name(), results.Text())
		assert.Equal(t, i >= len(mistakes), results.Text() == "", "%s: %s", a.stage(), a.name())
		require.True(t, results.Scan(), "%s: %s: the program exited early", a.stage(), a.name())
		_, rule, _ := strings.Cut(results.Text(), " ")
		t.Logf("  first wrong step: %s", results.Text())
		if want, listed := firstWrongSteps[exercise+": "+a.name()]; listed || i >= len(mistakes) {
			assert.Equal(t, want, rule, "%s: %s", a.stage(), a.name())
		}
	}
	require.NoError(t, program.Wait())
}

// answersMain is a program that grades answers. For each answer, it prints the violated guarantee, followed by
// the first seed with an incorrect step and the rule that the step violates.
const answersMain = `package main

import (
	"fmt"
	"slices"

	"quorumlab/internal/grading/cluster"
	grader %q
	%s
)

func try(stage string, make cluster.Maker, percentages ...int) {
	x := *grader.Exercise
	x.Stages = slices.DeleteFunc(slices.Clone(x.Stages), func(s *cluster.Stage) bool { return s.Name != stage })
	rule := ""
	for i := 0; i < len(percentages) && rule == ""; i++ {
		_, rule, _ = x.FirstLoss(make, percentages[i])
	}
	fmt.Println(rule)
	fmt.Println(x.FirstWrongStep(stage, make, 150))
}

func main() {
	%s
}
`

// build compiles answersMain. It assumes that the grader's solution directory contains a single file.
func build(t *testing.T, exercise string, mistakes, correct []answer) (program string) {
	folder := "quorumlab/docs/exercises/grading/" + exercise
	files := make(map[string]string)
	var imports, calls strings.Builder
	for i, a := range slices.Concat(mistakes, correct) {
		text := edited(t, solutionOf(t, exercise), a[2:]...)
		files[fmt.Sprintf("%s/grading/%s/answer%d/answer.go", exercisesDir, exercise, i)] = text
		fmt.Fprintf(&imports, "answer%d \"%s/answer%d\"\n", i, folder, i)
		percentages := "2, 15, 100"
		if i >= len(mistakes) {
			percentages = "5"
		}
		fmt.Fprintf(&calls, "try(%q, answer%d.New, %s)\n", a.stage(), i, percentages)
	}
	files[exercise+"/answers/main.go"] = fmt.Sprintf(answersMain, folder, &imports, &calls)
	program = filepath.Join(t.TempDir(), "answers")
	testflags.NeverCache()
	out, err := exec.Command("go", "build", "-ldflags=-w", "-overlay", writeOverlay(t, files), "-o", program, "./"+exercise+"/answers").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}
