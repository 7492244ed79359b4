package report

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"html/template"
	"strings"
	"sync"

	"quorumlab/play/page"

	"github.com/google/renameio/v2/maybe"
)

var (
	//go:embed report.css
	reportStyle string
	//go:embed report.js
	reportScript string
	//go:embed frame.html
	frameSource string

	frame = template.Must(template.New("frame").Parse(frameSource))
)

// PageFrame is the style, the script and the security policy of a page.
type PageFrame struct {
	Style  template.CSS
	Script template.JS // shows the Playback of a Pair; belongs at the end of the body
	Policy string      // allows no other script and nothing from the network
}

// Frame returns the frame that all pages share. [Page.Save] writes whole pages with it.
func Frame() PageFrame { return sharedFrame() }

var sharedFrame = sync.OnceValue(func() PageFrame {
	player, scripts := page.Player()
	packed, err := page.Pack([]byte(player))
	if err != nil {
		panic(err) // writing to memory doesn't fail
	}
	script := "const PLAYER = \"" + packed + "\";\n" + reportScript
	sum := sha256.Sum256([]byte(script))
	return PageFrame{
		Style: template.CSS(reportStyle), Script: template.JS(script),
		Policy: "default-src 'none'; img-src data: blob:; frame-src blob:; style-src 'unsafe-inline'; script-src 'sha256-" +
			base64.StdEncoding.EncodeToString(sum[:]) + "' " + scripts,
	}
})

// Page is a page to be written.
type Page struct {
	Title    string
	Template *template.Template // of the body
	Data     any                // for the template
}

// Save writes the page to each of the paths. It is a single file, which needs neither a network nor another file.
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
		if err := maybe.WriteFile(path, page.Bytes(), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// Inline turns an SVG picture into a URL that contains it. Escaping a few characters takes a
// quarter less space than base64.
func Inline(svg []byte) template.URL {
	return template.URL("data:image/svg+xml," + urlEscaper.Replace(string(svg)))
}

// urlEscaper escapes the characters that end a URL or are dropped from it.
var urlEscaper = strings.NewReplacer("%", "%25", "#", "%23", "\n", "%0A", "\t", "%09")
