package report

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"html/template"
	"strings"
	"sync"

	"quorumlab/internal/system/atomicfile"
	"quorumlab/internal/testing/resultpage"
	"quorumlab/play/page"
)

var (
	//go:embed report.js
	reportScript string
	//go:embed frame.html
	frameSource string

	frame = template.Must(template.New("frame").Parse(frameSource))
)

// PageFrame contains the style sheet, script and Content Security Policy that HTML pages share.
type PageFrame struct {
	Style  template.CSS
	Script template.JS // displays a Pair's Playback; place it at the end of the body
	Policy string      // blocks all other scripts and all network requests
}

// Frame returns the style sheet, script and security policy for an HTML page. To write a complete
// page that uses them, call [Page.Save].
func Frame() PageFrame { return sharedFrame() }

var sharedFrame = sync.OnceValue(func() PageFrame {
	player, scripts := page.Player()
	packed, err := page.Pack([]byte(player))
	if err != nil {
		panic(err) // writing to memory cannot fail
	}
	script := "const PLAYER = \"" + packed + "\";\n" + reportScript
	sum := sha256.Sum256([]byte(script))
	return PageFrame{
		Style: template.CSS(resultpage.BaseStyle), Script: template.JS(script),
		Policy: "default-src 'none'; img-src data: blob:; frame-src blob:; style-src 'unsafe-inline'; script-src 'sha256-" +
			base64.StdEncoding.EncodeToString(sum[:]) + "' " + scripts,
	}
})

// Page describes an HTML page whose body is generated from a template.
type Page struct {
	Title    string
	Template *template.Template // template for the page body
	Data     any                // passed to Template
}

// Save renders the page and writes it to each of the paths. The result is a self-contained HTML
// file that works offline.
func (p Page) Save(paths ...string) error {
	var body, page bytes.Buffer
	if err := p.Template.Execute(&body, p.Data); err != nil {
		return err
	}
	filled := struct {
		PageFrame
		Title string
		Body  template.HTML
	}{Frame(), p.Title, template.HTML(body.String())}
	if !strings.Contains(body.String(), packedClass) {
		filled.Script = ""
	}
	if err := frame.Execute(&page, filled); err != nil {
		return err
	}
	for _, path := range paths {
		if err := atomicfile.Write(path, page.Bytes(), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// Inline returns a data URL that contains an SVG image. It percent-encodes only a few characters,
// which makes the URL a quarter shorter than with base64.
func Inline(svg []byte) template.URL {
	return template.URL("data:image/svg+xml," + urlEscaper.Replace(string(svg)))
}

// urlEscaper escapes the characters that have a special meaning in a data URL or that browsers
// would strip from it.
var urlEscaper = strings.NewReplacer("%", "%25", "#", "%23", "\n", "%0A", "\t", "%09")
