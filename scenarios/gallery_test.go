package scenarios_test

// This file contains the helpers that run the gallery's studies and keep docs/gallery up to date.
// To regenerate the page, run:
//
//	go test ./scenarios -run Gallery -update

import (
	"cmp"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/legible"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/plots"
	"quorumlab/scenarios/comparison"
)

const ms = time.Millisecond

var update = flag.Bool("update", false, "regenerate the gallery page and its figures")

// galleryViews lists the additional figures that the page shows for each study, in order.
var galleryViews = map[string][]string{
	"TestGalleryElection": {"breakdown", "distribution", "timeline"},
	"TestGalleryQuorums":  {"breakdown-gap"},
}

// viewCaptions contains the caption of each additional figure, by file name.
var viewCaptions = map[string]string{
	"election-breakdown.svg":    "Split votes account for the difference between Raft and Paxos, which disappears if only one server at a time can become a candidate.",
	"election-distribution.svg": "The median time without a leader is similar for Raft and Paxos, but split votes give Raft a longer tail.",
	"election-timeline.svg":     "Most runs elect a leader at the first attempt. Each later step in Raft's curve is another attempt after a split vote.",
	"quorums-breakdown-gap.svg": "With any write quorum other than three, the cluster spends most of the outage waiting for the crashed servers to restart.",
}

// gallery is like comparison.Test, but defaults to 20 seeds and checks that the study's figures in
// docs/gallery are up to date.
func gallery(t *testing.T, s comparison.Study) *comparison.Results {
	t.Helper()
	skipUnlessRequested(t)
	parallel(t)
	s.Seeds = cmp.Or(s.Seeds, 20)
	if testflags.Given("seed") || testflags.Given("seeds") {
		s.FirstSeed, s.Seeds = firstSeed(), max(3, cmp.Or(testflags.Seeds, s.Seeds))
		s.Subtitle = "" // it quotes the results of the usual seeds
		return comparison.Test(t, s)
	}
	results := comparison.Test(t, s)
	results.Command = fmt.Sprintf("go test ./scenarios -run %s -artifacts", t.Name())
	if testflags.Slow() || *update {
		assertQuotedValuesAreLabelled(t, s.Subtitle, results.Figure())
	}
	kept := 0
	for _, picture := range append(results.Views(), comparison.Picture{Figure: results.Figure()}) {
		svg, err := picture.Figure.SVG()
		require.NoError(t, err)
		name := figureOf(t.Name(), picture.Name)
		assert.Len(t, picture.Figure.Pages(), 1, "%s must fit on one slide", name)
		legible.Check(t, name, svg)
		legible.CheckOnSlides(t, name, picture.Figure, picture.Figure.Caption)
		if picture.Name == "" || slices.Contains(galleryViews[t.Name()], picture.Name) {
			keepInDocs(t, name, string(svg))
			kept++
		}
	}
	assert.Equal(t, 1+len(galleryViews[t.Name()]), kept, "the study does not produce every figure in galleryViews")
	return results
}

var quotedValue = regexp.MustCompile(`(\d+) (ms|operations/s)`)

// assertQuotedValuesAreLabelled checks the measurements in a subtitle that the author wrote, because a
// study labels a point only if the subtitle quotes its value.
func assertQuotedValuesAreLabelled(t *testing.T, subtitle string, f *plots.Figure) {
	var labels []string
	for _, curve := range f.Charts[0].Curves {
		for _, l := range curve.Labels {
			labels = append(labels, strings.TrimPrefix(l.Text, "≥ "))
		}
	}
	for _, match := range quotedValue.FindAllStringSubmatch(subtitle, -1) {
		assert.Contains(t, labels, match[1], "the subtitle must quote a measured value")
	}
}

// skipUnlessRequested keeps the gallery out of the default test suite.
func skipUnlessRequested(t *testing.T) {
	t.Helper()
	askedFor := flag.Lookup("test.run").Value.String() != "" || testflags.Artifacts() || *update
	if !askedFor && !testflags.Slow() {
		t.Skip("requires -run Gallery, -artifacts or QUORUMLAB_SLOW=1")
	}
}

