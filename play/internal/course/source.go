package course

import (
	"fmt"
	"html"
	"html/template"
	"maps"
	"slices"
	"strings"
)

// renderSource sets the page's title and body to show a file that is not Markdown.
func (p *page) renderSource(name string, content []byte) {
	p.Title = name
	p.Body = template.HTML(fmt.Sprintf("<h1>%s</h1>\n<pre class=\"source\"><code>%s</code></pre>", html.EscapeString(name), html.EscapeString(string(content))))
}

// entriesOf returns the sorted names of a directory's files and subdirectories. The name of a
// subdirectory ends with a slash.
func (s sources) entriesOf(dir string) []string {
	entries := make(map[string]bool)
	for name := range s {
		if rest, ok := strings.CutPrefix(name, dir+"/"); ok {
			entries[strings.SplitAfter(rest, "/")[0]] = true
		}
	}
	return slices.Sorted(maps.Keys(entries))
}

// listing returns Markdown that takes the place of a directory's missing README.
func (s sources) listing(dir string) []byte {
	text := fmt.Appendf(nil, "# `%s`\n\n", dir)
	for _, entry := range s.entriesOf(dir) {
		text = fmt.Appendf(text, "- [`%s`](%[1]s)\n", entry)
	}
	return text
}
