package canvas

import (
	"strings"
	"unicode"

	xfont "golang.org/x/image/font"
	"golang.org/x/text/unicode/norm"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"

	"quorumlab/internal/text/wrap"
)

// Width returns the width of a line of text. Unlike face.Width, it allows one em for each wide
// character. The result does not depend on the installed fonts, so a figure has the same layout on
// every machine.
func Width(face font.Face, line string) vg.Length {
	if !hasMissing(face, line) {
		return face.Width(line)
	}
	var width vg.Length
	for _, s := range split(face, line) {
		width += s.width
	}
	return width
}

// IsMissing reports whether face has no glyph for r.
func IsMissing(face font.Face, r rune) bool {
	if r <= unicode.MaxASCII {
		return false
	}
	index, err := face.Face.GlyphIndex(nil, r)
	return err != nil || index == 0
}

func hasMissing(face font.Face, line string) bool {
	return strings.ContainsFunc(line, func(r rune) bool { return IsMissing(face, r) })
}

// A span is either text that the built-in font can display, or a single missing character.
type span struct {
	text    string
	width   vg.Length
	missing rune // zero if the built-in font can display the text
}

// split divides a line into spans. It first composes the characters, because text from macOS may
// store a Korean syllable or a voiced kana as multiple code points.
func split(face font.Face, line string) (spans []span) {
	line = norm.NFC.String(line)
	var pending strings.Builder
	flush := func() {
		if pending.Len() > 0 {
			spans = append(spans, span{text: pending.String(), width: face.Width(pending.String())})
			pending.Reset()
		}
	}
	for _, r := range line {
		if unicode.Is(unicode.Variation_Selector, r) {
			continue // invisible
		}
		if !IsMissing(face, r) {
			pending.WriteRune(r)
			continue
		}
		flush()
		s := span{text: string(r), width: face.Font.Size, missing: r}
		if !wrap.IsWide(r) {
			s.width = face.Width(s.text)
		}
		spans = append(spans, s)
	}
	flush()
	return spans
}

// A textCanvas renders glyphs itself, whereas an SVG canvas leaves them to the viewer.
type textCanvas interface {
	// fillText draws text in the built-in font.
	fillText(face font.Face, at vg.Point, text string)
	// fillGlyph draws the outline of a character that the built-in font does not have.
	fillGlyph(face font.Face, at vg.Point, character string, outline vg.Path)
}

// fillString draws a line of text, taking any missing glyphs from the installed fonts.
func fillString(c textCanvas, face font.Face, at vg.Point, line string) {
	if !hasMissing(face, line) {
		c.fillText(face, at, line)
		return
	}
	style := glyphStyle{bold: face.Font.Weight >= xfont.WeightBold, region: regionOf(line)}
	for _, s := range split(face, line) {
		var g *glyph
		if s.missing != 0 {
			g = installedFonts.lookup(s.missing, style)
		}
		if g == nil {
			c.fillText(face, at, s.text)
		} else {
			c.fillGlyph(face, at, s.text, g.outline(at, face.Font.Size, s.width))
		}
		at.X += s.width
	}
}

// TextHandler wraps a gonum/plot text handler so that it measures and aligns text with [Width].
type TextHandler struct{ text.Handler }

// Box implements text.Handler.
func (h TextHandler) Box(line string, f font.Font) (width, height, depth vg.Length) {
	width, height, depth = h.Handler.Box(line, f)
	if face := h.Cache().Lookup(f, f.Size); hasMissing(face, line) {
		width = Width(face, line)
	}
	return width, height, depth
}

// Draw implements text.Handler.
func (h TextHandler) Draw(c vg.Canvas, lines string, style text.Style, at vg.Point) {
	h.Handler.Draw(realigned{c, style.XAlign}, lines, style, at)
}

// realigned corrects the position of text that gonum/plot has aligned using face.Width.
type realigned struct {
	vg.Canvas
	alignment text.XAlignment
}

func (c realigned) FillString(face font.Face, at vg.Point, line string) {
	if hasMissing(face, line) {
		at.X += vg.Length(c.alignment) * (Width(face, line) - face.Width(line))
	}
	c.Canvas.FillString(face, at, line)
}
