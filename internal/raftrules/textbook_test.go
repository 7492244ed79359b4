package raftrules_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

var keepMistakes = flag.String("mistakes", "", "the file for the program with all mistakes, to run them by hand")

const textbook = "scenarios/testdata/textbook"

// TestDefaultFindsMistakes runs the default test of the textbook Raft with each mistake.
func TestDefaultFindsMistakes(t *testing.T) {
	testflags.OnlyNightly(t)
	all := slices.Concat(hardMistakes, mistakes)
	program := buildMistakes(t, all)
	firstFailure := regexp.MustCompile(`(?m)^.*(seed \d+|Raft paper).*$`)
	var missed []string
	for i, m := range all {
		t.Run(m.name, func(t *testing.T) {
			run := exec.Command(program, "-test.run", fmt.Sprintf("^TestMistake%d$", i), "-test.failfast", "-shrink=false")
			run.Dir = t.TempDir()
			run.Env = append(os.Environ(), "XDG_CACHE_HOME="+run.Dir)
			out, err := run.CombinedOutput()
			if err == nil {
				assert.GreaterOrEqual(t, i, len(hardMistakes), "it is not found")
				missed = append(missed, m.name)
				return
			}
			require.Equal(t, 1, run.ProcessState.ExitCode(), "%s", out)
			require.NotContains(t, string(out), "no verdict:")
			t.Logf("%s %s", m.report, strings.TrimSpace(string(firstFailure.Find(out))))
		})
	}
	t.Logf("missed: %q", missed)
	assert.LessOrEqual(t, 20*len(missed), len(mistakes), "the default test must find 95 %")
}

// TestMistakesApply notices at once if a change of the textbook Raft has lost a line that a mistake replaces.
func TestMistakesApply(t *testing.T) {
	for _, m := range slices.Concat(hardMistakes, mistakes) {
		assert.NotEqual(t, readTextbook(t, "raft.go"), m.apply(t))
	}
}

func readTextbook(t *testing.T, file string) string {
	text, err := os.ReadFile(filepath.Join("..", "..", textbook, file))
	require.NoError(t, err)
	return string(text)
}

func (m mistake) apply(t *testing.T) string {
	text := readTextbook(t, "raft.go")
	for edit := range slices.Chunk(m.edits, 2) {
		require.Equal(t, 1, strings.Count(text, edit[0]), "%s: %q", m.name, edit[0])
		text = strings.Replace(text, edit[0], edit[1], 1)
	}
	return text
}

// buildMistakes compiles a copy of the textbook Raft and its test for each mistake, all into one program.
func buildMistakes(t *testing.T, all []mistake) (program string) {
	root, err := filepath.Abs(filepath.Join("..", ".."))
	require.NoError(t, err)
	dir := t.TempDir()
	overlay := make(map[string]string)
	add := func(name, text string) {
		file := filepath.Join(dir, fmt.Sprint(len(overlay), ".go"))
		require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
		overlay[filepath.Join(root, textbook, name)] = file
	}
	for i, m := range all {
		copied := fmt.Sprint("mistake", i)
		add(copied+"/raft.go", m.apply(t))
		add(copied+"/status.go", readTextbook(t, "status.go"))
		add(copied+"/protocol.go", readTextbook(t, "protocol.go"))
		add(copied+"_test.go", strings.NewReplacer(
			`"quorumlab/lab"`, fmt.Sprintf("\"quorumlab/lab\"\nmistake \"quorumlab/%s/%s\"", textbook, copied),
			"TestTextbook", fmt.Sprint("TestMistake", i),
			"{Protocol}", "{mistake.Protocol}",
		).Replace(readTextbook(t, "raft_test.go")))
	}
	encoded, err := json.Marshal(map[string]any{"Replace": overlay})
	require.NoError(t, err)
	list := filepath.Join(dir, "overlay.json")
	require.NoError(t, os.WriteFile(list, encoded, 0o644))
	program = filepath.Join(dir, "mistakes.test")
	if *keepMistakes != "" {
		program = *keepMistakes
	}
	build := exec.Command("go", "test", "-c", "-vet=off", "-overlay", list, "-o", program, "./"+textbook)
	build.Dir = root
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}
