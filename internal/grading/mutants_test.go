package grading_test

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/grading"
	"quorumlab/internal/grading/ending"
	"quorumlab/internal/grading/mutation"
	"quorumlab/internal/testing/testflags"
)

var complete = flag.Bool("complete", false, "grade all mutants, and the correct solutions with all runs")

// subject is an exercise whose solution is mutated.
type subject struct {
	name      string
	functions []string // the functions to mutate; if empty, all methods
	// firstLoss is the body of a function in the exercise's tests. The function performs a given percentage
	// of the runs, and describes the first failure that costs points, or returns an empty string.
	firstLoss string
}

const (
	firstLostStage = `x := *grader.Exercise
		for os.Getenv("snapshot") != "" && x.Stages[0].Snapshots == 0 { // the stages with that limit come first
			x.Stages = append(x.Stages[1:], x.Stages[0])
		}
		stage, rule, after := x.FirstLoss(New, percent)
		if stage == "" {
			return ""
		}
		return fmt.Sprintf("%s: %s, after %.1f %% of the runs", stage, rule, after)`
	firstLostPart = `for _, p := range %s {
			p.Needs = nil
			if !grading.Grade([]grading.Part{p}).Done() {
				return p.Name
			}
		}
		return ""`
)

var subjects = []subject{
	{"raft", nil, firstLostStage},
	{"paxos", nil, firstLostStage},
	{"acceptor", []string{"receivePrepare", "receiveAccept", "restore"}, fmt.Sprintf(firstLostPart, "parts(New, states*percent/100)")},
	{"commit", []string{"Index"}, fmt.Sprintf(firstLostPart, "parts(Index)")},
	{"lease", []string{"Receive", "Acknowledge", "expire"}, fmt.Sprintf(firstLostPart, "parts(exercise, stories*percent/100)")},
}

// TestHardestMutants checks that the ten mutants that took longest to find still lose points.
func TestHardestMutants(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlySlow(t)
	for _, s := range subjects {
		hardest := readNotes(t, s.name)["hard"]
		if len(hardest) == 0 {
			continue
		}
		t.Run(s.name, func(t *testing.T) {
			p := s.start(t)
			for _, name := range hardest {
				p.mustLose(t, name)
			}
		})
	}
}

// TestAllMutants checks that each mutant loses points, unless testdata explains why it is safe.
func TestAllMutants(t *testing.T) {
	grading.NotNow(t)
	if !*complete {
		t.Skip("only with -complete")
	}
	for _, s := range subjects {
		t.Run(s.name, func(t *testing.T) {
			p := s.start(t)
			safe := readNotes(t, s.name)["safe"]
			require.Empty(t, p.grade(t, "", glance), "the unmodified solution must lose no points")
			t.Run("safe", func(t *testing.T) {
				for _, name := range safe {
					assert.Empty(t, p.grade(t, name, glance), "a mutant listed as safe lost points: %s", name)
				}
			})
			t.Run("wrong", func(t *testing.T) {
				for _, name := range p.names {
					if !slices.Contains(safe, name) {
						p.mustLose(t, name)
					}
				}
			})
			t.Logf("%d mutants, of which %d are safe", len(p.names), len(safe))
		})
	}
}

// TestMutantNotes checks that testdata names only existing mutants, and that no mutant that removes a rule
// from the papers is listed as safe.
func TestMutantNotes(t *testing.T) {
	grading.NotNow(t)
	for _, s := range subjects {
		_, names := s.mutate(t)
		notes := readNotes(t, s.name)
		for _, noted := range notes {
			for _, name := range noted {
				assert.True(t, slices.Contains(names, name), "%s has no mutant %q", s.name, name)
			}
		}
		for _, name := range notes["rule"] {
			assert.False(t, slices.Contains(notes["safe"], name), name)
		}
	}
}

// readNotes returns the indented mutant names in testdata, grouped by the first word of their heading.
func readNotes(t *testing.T, exercise string) map[string][]string {
	text, err := os.ReadFile(filepath.Join("testdata", exercise+"-mutants.txt"))
	require.NoError(t, err)
	notes := make(map[string][]string)
	kind := ""
	for line := range strings.Lines(string(text)) {
		word, _, _ := strings.Cut(line, ":")
		switch {
		case line[0] == '\t':
			notes[kind] = append(notes[kind], strings.TrimSpace(line))
		case slices.Contains([]string{"hard", "rule", "safe", "batch", "replaced"}, word):
			kind = word
		}
	}
	return notes
}

