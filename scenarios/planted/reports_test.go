package planted_test

import (
	"cmp"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/slide"
	"quorumlab/internal/narrative/diagramdata"
	"quorumlab/internal/narrative/sequence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/digits"
	"quorumlab/internal/tools/patched"
	"quorumlab/lab"
	"quorumlab/scenarios/planted"
)

var checksReports = flag.Bool("reports", false, "check the reports of the bugs that violate Replicas Agree, which takes minutes")

// disagreements lists the bugs for which results.md reports Replicas Agree, and their protocols.
var disagreements = map[string]lab.Protocol{
	"commit-previous-term":                lab.Raft,
	"vote-without-log-check":              lab.Raft,
	"hole-applied-over":                   lab.Paxos,
	"old-snapshot-installed":              lab.Paxos,
	"reports-of-an-earlier-configuration": lab.Paxos,
	"snapshot-forgets-sessions":           lab.Paxos,
	"votes-outlive-their-configuration":   lab.Paxos,
	"wal-truncates-at-corruption":         lab.Paxos,
}

// bugVariable is the environment variable that enables one of the bugs in a program from buildWithAll.
const bugVariable = "QUORUMLAB_PLANTED_BUG"

// TestDisagreementReports checks that the first line, the timeline, the table of logs and the diagram of
// each bug's report describe the same conflict.
func TestDisagreementReports(t *testing.T) {
	all, err := planted.All()
	require.NoError(t, err)
	bugs := slices.DeleteFunc(all, func(b planted.Bug) bool { return disagreements[b.Name].Name == "" })
	require.Len(t, bugs, len(disagreements))
	if name := os.Getenv(bugVariable); name != "" {
		checkDisagreement(t, bugs[slices.IndexFunc(bugs, func(b planted.Bug) bool { return b.Name == name })])
		return
	}
	if !*checksReports {
		t.Skip("only with -reports")
	}
	program := buildWithAll(t, bugs)
	for _, b := range bugs {
		t.Run(b.Name, func(t *testing.T) {
			test := exec.Command(program, "-test.run", "^TestDisagreementReports$", "-test.v")
			test.Env = append(os.Environ(), bugVariable+"="+b.Name)
			out, err := test.CombinedOutput()
			t.Logf("%s", out)
			require.NoError(t, err)
		})
	}
}

// buildWithAll compiles this package's tests with all the bugs, which is much faster than a build for each.
// Each function that a bug changes starts with the changed body, under a condition on bugVariable.
func buildWithAll(t *testing.T, bugs []planted.Bug) (program string) {
	files := make(patched.Files)
	for _, b := range bugs {
		changed, err := b.Apply(root)
		require.NoError(t, err)
		for name, buggy := range changed {
			original, err := os.ReadFile(filepath.Join(root, name))
			require.NoError(t, err)
			text := string(original)
			if earlier := files[name]; earlier != nil {
				text = string(earlier)
			}
			_, correct := functionsIn(t, original)
			packageName, functions := functionsIn(t, buggy)
			for signature, f := range functions {
				switch before, exists := correct[signature]; {
				case !exists:
					text += "\n" + signature + f.body + "}\n"
				case f != before:
					if !f.hasResults {
						f.body += "\nreturn\n"
					}
					text = strings.Replace(text, signature, fmt.Sprintf("%s\nif plantedBug == %q {%s}\n", signature, b.Name, f.body), 1)
				}
			}
			files[name] = []byte(text)
			const declaration = "package %s\n\nimport \"os\"\n\nvar plantedBug = os.Getenv(%q)\n"
			files[path.Join(path.Dir(name), "planted_bug.go")] = fmt.Appendf(nil, declaration, packageName, bugVariable)
		}
	}
	dir := t.TempDir()
	overlay, err := files.WriteOverlay(root, dir)
	require.NoError(t, err)
	program = filepath.Join(dir, "planted.test")
	testflags.NeverCache()
	out, err := exec.Command("go", "test", "-c", "-vet=off", "-overlay", overlay, "-o", program, ".").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}

// function is the source code of a function.
type function struct {
	body       string // without its braces
	hasResults bool
}

// functionsIn returns a file's functions, keyed by their source code up to and including the opening brace.
func functionsIn(t *testing.T, source []byte) (packageName string, functions map[string]function) {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	require.NoError(t, err)
	text := func(from, to token.Pos) string { return string(source[from-file.FileStart : to-file.FileStart]) }
	functions = make(map[string]function)
	for _, declaration := range file.Decls {
		if f, ok := declaration.(*ast.FuncDecl); ok {
			functions[text(f.Pos(), f.Body.Lbrace+1)] = function{text(f.Body.Lbrace+1, f.Body.Rbrace), f.Type.Results != nil}
		}
	}
	return file.Name.Name, functions
}

// checkDisagreement finds a run in which the enabled bug violates Replicas Agree, and checks its report
// before and after shrinking.
func checkDisagreement(t *testing.T, b planted.Bug) {
	s, err := lab.ByName(b.Scenario)
	require.NoError(t, err)
	s, err = s.With(b.Set...)
	require.NoError(t, err)
	s, p := s.OutsideOnly(), disagreements[b.Name]
	found := lab.Hunt(t.Context(), s, []lab.Protocol{p}, 1, lab.Budget{Runs: 5000}, func(c lab.Class) bool { return c.Invariant == lab.ReplicasAgree })
	require.NotNil(t, found.Caught, "no seed violates %s", lab.ReplicasAgree)
	checkReport(t, found.Caught)
	// The default control would also contain a bug that is in a shared package.
	s = s.WithControl(func(lab.Replay) (bool, error) { return true, nil })
	small, _, err := lab.Shrink(t.Context(), found.Caught.Freeze(), s, p, lab.Budget{Runs: 150}, nil)
	require.NoError(t, err)
	checkReport(t, small.Run(s, p))
}

