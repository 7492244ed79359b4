// Package docs reads the project's Markdown files, so that tests can check their links
// and commands.
package docs

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// Page is a Markdown file.
type Page struct {
	Path  string // slash-separated, relative to the project root
	Lines []string
}

// Pages reads all Markdown files in the directory tree at root, skipping hidden, out and
// node_modules directories.
func Pages(root string) (pages []Page, err error) {
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && path != root && (strings.HasPrefix(d.Name(), ".") || d.Name() == "out" || d.Name() == "node_modules") {
			return fs.SkipDir
		}
		if d.IsDir() || filepath.Ext(path) != ".md" {
			return nil
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		relative, err := filepath.Rel(root, path)
		pages = append(pages, Page{filepath.ToSlash(relative), strings.Split(string(content), "\n")})
		return err
	})
	return pages, err
}

// Command is a command line that appears in a page.
type Command struct {
	Page  string
	Line  int
	Text  string   // exactly as written
	Words []string // unquoted arguments
	Exit  int      // expected exit code, from a comment such as <!-- exit: 1 --> above the code block
}

// exitCodes returns the expected exit code of each annotated command, keyed by line number.
func (p Page) exitCodes() map[int]int {
	codes := make(map[int]int)
	for _, block := range p.Marked("exit") {
		for i, code := range strings.Fields(block.Argument) {
			codes[block.Line+i], _ = strconv.Atoi(code)
		}
	}
	return codes
}

var code = regexp.MustCompile("`([^`]+)`")

// Commands returns the commands that start with any of the given prefixes. It searches inline code,
// and fenced code blocks whose language is sh or unspecified.
func (p Page) Commands(prefixes ...string) (all []Command) {
	fenced, shell := false, false
	exitCodes := p.exitCodes()
	for i, line := range p.Lines {
		if language, isFence := strings.CutPrefix(strings.TrimSpace(line), "```"); isFence {
			fenced = !fenced
			shell = fenced && (language == "" || language == "sh")
			continue
		}
		var parts []string
		switch {
		case shell:
			parts = strings.Split(line, " ; ")
		case !fenced:
			for _, m := range code.FindAllStringSubmatch(line, -1) {
				parts = append(parts, m[1])
			}
		}
		for _, part := range parts {
			for _, prefix := range prefixes {
				if rest, ok := strings.CutPrefix(strings.TrimSpace(part), prefix); ok {
					all = append(all, Command{Page: p.Path, Line: i + 1, Text: strings.TrimSpace(part), Words: words(rest), Exit: exitCodes[i+1]})
				}
			}
		}
	}
	return all
}

// Block is a fenced code block.
type Block struct {
	Line int // line number of the first line of code
	Text string
}

// Code returns the fenced code blocks in the given language.
func (p Page) Code(language string) (all []Block) {
	inside, wanted := false, false
	for i, line := range p.Lines {
		switch name, isFence := strings.CutPrefix(line, "```"); {
		case isFence:
			inside = !inside
			wanted = inside && name == language
			if wanted {
				all = append(all, Block{Line: i + 2})
			}
		case wanted:
			all[len(all)-1].Text += line + "\n"
		}
	}
	return all
}

// words splits a command line into arguments. It handles quotes, but no other shell syntax.
func words(line string) (all []string) {
	word, inside, quote := "", false, rune(0)
	for _, r := range line {
		switch {
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word += string(r)
		case r == '\'' || r == '"':
			quote, inside = r, true
		case r == ' ':
			if inside {
				all = append(all, word)
			}
			word, inside = "", false
		default:
			word, inside = word+string(r), true
		}
	}
	if inside {
		all = append(all, word)
	}
	return all
}

// Link is a Markdown link or image that refers to a file in the project, or to a heading in such a
// file.
type Link struct {
	Line   int
	Target string // relative to the page's directory; empty for the page itself
	Anchor string // heading anchor; may be empty
}

var link = regexp.MustCompile(`\]\(([^)\s]+)\)`)

// Links returns the page's links, excluding external URLs.
func (p Page) Links() (all []Link) {
	fenced := false
	for i, line := range p.Lines {
		if strings.HasPrefix(line, "```") {
			fenced = !fenced
		}
		if fenced {
			continue
		}
		for _, m := range link.FindAllStringSubmatch(line, -1) {
			if strings.Contains(m[1], "://") || strings.HasPrefix(m[1], "mailto:") {
				continue
			}
			target, anchor, _ := strings.Cut(m[1], "#")
			all = append(all, Link{i + 1, target, anchor})
		}
	}
	return all
}

var notInAnchor = regexp.MustCompile(`[^\p{L}\p{N} _-]`)

// Anchors returns the anchors that GitHub generates for the page's headings.
func (p Page) Anchors() map[string]bool {
	all := make(map[string]bool)
	fenced := false
	for _, line := range p.Lines {
		if strings.HasPrefix(line, "```") {
			fenced = !fenced
		}
		if title := strings.TrimLeft(line, "#"); !fenced && title != line && strings.HasPrefix(title, " ") {
			name := notInAnchor.ReplaceAllString(strings.ToLower(strings.TrimSpace(title)), "")
			all[strings.ReplaceAll(name, " ", "-")] = true
		}
	}
	return all
}
