// Package course generates the web pages for the lessons and the manual from the Markdown files in
// the docs directory. The source files and directories that they link to become pages too.
//
// Each code block that opens a link in the player becomes a button. A lesson displays these runs
// next to its text, starting with the first. The first run under the heading "Challenge" starts the
// challenge that package play defines for that lesson. A lesson without runs has no player.
//
// Two kinds of HTML comment connect the text to the player:
//
//	<!-- player: shows=roles,logs buttons=request,crash span=70ms -->
//	1. The request reaches S1. <!-- at: 413ms -->
//
// A player comment lists the features that the lesson has introduced so far, and applies to all
// runs until the next player comment. The player hides all other features; see introduced.js in
// package page for their names. The span option sets the time range of a space-time diagram. An at
// comment links a list item to a point in the preceding run, given as a time or as a step number in
// step mode.
//
// The site omits the text between the lines <!-- site: omit --> and <!-- site: end -->, such as the
// instructions for launching the site itself.
//
// A lesson's file name starts with its number, which is prefixed with q in the queues track. A
// lesson's track is the section of the table of contents that lists it. Lessons can also load
// custom scripts and style sheets from docs/course.
package course

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

//go:embed page.html course.css course.js
var assets embed.FS

// lessonPath matches the path of a lesson's Markdown file, and captures the name that follows the
// lesson number.
var lessonPath = regexp.MustCompile(`^docs/course/[\dq]\d-(.+)\.md$`)

// page is the template data for page.html.
type page struct {
	Title   string
	Body    template.HTML
	Root    string // relative path from the page to the site root
	Lesson  string // lesson name, or empty if the page is not a lesson
	Track   string // track that the lesson belongs to
	Section string // header link to highlight: "course", "exercises" or "manual"
	Player  bool   // whether to show the player next to the text

	linked []string // repository paths of the files that the page links to
}

// Files generates the site's files, keyed by path, from file systems that each contain part of the
// repository. It publishes the pages and images in docs, and every file that a reader can reach from
// them by following links. The generated pages expect the player to be at the site root.
func Files(parts ...fs.FS) (map[string][]byte, error) {
	layout, err := template.ParseFS(assets, "page.html")
	if err != nil {
		return nil, err
	}
	docs, err := read(parts)
	if err != nil {
		return nil, err
	}
	files := make(map[string][]byte)
	for _, name := range []string{"course.css", "course.js"} {
		if files["course/"+name], err = assets.ReadFile(name); err != nil {
			return nil, err
		}
	}
	pending := slices.DeleteFunc(slices.Sorted(maps.Keys(docs)), func(name string) bool { return !isInManual(name) })
	for ; len(pending) > 0; pending = pending[1:] {
		name := pending[0]
		if _, done := files[sitePath(name)]; done {
			continue
		}
		if isAsset(name) {
			files[sitePath(name)] = docs[name]
			continue
		}
		p, err := newPage(docs, name)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		var b bytes.Buffer
		if err := layout.Execute(&b, p); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		files[sitePath(name)] = b.Bytes()
		pending = append(pending, p.linked...)
	}
	return files, nil
}

// sources contains the repository's files, keyed by path.
type sources map[string][]byte

func read(parts []fs.FS) (sources, error) {
	docs := make(sources)
	for _, part := range parts {
		err := fs.WalkDir(part, ".", func(name string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() && !isExerciseCode(name) {
				docs[name], err = fs.ReadFile(part, name)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return docs, nil
}

// newPage returns the page for a Markdown file, a source file or a directory listing.
func newPage(docs sources, name string) (*page, error) {
	p := &page{Root: strings.Repeat("../", strings.Count(sitePath(name), "/")), Section: "manual"}
	if m := lessonPath.FindStringSubmatch(name); m != nil {
		p.Lesson = m[1]
		p.Track = docs.trackOf(name)
	}
	for _, section := range []string{"course", "exercises"} {
		if strings.HasPrefix(name, "docs/"+section+"/") {
			p.Section = section
		}
	}
	content, exists := docs[name]
	switch {
	case !exists:
		content = docs.listing(path.Dir(name))
	case path.Ext(name) != ".md":
		p.renderSource(name, content)
		return p, nil
	}
	return p, p.render(docs, name, content)
}

// trackOf returns the heading under which a lesson is listed in the course's table of contents.
func (s sources) trackOf(lesson string) string {
	sections := strings.Split(string(s["docs/course/README.md"]), "\n## ")
	for _, section := range sections[1:] {
		heading, text, _ := strings.Cut(section, "\n")
		if strings.Contains(text, "("+path.Base(lesson)+") |") {
			return strings.TrimSpace(heading)
		}
	}
	return ""
}

// isInManual reports whether a file is published even if no page links to it.
func isInManual(name string) bool {
	return strings.HasPrefix(name, "docs/") && (path.Ext(name) == ".md" || isAsset(name))
}

// isExerciseCode reports whether a file belongs to an exercise, but not to the manual. Students write
// their solutions in the starter files, and the graders contain the reference solutions, so the site
// never publishes such a file.
func isExerciseCode(name string) bool {
	return strings.HasPrefix(name, "docs/exercises/") && !isInManual(name)
}

// isAsset reports whether a file is published unchanged: an image, or a lesson's script or style sheet.
func isAsset(name string) bool {
	switch path.Ext(name) {
	case ".svg", ".png":
		return true
	case ".js", ".css":
		return path.Dir(name) == "docs/course"
	}
	return false
}

// sitePath converts a repository path to the corresponding site path.
func sitePath(name string) string {
	site := name
	if rest, ok := strings.CutPrefix(name, "docs/course/"); ok {
		site = "course/" + rest
	} else if !strings.HasPrefix(name, "docs/") {
		site = "source/" + name
	}
	switch {
	case isAsset(name):
		return site
	case path.Base(name) == "README.md":
		return path.Join(path.Dir(site), "index.html")
	}
	return strings.TrimSuffix(site, ".md") + ".html"
}
