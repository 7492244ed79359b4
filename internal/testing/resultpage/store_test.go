package resultpage

import (
	"encoding/json"
	"fmt"
	"html"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// touch creates dir and the named files in it.
func touch(t testing.TB, dir string, names ...string) string {
	require.NoError(t, os.MkdirAll(dir, 0o755))
	for _, name := range names {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o644))
	}
	return dir
}

// sample returns a section with one protocol and one figure, which it creates in dir.
func sample(t testing.TB, dir, test string, v Verdict) *section {
	raft := &Part{Name: "raft", Verdict: v, Files: []Files{{Dir: touch(t, dir, "sequence.svg")}}}
	return &section{Version: version, Package: "p", Test: test, Verdict: v, Calls: []*Part{{Verdict: Passed, Protocols: []*Part{raft}}}}
}

// add publishes s and returns the page.
func add(t testing.TB, root string, s *section) string {
	_, err := publish(root, s, func(*section) bool { return false })
	require.NoError(t, err)
	return read(t, filepath.Join(root, pageName))
}

func read(t testing.TB, path string) string {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(data)
}

// find returns the groups of each match, joined by spaces.
func find(page, pattern string) (all []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(page, -1) {
		all = append(all, html.UnescapeString(strings.Join(match[1:], " ")))
	}
	return all
}

// headings returns the name and the abbreviated verdict of each section.
func headings(page string) []string {
	return find(page, `<h2>(.*) <span[^>]*>(?:Quorumlab checks )?(.*)</span></h2>`)
}

// TestReleasedFragments checks that the per-test result files (fragments) that each release wrote are
// read in full, and remain on the page.
func TestReleasedFragments(t *testing.T) {
	root := t.TempDir()
	for _, release := range []string{"0.9", "0.10", "0.15", "0.17", "0.18"} {
		saved := os.DirFS("../../released/testdata/" + release + "/results-page")
		require.NoError(t, os.CopyFS(filepath.Join(root, ".quorumlab-results"), saved))
	}
	var texts []string
	for _, path := range fragments(root, "") {
		s, err := readFragment(path)
		require.NoError(t, err)
		encoded, err := json.Marshal(s)
		require.NoError(t, err)
		assert.JSONEq(t, read(t, path), string(encoded))
		assert.Equal(t, filepath.Base(path), s.id()+".json", "a rerun must replace the fragment")
		for _, p := range s.parts() {
			texts = append(texts, p.Name, p.Description)
			for _, r := range p.Reports {
				texts = append(texts, r.Text)
			}
		}
		for _, dir := range s.dirs() {
			touch(t, filepath.Join(root, dir))
		}
	}
	page := add(t, root, sample(t, root+"/new", "TestNew", Passed))
	assert.ElementsMatch(t, []string{
		"TestAssertion failed", "TestDrop failed", "TestExpected expected violation occurred",
		"TestNew passed", "TestScript passed", "TestStudy passed",
		"TestRecovery passed", "TestStaleRead expected violation occurred", "TestConsumer passed",
		"TestAutomaticFaults passed", "TestLeaderCrash passed",
	}, headings(page))
	for line := range strings.Lines(strings.Join(texts, "\n")) {
		assert.Contains(t, page, html.EscapeString(strings.TrimSpace(line)))
	}
}

func TestPageShowsLatestRunsWithFailuresFirst(t *testing.T) {
	root := t.TempDir()
	add(t, root, sample(t, root+"/1", "A", Failed))
	add(t, root, sample(t, root+"/2", "B", NoVerdict))
	namesake := sample(t, root+"/3", "A", Failed)
	namesake.Package = "q"
	add(t, root, namesake)
	page := add(t, root, sample(t, root+"/4", "A", Passed))
	assert.Equal(t, []string{"A failed", "B no verdict", "A passed"}, headings(page))
	assert.NotRegexp(t, `\d (failed|passed)`, page, "the page cannot see every test, so it has no totals")
	assert.NotContains(t, page, "./1/")

	require.NoError(t, os.RemoveAll(root+"/3"))
	page = add(t, root, sample(t, root+"/5", "B", Passed))
	assert.Equal(t, []string{"A passed", "B passed"}, headings(page))
	assert.Len(t, fragments(root, ""), 2)
}

