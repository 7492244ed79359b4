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

// maxRecompiledLines limits how many lines of other packages Go may recompile for one package's tests.
// Recompiling this many lines takes about as long as linking an additional test package.
const maxRecompiledLines = 2500

// Go recompiles a package for its white-box tests. It then also recompiles every package that the tests
// import, directly or indirectly, if that package imports the package under test.
func TestWhiteBoxTestsCauseLittleRecompilation(t *testing.T) {
	testflags.OnlySlow(t)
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
		assert.LessOrEqual(t, countLines(t, again), maxRecompiledLines,
			"the tests of %s force Go to recompile %v; move the tests that import these packages", dir, again)
	}
	require.NotZero(t, withWhiteBoxTests)
}

// Go recompiles a generic type's methods in every package that can reach the type through fields or methods.
// A small test takes twice as long to compile if it can reach the generic containers in package mq.
func TestLabImportersDoNotRecompileQueueContainers(t *testing.T) {
	testflags.OnlySlow(t)
	compiled := func(dir string) []byte {
		testflags.NeverCache()
		archive, err := exec.Command("go", "list", "-export", "-f", "{{.Export}}", module+"/"+dir).Output()
		require.NoError(t, err)
		code, err := os.ReadFile(strings.TrimSpace(string(archive)))
		require.NoError(t, err)
		return code
	}
	method := []byte(module + "/mq.(*ordered[go.shape.")
	require.True(t, bytes.Contains(compiled("mq"), method))
	for _, dir := range []string{"scenarios/comparison", "scenarios/conformance", "report"} {
		assert.False(t, bytes.Contains(compiled(dir), method), "a type that %s uses refers to mq.Machine", dir)
	}
}

func isWhiteBox(t *testing.T, name string) bool {
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.PackageClauseOnly)
	require.NoError(t, err)
	return !strings.HasSuffix(file.Name.Name, "_test")
}

// compiledAgain lists the packages that the tests import and that depend on the package under test.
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
