package resultpage

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestIndexHasOneShortEntryPerTest(t *testing.T) {
	var entries []*entry
	var want []string
	for i := range 25 {
		s := &section{Package: "p", Test: fmt.Sprint("Test", i), Line: i, Verdict: Passed, Calls: []*Part{{Name: "title"}}}
		entries = append(entries, &entry{section: s, row: renderRow(s)})
		want = append(want, s.Test)
	}
	index := func() []string {
		return find(find(string(renderPage(entries, 0)), `(?s)<nav>(.*)</nav>`)[0], `>([^<\s][^<]*)<`)
	}
	assert.Equal(t, want, index())

	entries = entries[:3]
	entries[2].Package, entries[2].Verdict = "q", Failed
	entries[2].row = renderRow(entries[2].section)
	assert.Equal(t, []string{"q", "Test2", "failed", "p", "Test0", "Test1"}, index())
}

func TestTitleAppearsOnce(t *testing.T) {
	const title = "Raft &amp; Paxos"
	for svg, isInFigure := range map[string]bool{
		`<text x="1">Raft &amp; Paxos</text><text>seed 1</text>`: true,
		`<text>Raft &amp;</text><text>Paxos</text>`:              true,
		`<text>Raft &amp; Pa…</text>`:                            false,
		`<desc>Raft &amp; Paxos</desc><text>Latency</text>`:      false,
	} {
		for _, v := range []Verdict{Passed, Failed} {
			root := t.TempDir()
			s := sample(t, root+"/1", "A", v)
			s.Calls[0].Name = "Raft & Paxos"
			require.NoError(t, os.WriteFile(root+"/1/sequence.svg", []byte(svg), 0o644))
			page := add(t, root, s)
			assert.Equal(t, 1, strings.Count(page, title), svg)
			assert.Equal(t, v == Failed || !isInFigure, strings.Contains(page, "<h3>"+title), svg)
		}
	}
}

func TestSourceLinesAppearOnce(t *testing.T) {
	file := filepath.Join(t.TempDir(), "a_test.go")
	require.NoError(t, os.WriteFile(file, []byte(strings.Repeat("code\n", 40)), 0o644))
	const call = 15
	for stop := 5; stop <= 25; stop++ {
		a := &assertion{Source: site{file, call}.excerpt(), StoppedAt: site{file, stop}.excerpt()}
		var w sectionWriter
		w.assertion(a)
		w.assertion(a) // a second protocol reports the same assertion
		var want []string
		for n := range 40 {
			if n == call || n == stop {
				want = append(want, fmt.Sprint("→ ", n))
			} else if strings.Contains(a.Source+a.StoppedAt, fmt.Sprintf(" %d  code", n)) {
				want = append(want, fmt.Sprint(" ", n))
			}
		}
		assert.ElementsMatch(t, want, find(w.String(), `(→?) +(\d+)  code`))
		assert.Len(t, find(w.String(), `a_test.go:\d+`), 4)
	}
	first, _ := mergeExcerpts("a.go:1\n→    1  x", "b.go:1\n→    1  y")
	assert.Contains(t, first, "x", "different files do not overlap")
}

func TestOnlyRepeatedExpectedViolationsAreCollapsed(t *testing.T) {
	verdicts := []Verdict{Passed, Expected, NoVerdict, Failed}
	for _, first := range verdicts {
		for _, second := range verdicts {
			for _, earlier := range []*execution{nil, {}} {
				raft, paxos := &Part{Name: "raft"}, &Part{Name: "paxos", Earlier: earlier}
				raft.Report(first, "report of raft")
				paxos.Report(second, "report of paxos")
				s := &section{Verdict: Failed, Calls: []*Part{{Protocols: []*Part{raft, paxos}}}}
				page := string(renderSection("", s, nil))
				var want []string
				if first == Expected && second == Expected && earlier == nil {
					want = []string{"paxos"}
				}
				assert.Equal(t, want, find(page, `(?s)<details>.*?report of (\w+)`))
				assert.Equal(t, 2, strings.Count(page, "report of"))
				assert.Equal(t, []string{" failed"}, headings(page))
			}
		}
	}
}

func TestCaptionOfOtherFigureIsItsTitle(t *testing.T) {
	const bold, plain = `<text x="1" style="bold">`, `<text x="1" style="plain">`
	for svg, want := range map[string]string{
		bold + "Raft &amp; Paxos</text>" + plain + "subtitle</text>":      "Raft & Paxos",
		bold + "A long</text>" + bold + "title</text>" + plain + "seed 1": "A long title",
		"<svg></svg>": "gap-by-latency",
	} {
		root := t.TempDir()
		s := sample(t, root+"/1", "A", Passed)
		s.Calls[0].Files = []Files{{Dir: root + "/1", Figures: []string{"gap-by-latency"}}}
		require.NoError(t, os.WriteFile(root+"/1/gap-by-latency.svg", []byte(svg), 0o644))
		assert.Equal(t, want, find(add(t, root, s), `<figcaption[^>]*>([^<]*): `)[0])
	}
}

// withJointFigures returns a passing section whose protocols share their figures.
func withJointFigures(t *testing.T, dir string, verdicts ...Verdict) *section {
	call := &Part{Verdict: Passed, Files: []Files{{Dir: touch(t, dir, "latency.svg")}}}
	touch(t, dir, "throughput.svg")
	for i, name := range []string{"raft", "paxos"} {
		p := &Part{Name: name, Verdict: verdicts[i]}
		if p.Verdict != notRun {
			p.Files = []Files{{Dir: touch(t, dir, name+"-report.html"), Prefix: name + "-"}}
		}
		call.Protocols = append(call.Protocols, p)
	}
	return &section{Version: version, Package: "p", Test: "A", Verdict: Passed, Calls: []*Part{call}}
}

func TestReplaysPrecedeSecondaryFiguresAndRerunsKeepFigures(t *testing.T) {
	root := t.TempDir()
	contents := func(dir string, verdicts ...Verdict) string {
		page := add(t, root, withJointFigures(t, filepath.Join(root, dir), verdicts...))
		return strings.Join(strings.Fields(strings.Join(find(page, `src="\./(\S*)\.svg"|href="\./(\S*)-report.html">Replay`), " ")), " ")
	}
	assert.Equal(t, "1/latency 1/raft 1/paxos 1/throughput", contents("1", Passed, Passed))
	assert.Equal(t, "2/latency 2/raft 1/paxos 2/throughput 1/latency 1/throughput", contents("2", Passed, notRun))
	assert.Equal(t, "3/latency 3/raft 1/paxos 3/throughput 1/latency 1/throughput", contents("3", Passed, notRun))
	assert.Equal(t, "4/latency 4/raft 4/paxos 4/throughput", contents("4", Passed, Passed))
}

func TestFailingRunShowsItsSecondaryFigures(t *testing.T) {
	root := t.TempDir()
	s := sample(t, root+"/1", "A", Failed)
	touch(t, root+"/1", "leaders.svg")
	assert.Regexp(t, `(?s)sequence.svg.*More figures.*src="./1/leaders.svg"`, add(t, root, s))
}
