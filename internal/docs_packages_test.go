package internal_test

import (
	"go/ast"
	"go/doc"
	"go/doc/comment"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/docs"
)

// standalonePackages lists the libraries that users must be able to learn from a README and go doc.
var standalonePackages = []string{"sim", "raft", "paxos", "mq", "linearizability", "plots"}

func readmeOf(t *testing.T, dir string) docs.Page {
	all := pages(t)
	i := slices.IndexFunc(all, func(p docs.Page) bool { return p.Path == dir+"/README.md" })
	require.GreaterOrEqual(t, i, 0, "%s has no README", dir)
	return all[i]
}

// TestPackageReadmes checks that each README shows a figure and quotes the package's examples.
// TestLinks and TestCopies then verify the figure and the quotation.
func TestPackageReadmes(t *testing.T) {
	for _, dir := range standalonePackages {
		readme := readmeOf(t, dir)
		isFigure := func(l docs.Link) bool { return path.Ext(l.Target) == ".svg" }
		assert.True(t, slices.ContainsFunc(readme.Links(), isFigure), "%s has no figure", readme.Path)
		copies := readme.Marked("copy")
		assert.NotEmpty(t, copies, "%s quotes no example", readme.Path)
		assert.Len(t, copies, len(readme.Code("go")), "%s contains code without a copy comment", readme.Path)
		for _, block := range copies {
			assert.Equal(t, dir+"/example_test.go", block.Argument)
		}
		assert.True(t, isEmbedded(readme.Path), "%s is not embedded; run: go generate .", readme.Path)
	}
}

func TestPackageReadmesCiteExistingNames(t *testing.T) {
	parsers := make(map[string]*comment.Parser)
	for _, dir := range standalonePackages {
		commands := readmeOf(t, dir).Commands("go doc ")
		require.NotEmpty(t, commands, dir)
		for _, c := range commands {
			cited, symbol, _ := strings.Cut(strings.TrimPrefix(c.Words[0], module+"/"), ".")
			if parsers[cited] == nil {
				parsers[cited] = documentation(t, cited).Parser()
			}
			receiver, name, isMethod := strings.Cut(symbol, ".")
			if !isMethod {
				receiver, name = "", symbol
			}
			assert.True(t, parsers[cited].LookupSym(receiver, name), "%s:%d: %s finds nothing", c.Page, c.Line, c.Text)
		}
	}
}

func documentation(t *testing.T, dir string) *doc.Package {
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range sourceNames(t, dir) {
		file, err := parser.ParseFile(positions, name, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		files = append(files, file)
	}
	documented, err := doc.NewFromFiles(positions, files, path.Join(module, dir))
	require.NoError(t, err)
	return documented
}

// The first code block in each of these package comments must be an excerpt from a runnable example.
func TestPackageCommentsQuoteClusterExample(t *testing.T) {
	for dir, file := range map[string]string{
		"raft":  "raft/example_test.go",
		"paxos": "paxos/example_test.go",
		"sim":   "raft/example_test.go",
	} {
		blocks := packageComment(t, dir).Content
		i := slices.IndexFunc(blocks, func(b comment.Block) bool {
			_, isCode := b.(*comment.Code)
			return isCode
		})
		require.GreaterOrEqual(t, i, 0, dir)
		var indented strings.Builder
		for line := range strings.Lines(blocks[i].(*comment.Code).Text) {
			indented.WriteString("\t" + line)
		}
		source, err := os.ReadFile(filepath.Join(root, file))
		require.NoError(t, err)
		examples := strings.ReplaceAll(string(source), "\r\n", "\n")
		assert.True(t, strings.Contains(examples, indented.String()), "%s must contain:\n%s", file, &indented)
	}
}
