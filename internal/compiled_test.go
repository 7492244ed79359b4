package internal_test

import (
	"bytes"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// mostLinesAgain is how many lines of other packages the tests of one package may make Go compile again.
// Fewer lines take about as long as linking a further test package would.
const mostLinesAgain = 2500

// Go compiles a package again for its white-box tests. It then also compiles each package again that
// its tests import, directly or not, and that imports it.
func TestPackagesAreCompiledOnce(t *testing.T) {
	graph := importGraph(t)
	withWhiteBoxTests := 0
	for dir := range graph {
		tests, err := filepath.Glob(filepath.Join(root, dir, "*_test.go"))
		require.NoError(t, err)
		if !slices.ContainsFunc(tests, func(name string) bool { return isWhiteBox(t, name) }) {
			continue
		}
		withWhiteBoxTests++
		again := graph.compiledAgain(dir, importPaths(t, tests...))
		assert.LessOrEqual(t, countLines(t, again), mostLinesAgain,
			"the tests of %s make Go compile %v again; move the tests that import these", dir, again)
	}
	require.NotZero(t, withWhiteBoxTests)
}

// Go compiles the methods of a generic type again in each package that can reach it, through the fields and
// methods of the types that it uses. With the containers of the queue, a small test takes twice as long to compile.
func TestUsersOfLabCompileNoContainers(t *testing.T) {
	testflags.OnlySlow(t)
	compiled := func(dir string) []byte {
		archive, err := exec.Command("go", "list", "-export", "-f", "{{.Export}}", module+"/"+dir).Output()
		require.NoError(t, err)
		code, err := os.ReadFile(strings.TrimSpace(string(archive)))
		require.NoError(t, err)
		return code
	}
	method := []byte(module + "/mq.(*ordered[go.shape.")
	require.True(t, bytes.Contains(compiled("mq"), method))
	for _, dir := range []string{"scenarios/comparison", "scenarios/conformance", "report"} {
		assert.False(t, bytes.Contains(compiled(dir), method), "a type that %s uses leads to mq.Machine", dir)
	}
}

func isWhiteBox(t *testing.T, name string) bool {
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.PackageClauseOnly)
	require.NoError(t, err)
	return !strings.HasSuffix(file.Name.Name, "_test")
}

// compiledAgain lists the packages that lie between the imports of some tests and the package that they test.
func (g graph) compiledAgain(tested string, imports []string) (again []string) {
	for _, imported := range imports {
		if start, ours := strings.CutPrefix(imported, module+"/"); ours {
			again = append(again, g.reachable(start)...)
		}
	}
	slices.Sort(again)
	return slices.DeleteFunc(slices.Compact(again), func(dir string) bool {
		return dir == tested || !slices.Contains(g.reachable(dir), tested)
	})
}

func countLines(t *testing.T, dirs []string) (lines int) {
	for _, dir := range dirs {
		for _, name := range sourceNames(t, dir) {
			text, err := os.ReadFile(name)
			require.NoError(t, err)
			lines += bytes.Count(text, []byte("\n"))
		}
	}
	return lines
}
