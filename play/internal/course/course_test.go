package course

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab"
)

var wholeSite = sync.OnceValues(func() (map[string][]byte, error) {
	return Files(quorumlab.Docs, quorumlab.Exercises, quorumlab.Source)
})

func TestSiteHasNoBrokenLinks(t *testing.T) {
	files, err := wholeSite()
	require.NoError(t, err)
	require.Contains(t, files, "course/index.html")
	reference := regexp.MustCompile(`(?:href|src)="([^"#:]*)(?:#([^"]*))?"`)
	for name, content := range files {
		if path.Ext(name) != ".html" {
			continue
		}
		for _, m := range reference.FindAllStringSubmatch(string(content), -1) {
			target := path.Join(path.Dir(name), m[1])
			if m[1] == "" {
				target = name
			}
			if slices.Contains([]string{"index.html", "study.html", "header.css", "icon.svg", "base.js", "engine.js"}, target) { // these files are provided by the player, not by the course
				continue
			}
			if assert.NotNil(t, files[target], "%s: %s", name, m[0]) && m[2] != "" {
				assert.True(t, strings.Contains(string(files[target]), `id="`+m[2]+`"`), "%s: %s", name, m[0])
			}
		}
	}
}

// A link may lose its target only if the go command cannot embed that file, or if the file
// is an exercise's code.
func TestSitePublishesEveryEmbeddableTarget(t *testing.T) {
	files, err := wholeSite()
	require.NoError(t, err)
	repository := os.DirFS("../../..")
	isInNestedModule := func(name string) bool {
		for ; name != "."; name = path.Dir(name) {
			if _, err := fs.Stat(repository, path.Join(name, "go.mod")); err == nil {
				return true
			}
		}
		return false
	}
	unlinked := regexp.MustCompile(` \((\S+) in the repository\)`)
	for name, content := range files {
		for _, m := range unlinked.FindAllSubmatch(content, -1) {
			target := string(m[1])
			if !strings.HasPrefix(target, ".") && !isExerciseCode(target) {
				assert.True(t, isInNestedModule(target), "%s links to %s, which is not embedded; run: go generate .", name, target)
			}
		}
	}
}

func TestLinkedFilesBecomePages(t *testing.T) {
	files, err := Files(fstest.MapFS{
		"docs/page.md":        {Data: []byte("[file](../a/file.go) [readme](../b) [directory](../c/)")},
		"a/file.go":           {Data: []byte("if a < b {}")},
		"a/private.go":        {Data: []byte("no page links to this file")},
		"b/README.md":         {Data: []byte("# B\n[back](../docs/page.md) [next](next.txt)")},
		"b/next.txt":          {Data: []byte("next")},
		"c/nested/example.go": {Data: []byte("package nested")},
	})
	require.NoError(t, err)
	for name, want := range map[string]string{
		"docs/page.html":                  `<a href="../source/a/file.go.html">file</a> <a href="../source/b/index.html">readme</a> <a href="../source/c/index.html">`,
		"source/a/file.go.html":           "if a &lt; b {}",
		"source/b/index.html":             `<a href="../../docs/page.html">back</a>`,
		"source/b/next.txt.html":          "<h1>b/next.txt</h1>",
		"source/c/index.html":             `<a href="../../source/c/nested/index.html"><code>nested/</code></a>`,
		"source/c/nested/example.go.html": "package nested",
	} {
		assert.Contains(t, string(files[name]), want, name)
	}
	assert.NotContains(t, files, "source/a/private.go.html")
}

func TestSiteOmitsSolutions(t *testing.T) {
	files, err := Files(fstest.MapFS{
		"docs/exercises/raft/README.md": {Data: []byte("# Raft\nEdit [the server](raft.go), and see [the grader](../grading).")},
		"docs/exercises/raft/raft.go":   {Data: []byte("package secret")},
		"docs/exercises/grading/a.go":   {Data: []byte("package secret")},
	})
	require.NoError(t, err)
	assert.Contains(t, string(files["docs/exercises/raft/index.html"]), "the server (docs/exercises/raft/raft.go in the repository)")
	for name, content := range files {
		assert.NotContains(t, string(content), "package secret", name)
	}
}

// TestLessonsAreInOrder checks that each track is numbered from 1, and that each lesson's title and last line
// agree with the table of contents.
func TestLessonsAreInOrder(t *testing.T) {
	docs, err := read([]fs.FS{quorumlab.Docs})
	require.NoError(t, err)
	link := regexp.MustCompile(`\[(\d.*?)\]\((q?\d.*?)\)`)
	var listed, tracks []string
	for section := range strings.SplitSeq(string(docs["docs/course/README.md"]), "\n## ") {
		links := link.FindAllString(section, -1)
		for i, m := range link.FindAllStringSubmatch(section, -1) {
			title, name := m[1], "docs/course/"+m[2]
			lines := strings.Split(strings.TrimSpace(string(docs[name])), "\n")
			assert.Regexp(t, fmt.Sprintf("^%d ", i+1), title)
			assert.Equal(t, "# "+title, lines[0])
			assert.Regexp(t, fmt.Sprintf("^[0q]?%d-", i+1), m[2])
			neighbours := slices.Concat(links[max(i-1, 0):i], []string{"[Contents](README.md)"}, links[i+1:min(i+2, len(links))])
			assert.Equal(t, strings.Join(neighbours, " | "), lines[len(lines)-1], name)
			listed = append(listed, name)
			tracks = append(tracks, docs.trackOf(name))
		}
	}
	names, err := fs.Glob(quorumlab.Docs, "docs/course/[0-9q]*.md")
	require.NoError(t, err)
	assert.ElementsMatch(t, names, listed)
	assert.Equal(t, []string{"Consensus", "Queues"}, slices.Compact(tracks))
}