func TestUnreadableFragments(t *testing.T) {
	root := t.TempDir()
	dir := touch(t, filepath.Join(root, fragmentDir), ".half-written.json")
	for i, text := range []string{
		``,
		`{"version":1,"test":"cut`,
		`{"version":2,"verdict":"passed"}`,
		`{"version":1,"verdict":"fine"}`,
		`{"version":1,"verdict":"passed","calls":[null]}`,
		`{"version":1,"verdict":"passed","calls":[{"verdict":"passed","files":[{"dir":".."}]}]}`,
	} {
		require.NoError(t, os.WriteFile(fmt.Sprint(dir, "/", i, ".json"), []byte(text), 0o644))
	}
	page := add(t, root, sample(t, root+"/1", "A", Passed))
	assert.Equal(t, []string{"A passed"}, headings(page))
	assert.Contains(t, page, "6 unreadable results")
	assert.Len(t, fragments(root, ""), 7, "a newer release may still need its fragments")
}

func TestUserEditedPageIsBackedUp(t *testing.T) {
	root := t.TempDir()
	for i, text := range []string{"created", "edited"} {
		require.NoError(t, os.WriteFile(filepath.Join(root, pageName), []byte(text), 0o644))
		add(t, root, sample(t, root+"/1", "A", Failed))
		add(t, root, sample(t, root+"/1", "A", Passed))
		assert.Equal(t, text, read(t, fmt.Sprint(root, "/index.old-", i+1, ".html")))
	}
	assert.NoFileExists(t, root+"/index.old-3.html")
}

func TestUserTextIsEscapedInHTMLAndLinks(t *testing.T) {
	const text = `<b id="x">50%s #1? 选举 &amp;`
	root := t.TempDir()
	s := sample(t, root+"/a #1 %41 &amp; 选举", text, Failed)
	raft := s.Calls[0].Protocols[0]
	s.Package, s.Command, s.Calls[0].Name, raft.Name = text, text, text, text
	raft.Files[0].Label, raft.Files[0].Steps = text, text
	raft.Report(Failed, text+"\n"+text)
	touch(t, raft.Files[0].Dir, "b #2%.txt")
	page := add(t, root, s)
	assert.NotContains(t, page, `<b id`)
	assert.NotContains(t, page, `"x"`)
	assert.Equal(t, []string{text + " failed"}, headings(page))
	links := find(page, `(?:href|src)="([^#][^"]*)"`)
	require.Len(t, links, 4)
	for _, link := range links {
		parsed, err := url.Parse(link)
		require.NoError(t, err)
		assert.FileExists(t, filepath.Join(root, parsed.Path))
	}
	assert.Equal(t, "./a%3F/b", address("a?", "b")) // check only the URL, because Windows does not allow ? in file names
}

func TestEverySlideOfTheShrunkRunIsShown(t *testing.T) {
	root := t.TempDir()
	s := sample(t, root+"/1", "A", Failed)
	dir := touch(t, root+"/2", "sequence.svg", "sequence-2.svg", "sequence-3.svg", "latency.svg", "violation.svg")
	s.Calls[0].Protocols[0].AddFiles(Files{Dir: dir, Rank: ShrunkRun, NoPlots: true})
	page := add(t, root, s)
	assert.Equal(t, []string{"2/violation", "2/sequence", "2/sequence-2", "2/sequence-3"}, find(page, `src="\./(.*?)\.svg"`))
	assert.Contains(t, page, "2 other files")
}

func TestEmptyListOfOtherFilesIsOmitted(t *testing.T) {
	root := t.TempDir()
	page := add(t, root, sample(t, root+"/1", "A", Failed))
	assert.Contains(t, page, "<figure")
	assert.NotContains(t, page, "other file")
	assert.NotContains(t, page, "wrote no files")
}

// firstVersion is a fragment that every later release must be able to read.
const firstVersion = `{"version":1,"package":"p","test":"A","time":"2026-01-02T03:04:05Z","command":"go test","verdict":"passed",
"calls":[{"name":"title","description":"text","verdict":"passed","protocols":[{"name":"raft","verdict":"failed","omitted":1,
"reports":[{"verdict":"failed","text":"why"}],"earlier":{"time":"2026-01-01T03:04:05Z","command":"go test -short"},
"files":[{"dir":"1","prefix":"a-","figures":["b"],"label":"seed 1","rank":3,"noPlots":true,"steps":"put","advice":"import"}]}]}]}`

