package internal_test

import (
	"go/doc"
	"go/doc/comment"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// entryPackages maps each package that users encounter first to the file that runs the example in
// its package comment.
var entryPackages = map[string]string{
	".":               "scenarios/first_test.go",
	"lab":             "scenarios/first_test.go",
	"programs":        "programs/testdata/example/example_test.go",
	"linearizability": "linearizability/example_test.go",
	"mq":              "mq/example_test.go",
	"mq/mqtest":       "mq/mqtest/example_test.go",
}

// Each of these package comments begins with an example, which must be a copy of a test so that it is
// known to work.
func TestPackageCommentsStartWithTestedExample(t *testing.T) {
	runs := regexp.MustCompile(`(?s)^func Test|^func Example.*// Output:`)
	for dir, file := range entryPackages {
		t.Run(dir, func(t *testing.T) {
			blocks := packageComment(t, dir).Content
			require.Greater(t, len(blocks), 2)
			example, ok := blocks[1].(*comment.Code)
			require.True(t, ok, "the first paragraph must be followed by an example")
			assert.Regexp(t, runs, example.Text, "the example must be a function that go test runs")

			source, err := os.ReadFile(filepath.Join(root, file))
			require.NoError(t, err)
			tests := strings.ReplaceAll(string(source), "\r\n", "\n")
			for _, block := range blocks {
				if code, ok := block.(*comment.Code); ok && runs.MatchString(code.Text) {
					assert.True(t, strings.Contains(tests, "\n"+code.Text), "%s must contain the example:\n%s", file, code.Text)
				}
			}
		})
	}
}

// Each name in the first list of lab's package comment must have a runnable example.
func TestCoreLabNamesHaveExamples(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root, "lab", "doc.go"))
	require.NoError(t, err)
	file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, "lab", "example_test.go"), nil, parser.ParseComments)
	require.NoError(t, err)
	shown := []string{"Test", "Scenario.RunScript"} // these need a testing.T, so their examples are in the package comment
	for _, example := range doc.Examples(file) {
		if example.Output != "" {
			shown = append(shown, strings.ReplaceAll(example.Name, "_", "."))
		}
	}
	listed := regexp.MustCompile(`(?m)^//   - \[(\S+)\]`).FindAllStringSubmatch(string(text), -1)
	require.NotEmpty(t, listed)
	for _, name := range listed {
		assert.Contains(t, shown, name[1])
	}
}

func packageComment(t *testing.T, dir string) *comment.Doc {
	var text string
	for _, name := range sourceNames(t, dir) {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.PackageClauseOnly|parser.ParseComments)
		require.NoError(t, err)
		text += file.Doc.Text()
	}
	return new(comment.Parser).Parse(text)
}
