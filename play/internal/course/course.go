// Package course makes web pages of the lessons and the manual, from the Markdown in the folder docs.
//
// A command that opens a link in the player becomes a button. A lesson shows these runs beside its
// text, beginning with the first one. The first run below the heading "Challenge" starts the
// challenge that package play has under the name of the lesson. A lesson without runs has no player.
//
// Two kinds of comment connect the text with the player:
//
//	<!-- player: shows=roles,logs buttons=request,crash span=70ms -->
//	1. The request reaches S1. <!-- at: 413ms -->
//
// The first one says what the lesson has introduced, for all runs up to the next such comment. The player
// leaves out the rest; introduced.js in package page lists the parts. Span is the time that a space-time
// diagram shows. The second one makes an item of a list a step of the run above it, at a time or at a
// moment of step mode.
//
// The name of a lesson's file begins with its number, with a q for the track on queues. It is an address, so
// moved.go keeps the old one if it changes. The lesson's track is the section of the contents that lists it.
// A lesson can load a script or a style sheet of its own from docs/course.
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

// lessonPath matches the path of a lesson. Its name is what follows the number.
var lessonPath = regexp.MustCompile(`^docs/course/[\dq]\d-(.+)\.md$`)

// page is what page.html shows.
type page struct {
	Title   string
	Body    template.HTML
	Root    string // leads from the page to the top of the site
	Lesson  string // its name, or empty
	Track   string // of the lesson
	Section string // its folder in docs, whose link the header marks
	Player  bool   // whether the player is beside the text
}

// Files returns the files of the site by path, given file systems with parts of the folder docs.
// The player is expected at the top of the site.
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
	return files, addOldAddresses(files)
}

// sources has the pages and pictures, by their path in the project.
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

// trackOf returns the heading under which the contents list a lesson.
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

// sitePath returns where the site has a file of the project, or nothing if it doesn't have it.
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