func TestFirstVersionIsReadCompletely(t *testing.T) {
	s, err := parseFragment([]byte(firstVersion))
	require.NoError(t, err)
	saved, err := json.Marshal(s)
	require.NoError(t, err)
	assert.JSONEq(t, firstVersion, string(saved))
}

func FuzzFragment(f *testing.F) {
	f.Add([]byte(firstVersion))
	f.Add([]byte(strings.ReplaceAll(firstVersion, "raft", "<script>")))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := parseFragment(data)
		if err != nil {
			return
		}
		e := &entry{section: s, row: renderRow(s), body: renderSection("", s, map[string][]string{"1": {"a-sequence.svg", "b.svg"}})}
		assert.NotContains(t, string(renderPage([]*entry{e}, 0)), "<script")
		rerun := section{Calls: []*Part{{Name: "title", Protocols: []*Part{{Name: "raft", Verdict: notRun}}}}}
		rerun.keepExcluded(s)
	})
}

// BenchmarkPublish updates a page of 200 tests that have as many files as a run of two protocols.
func BenchmarkPublish(b *testing.B) {
	root := b.TempDir()
	var files []string
	for i := range 70 {
		files = append(files, fmt.Sprint("scenario-raft-1-figure-", i, ".png"))
	}
	for i := range 200 {
		add(b, root, sample(b, touch(b, fmt.Sprint(root, "/", 1000000000+i), files...), fmt.Sprint("Test", i), Passed))
	}
	for _, name := range []string{"first", "later"} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if name == "first" {
					clear(cache.entries)
					cache.page = nil
				}
				_, err := publish(root, sample(b, root+"/1", "A", Passed), isRerun)
				require.NoError(b, err)
			}
		})
	}
}

func TestPassingTestsAreInSourceOrderWithTheFigureFirst(t *testing.T) {
	root := t.TempDir()
	var page string
	for name, line := range map[string]int{"A": 100, "B": 9, "C": 20} {
		s := sample(t, filepath.Join(root, name), name, Passed)
		s.File, s.Line = "tour_test.go", line
		page = add(t, root, s)
	}
	assert.Equal(t, []string{"B passed", "C passed", "A passed"}, headings(page))
	assert.Equal(t, []string{"<img", "raft: passed"}, find(page, `(<img|raft: passed)`)[:2])
}

func TestLongIndexIsGroupedByFile(t *testing.T) {
	root := t.TempDir()
	var index []string
	addTest := func(name, file string, v Verdict) {
		s := sample(t, filepath.Join(root, name), name, v)
		s.File, s.Line = file, 1
		index = find(add(t, root, s), `<li(?: class="file">|><a [^>]*>)([^<\n]*)`)
	}
	for i := range 9 {
		addTest(fmt.Sprint("A", i), "a_test.go", Passed)
	}
	addTest("B", "<b>_test.go", Passed)
	addTest("Failed", "<b>_test.go", Failed)
	require.Len(t, index, 11, "a short index needs no headings")

	addTest("Skipped", "<b>_test.go", skipped)
	fileA := []string{"a_test.go", "A0", "A1", "A2", "A3", "A4", "A5", "A6", "A7", "A8"}
	fileB := []string{"<b>_test.go", "B", "Skipped"}
	assert.Equal(t, slices.Concat([]string{"Failed"}, fileB, fileA), index)

	addTest("Old", "", Passed) // a fragment from release 0.9
	assert.Equal(t, slices.Concat([]string{"Failed", "Unknown file", "Old"}, fileB, fileA), index)
}

func TestLongIndexOfOneFileHasNoHeading(t *testing.T) {
	for _, file := range []string{"a_test.go", ""} {
		root := t.TempDir()
		for i := range 12 {
			s := sample(t, filepath.Join(root, fmt.Sprint(i)), fmt.Sprint("Test", i), Passed)
			s.File = file
			assert.NotContains(t, add(t, root, s), `class="file"`)
		}
	}
}

func TestCaptionMentionsOmittedAutomaticFaults(t *testing.T) {
	for _, omits := range []bool{false, true} {
		root := t.TempDir()
		s := sample(t, filepath.Join(root, "files"), "TestConsumer", Passed)
		s.Calls[0].Protocols[0].Files[0].OmitsAutomaticFaults = omits
		assert.Equal(t, omits, find(add(t, root, s), `(automatic faults run separately)`) != nil)
	}
}