func (s subject) mutate(t *testing.T, edits ...string) (program string, names []string) {
	program, names, err := mutation.Program(edited(t, solutionOf(t, s.name), edits...), s.functions...)
	require.NoError(t, err)
	return program, names
}

// server is the source of a test that grades each mutant named on its standard input.
const server = `package %s

import (
	"fmt"
	"testing"

	%s
)

func TestMutants(*testing.T) {
	firstLoss := func(percent int) string {
		%s
	}
	for percent := 0; ; {
		if _, err := fmt.Scan(&mutant, &percent); err != nil {
			return
		}
		fmt.Println(firstLoss(percent))
	}
}
`

// mutants is a running program that contains all mutants of a solution.
type mutants struct {
	names   []string
	input   io.Writer
	results *bufio.Scanner
}

func (s subject) start(t *testing.T) *mutants {
	program, names := s.compile(t)
	return startMutants(t, program, names)
}

// compile applies the edits to the solution, and returns the path of a program that contains all its mutants.
func (s subject) compile(t *testing.T, edits ...string) (program string, names []string) {
	code, names := s.mutate(t, edits...)
	imported := `"quorumlab/docs/exercises/grading"`
	if s.firstLoss == firstLostStage {
		imported = `"os"; grader "quorumlab/docs/exercises/grading/` + s.name + `"`
	}
	program = filepath.Join(t.TempDir(), "mutants")
	overlay := writeOverlay(t, map[string]string{
		filepath.Join(exercisesDir, s.name, s.name+".go"):      code,
		filepath.Join(exercisesDir, s.name, "mutants_test.go"): fmt.Sprintf(server, s.name, imported, s.firstLoss),
	})
	testflags.NeverCache()
	out, err := exec.Command("go", "test", "-c", "-vet=off", "-ldflags=-w", "-overlay", overlay, "-o", program, exercisesDir+"/"+s.name).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program, names
}

func startMutants(t *testing.T, program string, names []string, variables ...string) *mutants {
	run := exec.Command(program, "-test.run=^TestMutants$")
	run.Env = append(os.Environ(), variables...)
	run.Stderr = os.Stderr
	input, err := run.StdinPipe()
	require.NoError(t, err)
	output, err := run.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, run.Start())
	t.Cleanup(func() {
		input.Close()
		assert.NoError(t, run.Wait())
		t.Logf("%v of CPU time", run.ProcessState.UserTime()+run.ProcessState.SystemTime())
	})
	return &mutants{names, input, bufio.NewScanner(output)}
}

// writeOverlay returns an overlay file for the go command, given the files' contents by path.
func writeOverlay(t *testing.T, files map[string]string) string {
	overlay, err := ending.WriteOverlay(t.TempDir(), files)
	require.NoError(t, err)
	return overlay
}

// grade describes the first failure that costs a mutant points, or returns an empty string. If name is
// empty, it grades the unmodified solution.
func (p *mutants) grade(t *testing.T, name string, percent int) string {
	require.True(t, name == "" || slices.Contains(p.names, name), "there is no mutant %q", name)
	fmt.Fprintln(p.input, slices.Index(p.names, name)+1, percent)
	require.True(t, p.results.Scan(), "%s: the program exited early", name)
	return p.results.Text()
}

// glance is a small percentage of the runs that is enough to detect most mutants.
const glance = 2

// mustLose checks that a mutant loses points. To save time, it starts with the first few runs of every stage.
func (p *mutants) mustLose(t *testing.T, name string) {
	for _, percent := range []int{glance, 15} {
		if loss := p.grade(t, name, percent); loss != "" {
			t.Logf("%s\n\tloses %s", name, loss)
			return
		}
	}
	p.mustLoseInFull(t, name)
}

func (p *mutants) mustLoseInFull(t *testing.T, name string) {
	if loss := p.grade(t, name, 100); loss != "" {
		t.Logf("%s\n\tloses %s", name, loss)
		return
	}
	t.Errorf("%s\n\tearns full points: improve the grader, or explain in testdata why the mutant is safe", name)
}
