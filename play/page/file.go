package page

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"html/template"
	"regexp"
	"strings"
	"sync"
)

// Recording is a recorded run to embed in a standalone page.
type Recording struct {
	Name string // identifies the recording in the menu and URL, if there are several
	Data []byte // JSON in the format that recorded.js expects
}

// placeholder marks the point in the page at which recordings are inserted.
const placeholder = `<template id="recordings"></template>`

// File returns the player as a self-contained HTML file with the given recordings embedded. The
// file works offline. If report is not empty, it is displayed below the player.
func File(title string, report template.HTML, recordings ...Recording) ([]byte, error) {
	var inside strings.Builder
	inside.WriteString(Report(report))
	for _, r := range recordings {
		packed, err := Pack(r.Data)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(&inside, "<script type=\"text/plain\" class=\"recording\" data-name=\"%s\">%s</script>\n", html.EscapeString(r.Name), packed)
	}
	page, _ := Player()
	page = strings.Replace(page, "<title>Quorumlab</title>", "<title>"+html.EscapeString(title)+"</title>", 1)
	return []byte(strings.Replace(page, placeholder, inside.String(), 1)), nil
}

// Report wraps text in the section element that appears below the player. It returns "" if text is
// empty.
func Report(text template.HTML) string {
	if text == "" {
		return ""
	}
	return "<section id=\"report\">" + string(text) + "</section>\n"
}

// Pack compresses data with gzip and encodes it in base64, for embedding in a script element.
func Pack(data []byte) (string, error) {
	var b bytes.Buffer
	z, err := gzip.NewWriterLevel(&b, gzip.DefaultCompression)
	if err != nil {
		return "", err
	}
	if _, err := z.Write(data); err != nil {
		return "", err
	}
	if err := z.Close(); err != nil {
		return "", err
	}
	return base64.StdEncoding.EncodeToString(b.Bytes()), nil
}

var (
	externalRef = regexp.MustCompile(`<(script src|link rel="stylesheet" href|link rel="icon" href)="([^"]*)">(</script>)?\n`)
	// links to pages that exist only in the full site
	siteLink = regexp.MustCompile(`<a href="(course/|docs/|study\.html).*\n`)
	// omitted lists the player files that standalone pages exclude, because they are useful only
	// when the page can simulate new runs.
	omitted = map[string]bool{"engine.js": true, "step.js": true, "step-scene.js": true, "step-chosen.js": true, "step-answer.js": true, "lesson.js": true, "lesson-steps.js": true, "step.css": true}
)

// Player returns the player as a self-contained page without any recordings. The caller inserts
// recordings by replacing the template element with the ID "recordings". The second result lists
// the script hashes that a Content-Security-Policy must allow.
var Player = sync.OnceValues(func() (page, scripts string) { return single("index.html") })

// History returns a self-contained page that visualises a few client operations. See
// history/history.js for the format of data.
func History(data any) ([]byte, error) {
	text, err := json.Marshal(data) // escapes characters that could close the script element
	if err != nil {
		return nil, err
	}
	page, _ := single("history/index.html")
	return []byte(strings.Replace(page, placeholder, `<script type="application/json" id="data">`+string(text)+"</script>", 1)), nil
}

// single inlines the scripts, style sheets and icon of the given HTML file. It returns the
// resulting page and the hashes of its scripts.
func single(index string) (page, scripts string) {
	// Merge the scripts in the head into one element, and the scripts in the body into another.
	join := func(part string) string {
		var script strings.Builder
		part = externalRef.ReplaceAllStringFunc(part, func(element string) string {
			found := externalRef.FindStringSubmatch(element)
			kind, name := found[1], found[2]
			switch {
			case omitted[name]:
			case kind == "script src":
				script.WriteString(read(name))
			case kind == `link rel="stylesheet" href`:
				return "<style>\n" + read(name) + "</style>\n"
			default:
				return `<link rel="icon" href="data:image/svg+xml;base64,` + base64.StdEncoding.EncodeToString([]byte(read(name))) + "\">\n"
			}
			return ""
		})
		sum := sha256.Sum256([]byte(script.String()))
		scripts += " 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
		return part + "<script>" + script.String() + "</script>\n"
	}
	head, rest, _ := strings.Cut(siteLink.ReplaceAllString(read(index), ""), "</head>")
	body, end, _ := strings.Cut(rest, "</body>")
	head, body = join(head), join(body)
	scripts = scripts[1:]
	policy := `<meta http-equiv="Content-Security-Policy" content="default-src 'none'; img-src data: blob:; style-src 'unsafe-inline'; script-src ` + scripts + "\">\n"
	head = strings.Replace(head, "<title>", policy+"<title>", 1)
	last := strings.LastIndex(body, "<script>")
	return head + "</head>" + body[:last] + placeholder + "\n" + body[last:] + "</body>" + end, scripts
}

func read(name string) string {
	text, err := Files.ReadFile(name)
	if err != nil {
		text, err = history.ReadFile(name)
	}
	if err != nil {
		panic(err) // the files are embedded, so this is a programming error
	}
	return string(text)
}