// with returns a copy of s with the given settings applied.
func with(t *testing.T, s lab.Scenario, settings ...string) lab.Scenario {
	s, err := s.With(settings...)
	require.NoError(t, err)
	return s
}

// named returns the built-in scenario with the given name.
func named(t *testing.T, name string) lab.Scenario {
	s, err := lab.ByName(name)
	require.NoError(t, err)
	return s
}

// assertNear checks that a prediction lies within twice the confidence interval of an estimate. The
// plain 95% interval would reject one correct prediction in twenty.
func assertNear(t *testing.T, predicted float64, e comparison.Estimate) {
	t.Helper()
	assert.False(t, math.IsInf(e.High, 1), "the estimate is unstable or only a lower bound: %v", e)
	assert.InDelta(t, predicted, e.Value, e.High-e.Low, "measured: %v", e)
}

// figureOf returns the file name of a test's figure in docs/gallery. An empty view selects the main
// figure.
func figureOf(test, view string) string {
	words := regexp.MustCompile(`[A-Z][a-z]*`).FindAllString(strings.TrimPrefix(test, "TestGallery"), -1)
	return strings.TrimSuffix(strings.ToLower(strings.Join(append(words, view), "-")), "-") + ".svg"
}

// keepInDocs rewrites a gallery file if -update is set, and checks that the file is up to date if
// slow tests are enabled. Otherwise it does nothing, so that users can experiment with the studies
// without failing the test.
func keepInDocs(t *testing.T, name, content string) {
	path := filepath.Join("..", "docs", "gallery", name)
	switch {
	case *update:
		require.NoError(t, os.WriteFile(path, []byte(content), 0o644))
	case testflags.Slow():
		kept, err := os.ReadFile(path)
		require.NoError(t, err)
		assert.True(t, string(kept) == content, "%s is out of date; run go test ./scenarios -run Gallery -update and review the changes", path)
	}
}

const galleryIntroduction = `# Gallery

This page collects ready-made plots and [sequence diagrams](#sequence-diagrams). Each plot comes from a [study](../guide/studies.md), written as a Go test that you can copy. Thin dotted lines show [theoretical predictions](../../scenarios/gallery_formulas_test.go). The following command writes every plot as SVG, PNG and PDF:

` + "```" + `
go test ./scenarios -run Gallery -v -artifacts
` + "```\n"

// TestGalleryPage generates the gallery page from the tests' source, so that the page makes only
// claims that the tests verify.
func TestGalleryPage(t *testing.T) {
	page := galleryIntroduction
	for _, file := range []string{"gallery_consensus_test.go", "gallery_queues_test.go", "gallery_logs_test.go"} {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments)
		require.NoError(t, err)
		for _, declaration := range parsed.Decls {
			test, ok := declaration.(*ast.FuncDecl)
			if !ok || !strings.HasPrefix(test.Name.Name, "TestGallery") {
				continue
			}
			question, answer, _ := strings.Cut(test.Doc.Text(), "\n\n")
			require.True(t, strings.HasSuffix(question, "?"), "the comment of %s must begin with a question", test.Name)
			answer = strings.Join(strings.Fields(answer), " ")
			page += fmt.Sprintf("\n## %s\n\n![%[1]s](%s)\n\n%s\n\n", question, figureOf(test.Name.Name, ""), answer)
			for _, view := range galleryViews[test.Name.Name] {
				kind, _, _ := strings.Cut(view, "-")
				figure := figureOf(test.Name.Name, view)
				require.NotEmpty(t, viewCaptions[figure], "add a caption for %s to viewCaptions", figure)
				page += fmt.Sprintf("![A %s of the same runs](%s)\n\n%s\n\n", kind, figure, viewCaptions[figure])
			}
			page += fmt.Sprintf("Source: [%s](../../scenarios/%s)\n", test.Name.Name, file)
		}
	}
	keepInDocs(t, "README.md", page+diagramSection())
}