func TestLessonWithAndWithoutPlayer(t *testing.T) {
	files, err := Files(fstest.MapFS{
		"docs/course/q1-with.md":    {Data: []byte("# 8a\n```\ngo run ./cmd/quorumlab play 'sandbox/raft/1'\n```\n")},
		"docs/course/q2-without.md": {Data: []byte("# 8b\n")},
		"docs/course/sliders.js":    {Data: []byte("script")},
	})
	require.NoError(t, err)
	assert.Contains(t, string(files["course/q1-with.html"]), `<body data-lesson="with">`)
	assert.NotContains(t, string(files["course/q2-without.html"]), "<iframe")
	assert.Equal(t, "script", string(files["course/sliders.js"]))
}

func TestHTMLCommentsInLessonConfigurePlayer(t *testing.T) {
	const command = "```\ngo run ./cmd/quorumlab play 'sandbox/raft/1'\n```\n"
	render := func(text string) (string, error) {
		files, err := Files(fstest.MapFS{"docs/course/01-first.md": {Data: []byte(text)}})
		return string(files["course/01-first.html"]), err
	}
	lesson, err := render("<!-- player: shows=roles,logs buttons= -->\n" + command + "1. One. <!-- at: 5ms -->\n2. Two.\n\n" + command +
		"<!-- player: span=70ms -->\n" + command)
	require.NoError(t, err)
	assert.Equal(t, 2, strings.Count(lesson, `class="run" data-shows="roles,logs" data-buttons="">Show this run`))
	assert.Contains(t, lesson, `class="run" data-span="70ms">Show the diagram`)
	assert.Contains(t, lesson, `<li data-at="5ms">One.`)
	assert.Contains(t, lesson, `<li>Two.`)
	_, err = render("<!-- player: hides=roles -->\n" + command)
	assert.ErrorContains(t, err, `invalid option "hides=roles"`)
}

func TestFiguresLinkToThemselves(t *testing.T) {
	figure := &fstest.MapFile{Data: []byte("# Title\n![A plot](plot.svg)\n")}
	files, err := Files(fstest.MapFS{
		"docs/course/01-first.md": figure, "docs/course/plot.svg": {},
		"docs/gallery/README.md": figure, "docs/gallery/plot.svg": {},
	})
	require.NoError(t, err)
	for _, page := range []string{"course/01-first.html", "docs/gallery/index.html"} {
		assert.Regexp(t, `<a href="[^"]*plot.svg" class="figure"><img`, string(files[page]), page)
	}
}

func TestCommandsAreRenderedAsButtons(t *testing.T) {
	const command = "```\ngo run ./cmd/quorumlab play 'sandbox/raft/1?at=1s&faults=crash,start=1s,target=S1+S2'\n```\n"
	files, err := Files(fstest.MapFS{
		"docs/course/01-first.md": {Data: []byte("# 1 <First>\n" + command + "[source](../../raft/doc.go), [page](../page.md#top)\n## Challenge\n" + command + command)},
		"docs/page.md":            {Data: []byte("# Top\n" + command)},
	})
	require.NoError(t, err)
	lesson, page := string(files["course/01-first.html"]), string(files["docs/page.html"])
	const button = `<a href="../index.html#sandbox/raft/1?at=1s&amp;faults=crash,start=1s,target=S1+S2" class="run">`
	assert.Equal(t, 2, strings.Count(lesson, button+"Show this run</a>"))
	assert.Equal(t, 1, strings.Count(lesson, button+"Start the challenge</a>"))
	assert.NotContains(t, lesson, "go run")
	assert.Contains(t, lesson, `<body data-lesson="first">`)
	assert.Contains(t, lesson, "<title>1 &lt;First&gt;")
	assert.Contains(t, lesson, `<p>source (raft/doc.go in the repository), <a href="../docs/page.html#top">page</a></p>`)
	assert.Contains(t, page, "go run")
	assert.Contains(t, page, button)
	assert.NotContains(t, page, "<iframe")
}

func TestSiteOmitsMarkedText(t *testing.T) {
	const omitted = "<!-- site: omit -->\nRun this:\n\n```\ngo run\n```\n<!-- site: end -->\n"
	for _, newline := range []string{"\n", "\r\n"} {
		text := strings.ReplaceAll("One\n\n"+omitted+"Two\n\n"+omitted+"Three\n", "\n", newline)
		files, err := Files(fstest.MapFS{"docs/page.md": {Data: []byte(text)}})
		require.NoError(t, err)
		assert.Contains(t, string(files["docs/page.html"]), "<p>One</p>\n<p>Two</p>\n<p>Three</p>")
	}
}

func TestOnlyFlagsInCodeAreUnbroken(t *testing.T) {
	const html = `<p>Use --seed: <code>run leader-crash --out out</code></p>`
	assert.Equal(t, `<p>Use --seed: <code>run leader-crash <span class="flag">--out</span> out</code></p>`, withUnbrokenFlags(html))
}
