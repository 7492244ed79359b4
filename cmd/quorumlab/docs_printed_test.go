package main

import (
	"context"
	"html"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/docs"
	"quorumlab/internal/testing/testflags"
)

// printedBlock is a sample output that can be reproduced only with a running server. It is
// marked with the comment <!-- printed: NAME -->.
type printedBlock struct {
	docs.Block
	page docs.Page
	path string
}

func findPrinted(t *testing.T, page, name string) printedBlock {
	b := printedBlock{path: filepath.Join(root(t), "docs", page)}
	content, err := os.ReadFile(b.path)
	require.NoError(t, err)
	b.page = docs.Page{Path: page, Lines: strings.Split(string(content), "\n")}
	blocks := b.page.Marked("printed")
	i := slices.IndexFunc(blocks, func(block docs.MarkedBlock) bool { return block.Argument == name })
	require.GreaterOrEqual(t, i, 0, "%s has no block %q", page, name)
	b.Block = blocks[i].Block
	return b
}

// script returns the commands above the block, verbatim.
func (b printedBlock) script() (text string) {
	for _, c := range b.page.CommandsAbove(b.Line) {
		text += b.page.Lines[c.Line-1] + "\n"
	}
	return text
}

// compareShape checks that output contains the lines of an abridged block, ignoring their
// numbers. It returns the text that the block should contain, and with -update writes that
// text to the page.
func (b printedBlock) compareShape(t *testing.T, output string) string {
	current, err := docs.Excerpt(b.Text, output)
	require.NoError(t, err, "edit %s:%d. The output is:\n%s", b.page.Path, b.Line, output)
	if *update {
		first := b.Line - 1
		end := first + strings.Count(b.Text, "\n")
		lines := slices.Replace(slices.Clone(b.page.Lines), first, end, strings.TrimSuffix(current, "\n"))
		require.NoError(t, os.WriteFile(b.path, []byte(strings.Join(lines, "\n")), 0o644))
	}
	return current
}

// compare is like compareShape, but requires the block to match exactly, including its numbers.
func (b printedBlock) compare(t *testing.T, output string) {
	current := b.compareShape(t, output)
	if !*update {
		assert.Equal(t, current, b.Text, "%s:%d is out of date; %s", b.page.Path, b.Line, howToUpdate)
	}
}

// TestDocumentedServe checks two samples in the manual: the startup message of a new cluster,
// and the log of a repair after a server has lost its data.
func TestDocumentedServe(t *testing.T) {
	if !*update {
		testflags.OnlySlow(t)
	}
	dir := filepath.Join(t.TempDir(), "data")
	const logTime = `\d{4}/\d\d/\d\d [\d:]+ `
	// asDocumented removes the unwanted pattern from the output, and substitutes the default
	// ports and the directory name that the page uses.
	asDocumented := func(p *serveProcess, unwanted string) string {
		replacements := []string{dir, "data"}
		for _, d := range listenerFlags {
			replacements = append(replacements, p.address(d.Name), d.At("127.0.0.1").Address)
		}
		output := regexp.MustCompile(unwanted).ReplaceAllString(p.output(), "")
		return strings.NewReplacer(replacements...).Replace(output)
	}

	first := startServe(t, currentProgram(t), "--dir", dir)
	greeting := asDocumented(first, `(`+logTime+`|Waiting for).*\n`) // remove the extra lines that appear only on a busy machine
	findPrinted(t, "server/serve.md", "greeting").compare(t, greeting)
	first.stop()

	require.NoError(t, os.RemoveAll(filepath.Join(dir, "2")))
	second := startServe(t, currentProgram(t), "--dir", dir)
	second.await("this server is voting again machine=2\n")
	findPrinted(t, "server/repairs.md", "repair").compare(t, asDocumented(second, logTime))
}

func TestDocumentedClients(t *testing.T) {
	if !*update {
		testflags.OnlySlow(t)
	}
	// Use a single server, so that no client can read from a lagging replica.
	server := startServe(t, currentProgram(t), "--dir", t.TempDir(), "--id", "1", "--peers", peersFlag(freeAddresses(t, 1)))
	for _, c := range []struct{ page, program, protocol, port string }{
		{"server/http.md", "curl", "HTTP", "15672"},
		{"server/mqtt.md", "mosquitto_sub", "MQTT", "1883"},
	} {
		_, port, _ := strings.Cut(server.address(c.protocol), ":")
		t.Run(c.protocol, func(t *testing.T) {
			if _, err := exec.LookPath(c.program); err != nil {
				t.Skip(err)
			}
			b := findPrinted(t, c.page, "clients")
			require.Contains(t, b.script(), c.port)
			ctx, cancel := context.WithTimeout(t.Context(), serveTimeout)
			defer cancel()
			testflags.NeverCache()
			shell := exec.CommandContext(ctx, "sh", "-ec", strings.ReplaceAll(b.script(), c.port, port))
			shell.Env = append(os.Environ(), "no_proxy=*")
			shell.WaitDelay = serveTimeout // in case a client outlives the shell
			out, err := shell.Output()
			require.NoError(t, err, "%s", out)
			b.compare(t, string(out))
		})
	}
}

// A drill uses real processes and is not reproducible, so its figure is never compared.
// With -update, the figure is regenerated.
func TestDocumentedDrill(t *testing.T) {
	testflags.OnlyExhaustive(t)
	b := findPrinted(t, "tools/drill.md", "mosquitto")
	t.Chdir(t.TempDir())
	c := b.page.CommandsAbove(b.Line)[0]
	code, out, complaint := call(c.Words[len(strings.Fields(commandPrefix)):]...)
	if strings.Contains(complaint, "install") {
		t.Skip(complaint)
	}
	require.Equal(t, c.Exit, code, "%s%s", out, complaint)
	b.compareShape(t, out)
	if !*update {
		return
	}
	page, err := os.ReadFile("out/drill-mosquitto-1-report.html")
	require.NoError(t, err)
	image := regexp.MustCompile(`<img src="data:[^,]*,([^"]+)" alt="Latency`).FindSubmatch(page)
	require.NotNil(t, image)
	svg, err := url.PathUnescape(html.UnescapeString(string(image[1])))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(filepath.Dir(b.path), "drill.svg"), []byte(svg), 0o644))
}
