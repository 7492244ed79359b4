// Package course generates the web pages for the lessons and the manual from the Markdown files in
// the docs directory.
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
	"path"
	"regexp"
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
	Section string // subdirectory of docs, which determines the highlighted header link
	Player  bool   // whether to show the player next to the text
}

// Files generates the site's files, keyed by path, from file systems that each contain part of the
// docs directory. The generated pages expect the player to be at the site root.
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
	for name, content := range docs {
		if path.Ext(name) == ".md" {
			if content, err = write(layout, docs, name, content); err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		}
		files[sitePath(name)] = content
	}
	return files, nil
}

// sources contains the Markdown files and their assets, keyed by repository path.
type sources map[string][]byte

func read(parts []fs.FS) (sources, error) {
	docs := make(sources)
	for _, part := range parts {
		err := fs.WalkDir(part, "docs", func(name string, _ fs.DirEntry, err error) error {
			if err == nil && sitePath(name) != "" {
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

func write(layout *template.Template, docs sources, name string, markdown []byte) ([]byte, error) {
	p := page{Root: strings.Repeat("../", strings.Count(sitePath(name), "/"))}
	if m := lessonPath.FindStringSubmatch(name); m != nil {
		p.Lesson = m[1]
		p.Track = docs.trackOf(name)
	}
	p.Section, _, _ = strings.Cut(strings.TrimPrefix(name, "docs/"), "/")
	if err := p.render(docs, name, markdown); err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err := layout.Execute(&b, p)
	return b.Bytes(), err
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

// sitePath converts a repository path to the corresponding site path. It returns "" if the file is
// not published.
func sitePath(name string) string {
	if !strings.HasPrefix(name, "docs/") {
		return ""
	}
	if rest, ok := strings.CutPrefix(name, "docs/course/"); ok {
		name = "course/" + rest
	}
	switch {
	case path.Base(name) == "README.md":
		return path.Join(path.Dir(name), "index.html")
	case path.Ext(name) == ".md":
		return strings.TrimSuffix(name, ".md") + ".html"
	case path.Ext(name) == ".svg" || path.Ext(name) == ".png":
		return name
	case path.Dir(name) == "course" && (path.Ext(name) == ".js" || path.Ext(name) == ".css"):
		return name
	}
	return ""
}