var (
	logConflict = regexp.MustCompile(`^Replicas Agree: (\w+ (\d+)) is (\w+) as (.+) on (S\d+) at (\S+ s), but as (.+) on (S\d+) at (\S+ s)\.`)
	divergence  = regexp.MustCompile(`(S\d+) applies "([^"]+)" from (\w+ \d+) at (\S+ s)`)
	quoted      = regexp.MustCompile(`"([^"]+)"`)
	wrappedLine = regexp.MustCompile(`\n {10,}`)
)

// checkReport checks that all parts of a report contain the values, servers and times in its first line.
func checkReport(t *testing.T, r *lab.Result) {
	report := r.Account()
	t.Log(report)
	first, rest, _ := strings.Cut(report, "\n")
	timeline, table, _ := strings.Cut(rest, "\nLogs at ")
	timeline = wrappedLine.ReplaceAllString(timeline, " ")
	table, _, _ = strings.Cut(table, "\n\n")
	assert.True(t, strings.HasPrefix(r.DescribeViolation(), strings.TrimSuffix(first, ".")), "the saved report must start with the same line")

	diagram := diagramOf(t, r)
	assert.Equal(t, first, diagram.Runs[0].Violation.Summary)
	slides := slide.Layout(diagram)
	stated := logConflict.FindStringSubmatch(first)
	if stated == nil { // the logs agree, but a server skipped or repeated a command
		applications := divergence.FindAllStringSubmatch(first, -1)
		require.Len(t, applications, 2)
		for _, a := range applications {
			server, value, entry, at := a[1], regexp.QuoteMeta(a[2]), a[3], a[4]
			assert.Regexp(t, fmt.Sprintf(`%s  .*%s applies %s .*from %s\.`, at, server, value, entry), timeline)
			assert.Regexp(t, fmt.Sprintf(`(?s)%s\b.*%s.*%s`, entry, server, value), table)
			assert.Contains(t, labelsIn(slides), []sequence.Line{{Bold: server + " applies"}, {Plain: a[2]}, {Plain: entry}})
		}
		return
	}
	index, err := strconv.ParseUint(stated[2], 10, 64)
	require.NoError(t, err)
	cells, points := drawnIn(slides, index)
	for _, value := range quoted.FindAllStringSubmatch(first, 2) {
		assert.Contains(t, timeline, value[1])
		assert.Contains(t, table, value[1])
		assert.Contains(t, cells, value[1])
	}
	entry, verb := stated[1], stated[3]
	assert.Regexp(t, `(?s)^`+stated[9]+`.*`+entry+`\b`, table)
	for _, decision := range [][]string{stated[5:7], stated[8:10]} {
		server, at := decision[0], decision[1]
		assert.Regexp(t, fmt.Sprintf(`%s  .*%s.* (marks %s as %s|applies %[3]s|restarts)`, at, server, entry, verb), timeline)
		assert.Contains(t, points, server+" at "+at)
	}
}

// drawnIn returns the commands that the slides' logs show at index. It also returns the events on the
// lifelines, in the form "S1 at 0.250 s".
func drawnIn(slides []*slide.Slide, index uint64) (commands, points []string) {
	for _, s := range slides {
		p := s.Panels[0]
		shown := []*sequence.Logs{&p.Before, &p.After}
		for _, c := range p.Columns {
			shown = append(shown, cmp.Or(c.Logs, new(sequence.Logs)))
		}
		for _, logs := range shown {
			for row := range maps.Values(logs.Cells) {
				for i, cell := range row {
					if logs.Indexes[i] == index {
						commands = append(commands, cell.Command)
					}
				}
			}
		}
		for _, point := range p.Points {
			points = append(points, fmt.Sprintf("S%d at %s", point.Machine, digits.Timestamp(point.At)))
		}
	}
	return commands, points
}

// labelsIn returns the labels above the slides' columns.
func labelsIn(slides []*slide.Slide) (labels [][]sequence.Line) {
	for _, s := range slides {
		for _, c := range s.Panels[0].Columns {
			labels = append(labels, c.Top)
		}
	}
	return labels
}

// diagramCapture is a renderer that only keeps the diagram that it receives.
type diagramCapture struct {
	lab.Renderer
	diagram diagramdata.Diagram
}

func (c *diagramCapture) DiagramAt(d diagramdata.Diagram, _, _ float64) ([]diagramdata.File, error) {
	c.diagram = d
	return nil, nil
}

func diagramOf(t *testing.T, r *lab.Result) diagramdata.Diagram {
	capture := new(diagramCapture)
	lab.RegisterRenderer(capture)
	_, err := lab.SequenceDiagram(300, 0, r)
	require.NoError(t, err)
	return capture.diagram
}

func (*diagramCapture) CheckEpisode(run *diagramdata.Run, from time.Duration) error {
	return sequence.CheckEpisode(run, from)
}
