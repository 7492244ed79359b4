package internal_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// own declares the user's code that the manual's snippets refer to as New, Server and Protocol.
const own = `package mine

import (
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

var Protocol lab.Protocol

type Server struct {
	node.Handler
	Term uint64
}

func New(env node.Env, members []node.ID, machine rsm.StateMachine) *Server { return &Server{} }
`

// imports lists the imports to add to snippets that omit them.
var imports = map[string]string{
	"testing.": "testing", "lab.": "quorumlab/lab", "report.": "quorumlab/report", "node.": "quorumlab/node", "rsm.": "quorumlab/rsm",
	"naive.": "quorumlab/examples/naive", "explore.": "quorumlab/scenarios/explore", "fmt.": "fmt", "sim.": "quorumlab/sim",
	"programs.": "quorumlab/programs", "comparison.": "quorumlab/scenarios/comparison", "time.": "time",
}

// TestGoCode checks that the manual's Go snippets compile.
func TestGoCode(t *testing.T) {
	testflags.OnlySlow(t)
	folder := t.TempDir()
	absolute, err := filepath.Abs(root)
	require.NoError(t, err)
	replace, packages, from := make(map[string]string), []string{}, []string{}
	put := func(name, content string) {
		file := filepath.Join(folder, fmt.Sprint(len(replace)))
		require.NoError(t, os.WriteFile(file, []byte(content), 0o644))
		replace[filepath.Join(absolute, "snippets", name)] = file
	}
	for _, p := range pages(t) {
		if p.Path == "docs/gallery/README.md" || p.Path == "docs/course/q5-real-code.md" {
			continue // these pages quote files that compile, and other tests verify the quotations
		}
		for _, block := range p.Code("go") {
			if strings.HasPrefix(p.Lines[block.Line-3], "<!-- copy: ") {
				continue // TestCopies compares it with a file that compiles
			}
			number := fmt.Sprint(len(packages))
			packages = append(packages, "./snippets/"+number)
			from = append(from, fmt.Sprintf("snippets/%s is %s:%d", number, p.Path, block.Line))
			if !strings.HasPrefix(block.Text, "package ") {
				head := "package mine\n"
				for use, path := range imports {
					if strings.Contains(block.Text, use) {
						head += fmt.Sprintf("import %q\n", path)
					}
				}
				block.Text = head + block.Text
			}
			if strings.HasPrefix(block.Text, "package mine\n") { // snippets in any other package are complete programs
				put(number+"/own.go", own)
			}
			put(number+"/shown.go", block.Text)
		}
	}
	require.NotEmpty(t, packages)
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	require.NoError(t, err)
	file := filepath.Join(folder, "overlay.json")
	require.NoError(t, os.WriteFile(file, overlay, 0o644))
	testflags.NeverCache()
	c := exec.Command("go", append([]string{"build", "-overlay", file}, packages...)...)
	c.Dir = absolute
	output, err := c.CombinedOutput()
	assert.NoError(t, err, "%s\n%s", output, strings.Join(from, "\n"))
}
