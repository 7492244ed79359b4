package course

import (
	"bytes"
	"fmt"
	"html/template"
	"path"
	"regexp"
	"strings"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/renderer/html"
	"github.com/yuin/goldmark/v2/text"
)

var (
	markdownParser = parser.New(parser.WithExtensions(extension.NewTableParser()), parser.WithAutoHeadingID())

	// htmlRenderer is configured to pass raw HTML through, because the lessons use HTML to hide their
	// solutions. This is safe because we only render our own documentation.
	htmlRenderer = html.New(html.WithExtensions(extension.NewTableHTMLRenderer()), html.WithUnsafe())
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
	document := markdownParser.Parse(source)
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
			heading := text.NewLines(n.Source()).Str(source)
			if label = "Show this run"; heading == "Challenge" {
				label = "Start the challenge"
			}
			if p.Title == "" {
				p.Title = strings.ReplaceAll(heading, "`", "")
			}
		case *ast.Link:
			link := n.Destination.Value(source)
			resolved, available := p.resolve(docs, name, link)
			n.Destination = literal(resolved)
			if !available {
				target, _, _ := strings.Cut(link, "#")
				unlink(n, path.Join(path.Dir(name), target))
			}
		case *ast.Image:
			resolved, _ := p.resolve(docs, name, n.Destination.Value(source))
			n.Destination = literal(resolved)
			linkToItself(n)
		case *ast.HTMLBlock:
			if m := playerComment.FindStringSubmatch(n.Value.Str(source)); m != nil {
				options = strings.Fields(m[1])
			}
		case *ast.RawHTML:
			if m := stepComment.FindStringSubmatch(n.Value.Str(source)); m != nil {
				setAttribute(n.Parent().Parent(), "data-at", m[1]) // the comment's grandparent is the list item
			}
		case *ast.CodeBlock:
			m := playCommand.FindStringSubmatch(n.Value.Str(source))
			if m == nil || n.CodeBlockKind != ast.CodeBlockKindFenced {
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
	err := htmlRenderer.Render(&b, source, document)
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
// target so that it is published. It returns false if the target is not available.
func (p *page) resolve(docs sources, from, link string) (resolved string, available bool) {
	file, anchor, _ := strings.Cut(link, "#")
	if file == "" || strings.Contains(file, ":") {
		return link, true
	}
	file = path.Join(path.Dir(from), file)
	if _, isFile := docs[file]; !isFile {
		if file != "." && len(docs.entriesOf(file)) == 0 {
			return "", false
		}
		file = path.Join(file, "README.md")
	}
	p.linked = append(p.linked, file)
	return strings.TrimSuffix(p.Root+sitePath(file)+"#"+anchor, "#"), true
}

// literal returns s as a value in which Markdown's escapes and entities have no meaning.
func literal(s string) text.SingleLineValue { return text.NewSingleLineValue(s, text.IdentityDecoder) }

func setAttribute(n ast.Node, name, value string) {
	n.SetAttribute(name, text.NewMultiLineValue(value, text.IdentityDecoder))
}

// linkToItself wraps an image in a link, so that clicking the image opens it at full size.
func linkToItself(image *ast.Image) {
	link := ast.NewLink(image.Destination)
	setAttribute(link, "class", "figure")
	image.Parent().ReplaceChild(image, link)
	link.AppendChild(image)
}

// unlink replaces a link with its text, followed by the target's path in the repository. The site
// omits the exercises' code, and the command cannot embed nested modules or hidden directories.
func unlink(link *ast.Link, target string) {
	parent := link.Parent()
	for link.HasChildren() {
		parent.InsertBefore(link, link.FirstChild())
	}
	parent.ReplaceChild(link, ast.NewText(literal(" ("+target+" in the repository)")))
}

// addButton inserts a button that opens the player after the corresponding command. In lessons, the
// button replaces the command, so that students do not need to install Go.
func (p *page) addButton(command ast.Node, label, link string) *ast.Link {
	button := ast.NewLink(literal(p.Root + "index.html#" + link))
	setAttribute(button, "class", "run")
	button.AppendChild(ast.NewText(literal(label)))
	paragraph, parent := ast.NewParagraph(), command.Parent()
	paragraph.AppendChild(button)
	parent.InsertAfter(command, paragraph)
	if p.Lesson != "" {
		parent.RemoveChild(command)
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
		setAttribute(button, "data-"+m[1], m[2])
		if m[1] == "span" {
			button.ReplaceChild(button.FirstChild(), ast.NewText(literal("Show the diagram")))
		}
	}
	return nil
}
