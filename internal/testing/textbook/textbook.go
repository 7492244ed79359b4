// Package textbook plants bugs in the textbook Raft and Paxos examples by replacing lines of their
// source code, and tests the results.
package textbook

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

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

var keep = flag.String("mistakes", "", "the file in which to keep the program with all mistakes, to run them by hand")

// root is the repository's root directory, relative to a package directly below internal.
const root = "../../.."

// Example is the name of a protocol that has a textbook implementation in examples.
type Example string

// The textbook implementations.
const (
	Raft  Example = "raft"
	Paxos Example = "paxos"
)

// Variant is an example with some lines changed.
type Variant struct {
	Name  string
	Edits []string // an old text, its replacement, the next old text, and so on
}

func (e Example) dir() string { return "examples/textbook" + string(e) }

func (e Example) read(t *testing.T, file string) string {
	text, err := os.ReadFile(filepath.Join(root, e.dir(), file))
	require.NoError(t, err)
	return string(text)
}

// Apply returns the variant's source code. It fails the test unless each old text occurs exactly
// once and the edits change the code.
func (e Example) Apply(t *testing.T, v Variant) string {
	original := e.read(t, string(e)+".go")
	text := original
	for edit := range slices.Chunk(v.Edits, 2) {
		require.Equal(t, 1, strings.Count(text, edit[0]), "%s: %q", v.Name, edit[0])
		text = strings.Replace(text, edit[0], edit[1], 1)
	}
	require.NotEqual(t, original, text, v.Name)
	return text
}

var firstFailure = regexp.MustCompile(`(?m)^.*(seed \d+|According to).*$`)

// Test runs the default test with the paper's rules on each variant in a subtest, and returns the
// names of the variants that passed.
func (e Example) Test(t *testing.T, variants []Variant) (passed []string) {
	program := e.build(t, variants)
	for i, v := range variants {
		t.Run(v.Name, func(t *testing.T) {
			out, passes := run(t, program, fmt.Sprint("TestRules", i), "-test.failfast", "-shrink=false")
			if passes {
				passed = append(passed, v.Name)
				return
			}
			t.Log(strings.TrimSpace(firstFailure.FindString(out)))
		})
	}
	return passed
}

// Question is a change to an example, along with the expected result of the example's own test.
type Question struct {
	Variant
	Loses string // "safety", "liveness", or empty if the test must pass
	// Check examines the output. If it is nil, a failure is not shrunk.
	Check func(t *testing.T, report string)
}

var failedSubtest = regexp.MustCompile(`--- FAIL: \w+/(\w+) `)

// Ask runs the example's own test for each question, as a reader of docs/teaching/what-if.md does.
func (e Example) Ask(t *testing.T, questions []Question) {
	var variants []Variant
	for _, q := range questions {
		variants = append(variants, q.Variant)
	}
	program := e.build(t, variants)
	for i, q := range questions {
		t.Run(q.Name, func(t *testing.T) {
			out, passes := run(t, program, fmt.Sprint("TestVariant", i), fmt.Sprint("-shrink=", q.Check != nil), "-test.v")
			t.Log(out)
			require.Equal(t, q.Loses == "", passes)
			if !passes {
				require.Contains(t, failedSubtest.FindStringSubmatch(out), q.Loses)
			}
			if q.Check != nil {
				q.Check(t, out)
			}
		})
	}
}

// run runs one test in the program, which must reach a verdict.
func run(t *testing.T, program, test string, flags ...string) (output string, passes bool) {
	command := exec.Command(program, append([]string{"-test.run", "^" + test + "$"}, flags...)...)
	command.Dir = t.TempDir()
	command.Env = append(os.Environ(), "XDG_CACHE_HOME="+command.Dir)
	out, err := command.CombinedOutput()
	require.Contains(t, []int{0, 1}, command.ProcessState.ExitCode(), "%s", out)
	require.NotContains(t, string(out), "no verdict:")
	return string(out), err == nil
}

// rulesTest is the default test with the paper's rules, which the examples' own tests do not enforce.
const rulesTest = `
func TestRules%d(t *testing.T) {
	lab.Test(t, lab.Scenario{Protocols: []lab.Protocol{variant.Protocol}})
}
`

// build compiles a copy of the example and its test for each variant, all into one program.
func (e Example) build(t *testing.T, variants []Variant) (program string) {
	absRoot, err := filepath.Abs(root)
	require.NoError(t, err)
	dir := t.TempDir()
	overlay := make(map[string]string)
	add := func(name, text string) {
		file := filepath.Join(dir, fmt.Sprint(len(overlay), ".go"))
		require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
		overlay[filepath.Join(absRoot, e.dir(), name)] = file
	}
	for i, v := range variants {
		copied := fmt.Sprint("variant", i)
		add(copied+"/server.go", e.Apply(t, v))
		add(copied+"/status.go", e.read(t, "status.go"))
		add(copied+"/protocol.go", e.read(t, "protocol.go"))
		add(copied+"_test.go", strings.NewReplacer(
			`"quorumlab/lab"`, fmt.Sprintf("\"quorumlab/lab\"\nvariant \"quorumlab/%s/%s\"", e.dir(), copied),
			"TestTextbook", fmt.Sprint("TestVariant", i),
			":= Protocol", ":= variant.Protocol",
		).Replace(e.read(t, string(e)+"_test.go"))+fmt.Sprintf(rulesTest, i))
	}
	encoded, err := json.Marshal(map[string]any{"Replace": overlay})
	require.NoError(t, err)
	list := filepath.Join(dir, "overlay.json")
	require.NoError(t, os.WriteFile(list, encoded, 0o644))
	program = filepath.Join(dir, "variants.test")
	if *keep != "" {
		program = *keep
	}
	testflags.NeverCache()
	build := exec.Command("go", "test", "-c", "-vet=off", "-tags", "whatif", "-overlay", list, "-o", program, "./"+e.dir())
	build.Dir = absRoot
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}
