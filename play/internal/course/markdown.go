package course

import (
	"bytes"
	"fmt"
	"html/template"
	"path"
	"regexp"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/parser"
	"github.com/yuin/goldmark/renderer/html"
	"github.com/yuin/goldmark/text"
)

// markdown is configured to pass raw HTML through, because the lessons use HTML to hide their
// solutions. This is safe because we only render our own documentation.
var markdown = goldmark.New(
	goldmark.WithExtensions(extension.Table),
	goldmark.WithParserOptions(parser.WithAutoHeadingID()),
	goldmark.WithRendererOptions(html.WithUnsafe()),
)

// playCommand matches a command that opens a link in the player.
var playCommand = regexp.MustCompile(`^go run \./cmd/quorumlab play '([a-z0-9-]+/[^']*)'\s*$`)

var (
	playerComment = regexp.MustCompile(`^<!-- player:(.*)-->\s*$`)
	playerOption  = regexp.MustCompile(`^(shows|buttons|span)=([a-z0-9,-]*)$`)
	stepComment   = regexp.MustCompile(`^<!-- at: (\S+) -->$`)
)

// omittedText matches a passage that is only for readers of the Markdown file.
var omittedText = regexp.MustCompile(`(?ms)^<!-- site: omit -->.*?^<!-- site: end -->`)

// render converts the Markdown source to HTML, and sets the page's title and body.
func (p *page) render(docs sources, name string, source []byte) error {
	source = omittedText.ReplaceAll(source, nil)
	document := markdown.Parser().Parse(text.NewReader(source))
	var nodes []ast.Node // collect the nodes first, since Walk cannot handle a changing tree
	ast.Walk(document, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if entering {
			nodes = append(nodes, n)
		}
		return ast.WalkContinue, nil
	})
	label := "Show this run"
	var options []string // options from the most recent player comment
	for _, n := range nodes {
		switch n := n.(type) {
		case *ast.Heading:
			heading := string(n.Lines().Value(source))
			if label = "Show this run"; heading == "Challenge" {
				label = "Start the challenge"
			}
			if p.Title == "" {
				p.Title = strings.ReplaceAll(heading, "`", "")
			}
		case *ast.Link:
			target, _, _ := strings.Cut(string(n.Destination), "#")
			n.Destination = p.resolve(docs, name, n.Destination)
			if n.Destination == nil {
				unlink(n, path.Join(path.Dir(name), target))
			}
		case *ast.Image:
			n.Destination = p.resolve(docs, name, n.Destination)
			if p.Lesson != "" {
				linkToItself(n)
			}
		case *ast.HTMLBlock:
			if m := playerComment.FindSubmatch(n.Lines().Value(source)); m != nil {
				options = strings.Fields(string(m[1]))
			}
		case *ast.RawHTML:
			if m := stepComment.FindSubmatch(n.Segments.Value(source)); m != nil {
				n.Parent().Parent().SetAttributeString("data-at", m[1]) // the comment's grandparent is the list item
			}
		case *ast.FencedCodeBlock:
			m := playCommand.FindSubmatch(n.Lines().Value(source))
			if m == nil {
				continue
			}
			err := setOptions(p.addButton(n, label, m[1]), options)
			if err != nil {
				return err
			}
			label = "Show this run"
		}
	}
	var b bytes.Buffer
	err := markdown.Renderer().Render(&b, source, document)
	p.Body = template.HTML(withUnbrokenFlags(b.String()))
	return err
}

var (
	codeElement = regexp.MustCompile(`(?s)<code[ >].*?</code>`)
	commandFlag = regexp.MustCompile(`([ >])(--?[a-z][a-z-]*)`)
)

// withUnbrokenFlags marks the flags in code, because browsers would otherwise wrap a line after a hyphen.
func withUnbrokenFlags(body string) string {
	return codeElement.ReplaceAllStringFunc(body, func(code string) string {
		return commandFlag.ReplaceAllString(code, `$1<span class="flag">$2</span>`)
	})
}

// resolve rewrites a Markdown link to point to the corresponding page on the site, and records the
// target so that it is published. It returns nil if the target is not available.
func (p *page) resolve(docs sources, from string, link []byte) []byte {
	file, anchor, _ := strings.Cut(string(link), "#")
	if file == "" || strings.Contains(file, ":") {
		return link
	}
	file = path.Join(path.Dir(from), file)
	if _, isFile := docs[file]; !isFile {
		if file != "." && len(docs.entriesOf(file)) == 0 {
			return nil
		}
		file = path.Join(file, "README.md")
	}
	p.linked = append(p.linked, file)
	return []byte(strings.TrimSuffix(p.Root+sitePath(file)+"#"+anchor, "#"))
}

// linkToItself wraps an image in a link, so that clicking the image opens it at full size.
func linkToItself(image *ast.Image) {
	link, parent := ast.NewLink(), image.Parent()
	link.Destination = image.Destination
	link.SetAttributeString("class", []byte("figure"))
	parent.ReplaceChild(parent, image, link)
	link.AppendChild(link, image)
}

// unlink replaces a link with its text, followed by the target's path in the repository. The site
// omits the exercises' code, and the command cannot embed nested modules or hidden directories.
func unlink(link *ast.Link, target string) {
	parent := link.Parent()
	for link.HasChildren() {
		parent.InsertBefore(parent, link, link.FirstChild())
	}
	parent.ReplaceChild(parent, link, ast.NewString(fmt.Appendf(nil, " (%s in the repository)", target)))
}

// addButton inserts a button that opens the player after the corresponding command. In lessons, the
// button replaces the command, so that students do not need to install Go.
func (p *page) addButton(command ast.Node, label string, link []byte) *ast.Link {
	button := ast.NewLink()
	button.Destination = []byte(p.Root + "index.html#" + string(link))
	button.SetAttributeString("class", []byte("run"))
	button.AppendChild(button, ast.NewString([]byte(label)))
	paragraph, parent := ast.NewParagraph(), command.Parent()
	paragraph.AppendChild(paragraph, button)
	parent.InsertAfter(parent, command, paragraph)
	if p.Lesson != "" {
		parent.RemoveChild(parent, command)
		p.Player = true
	}
	return button
}

// setOptions stores the player options in a button's data attributes. If a span is set, it also
// relabels the button to indicate that it opens a diagram.
func setOptions(button *ast.Link, options []string) error {
	for _, option := range options {
		m := playerOption.FindStringSubmatch(option)
		if m == nil {
			return fmt.Errorf("player: invalid option %q; want shows=PARTS, buttons=ACTIONS or span=70ms", option)
		}
		button.SetAttributeString("data-"+m[1], []byte(m[2]))
		if m[1] == "span" {
			button.ReplaceChild(button, button.FirstChild(), ast.NewString([]byte("Show the diagram")))
		}
	}
	return nil
}
