package canvas

import (
	"bytes"
	"image"
	"image/color"
	"image/png"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	xfont "golang.org/x/image/font"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/font/liberation"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/recorder"
)

var (
	builtInFonts = font.NewCache(liberation.Collection())
	sans         = font.Font{Typeface: "Liberation", Variant: "Sans", Size: 20}
)

// useFonts replaces the installed fonts for one test, and returns the buffer for their warnings.
func useFonts(t *testing.T, directories func() []string) *bytes.Buffer {
	previous := installedFonts
	t.Cleanup(func() { installedFonts = previous })
	var warnings bytes.Buffer
	installedFonts = newFontSet(directories, &warnings)
	return &warnings
}

func render(t *testing.T, format Format, draw func(c vg.Canvas)) []byte {
	c := format(300, 100)
	c.SetColor(color.Black)
	draw(c)
	file, err := Encode(c)
	require.NoError(t, err)
	return file
}

func renderText(t *testing.T, format Format, line string) []byte {
	return render(t, format, func(c vg.Canvas) { c.FillString(builtInFonts.Lookup(sans, 20), vg.Point{X: 10, Y: 20}, line) })
}

// inkDifference compares two PNG files in blocks of 4×4 pixels, so that anti-aliasing matters
// little. The result is 0 for equal images, and 1 if their ink does not overlap.
func inkDifference(t *testing.T, a, b []byte) float64 {
	blocks := map[image.Point]float64{}
	total := 0.0
	for sign, file := range map[float64][]byte{1: a, -1: b} {
		img, err := png.Decode(bytes.NewReader(file))
		require.NoError(t, err)
		for y := range img.Bounds().Dy() {
			for x := range img.Bounds().Dx() {
				ink := float64(255 - color.GrayModel.Convert(img.At(x, y)).(color.Gray).Y)
				blocks[image.Pt(x/4, y/4)] += sign * ink
				total += ink
			}
		}
	}
	require.Positive(t, total)
	difference := 0.0
	for _, block := range blocks {
		difference += math.Abs(block)
	}
	return difference / total
}

func TestWideCharactersMeasureOneEm(t *testing.T) {
	face := builtInFonts.Lookup(sans, 100)
	const digit = 55.6
	for line, want := range map[string]float64{
		"选举": 200, "リーダー": 400, "선거": 200, "（1）": 200 + digit, "𠮷": 100,
		"\u1112\u1161\u11ab": 100, "か\u3099": 100, "葛\U000E0100": 100,
	} {
		assert.InDelta(t, want, Width(face, line).Points(), 0.1, line)
	}
	assert.Contains(t, string(renderText(t, SVG(""), "选举")), `textLength="40.0"`)
}

func TestTextHandlerAlignsWideText(t *testing.T) {
	for alignment, want := range map[text.XAlignment]float64{text.XLeft: 100, text.XCenter: 80, text.XRight: 60} {
		style := text.Style{Font: sans, XAlign: alignment, Handler: TextHandler{text.Plain{Fonts: builtInFonts}}}
		assert.EqualValues(t, 40, style.Width("选举"))
		var c recorder.Canvas
		style.Handler.Draw(&c, "选举", style, vg.Point{X: 100})
		assert.InDelta(t, want, c.Actions[len(c.Actions)-1].(*recorder.FillString).Point.X.Points(), 0.001)
	}
}

func TestLatinTextAndSVGIgnoreInstalledFonts(t *testing.T) {
	warnings := useFonts(t, func() []string {
		t.Error("the installed fonts were listed")
		return nil
	})
	renderText(t, PNG, "Größe ≥ 5 µs → Łódź, Việt")
	renderText(t, PDF(""), "Größe ≥ 5 µs → Łódź, Việt")
	renderText(t, SVG(""), "选举")
	assert.Empty(t, warnings.String())
}

func TestMissingFontWarnsOnce(t *testing.T) {
	var latin bytes.Buffer
	_, err := builtInFonts.Lookup(sans, 20).Face.WriteSourceTo(nil, &latin)
	require.NoError(t, err)
	dir := t.TempDir()
	for name, content := range map[string][]byte{"empty.ttc": nil, "latin.ttf": latin.Bytes(), "truncated.otf": latin.Bytes()[:999]} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o644))
	}
	for _, format := range []Format{PNG, PDF("")} {
		warnings := useFonts(t, func() []string { return []string{filepath.Join(dir, "absent"), dir} })
		renderText(t, format, "选举")
		renderText(t, format, "선거")
		assert.Equal(t, 1, strings.Count(warnings.String(), "\n"))
		assert.Regexp(t, "'选'.*use the SVG files, or install a font", warnings.String())
	}
	assert.NotNil(t, installedFonts.lookup('Ж', glyphStyle{}), "corrupt files must not hide a usable font")
	assert.Nil(t, installedFonts.lookup('א', glyphStyle{}), "the font has Hebrew letters, but they would be in the wrong order")
}

// drawOutline draws a TrueType glyph from the built-in font as if it came from an installed font.
func drawOutline(c vg.Canvas) {
	face := builtInFonts.Lookup(sans, 20)
	at := vg.Point{X: 10, Y: 20}
	c.(textCanvas).fillGlyph(face, at, "g", loadGlyph(face.Face, 'g').outline(at, 20, face.Width("g")))
}

func TestOutlineMatchesFontRenderer(t *testing.T) {
	outline := render(t, PNG, drawOutline)
	assert.Less(t, inkDifference(t, outline, renderText(t, PNG, "g")), 0.05)
	assert.Greater(t, inkDifference(t, outline, renderText(t, PNG, "q")), 0.05)
}

// TestInstalledFonts compares our PNG with Poppler's rendering of our PDF, and with librsvg's
// rendering of our SVG, for which librsvg finds and rasterises the glyphs itself.
func TestInstalledFonts(t *testing.T) {
	if os.Getenv("QUORUMLAB_FONTS") == "" {
		t.Skip("needs Noto Sans CJK, Poppler and librsvg; run bash .ci/run fonts")
	}
	warnings := useFonts(t, fontDirectories)
	convert := func(file []byte, command ...string) []byte {
		cmd := exec.Command(command[0], command[1:]...)
		cmd.Stdin = bytes.NewReader(file)
		output, err := cmd.Output()
		require.NoError(t, err)
		return output
	}
	poppler := []string{"pdftocairo", "-png", "-singlefile", "-r", "144", "-", "-"}
	const maxDifference = 0.1
	for _, c := range []struct{ line, family string }{
		{"领导者直接选举 S1", "SC"}, {"領導者當機", "SC"}, {"リーダーの直接選挙", "JP"}, {"선", "KR"},
	} {
		for _, weight := range []xfont.Weight{xfont.WeightNormal, xfont.WeightBold} {
			for _, angle := range []float64{0, 0.2} {
				draw := func(page vg.Canvas) {
					f := sans
					f.Weight = weight
					page.Rotate(angle)
					page.FillString(builtInFonts.Lookup(f, 20), vg.Point{X: 20, Y: 20}, c.line)
				}
				ours := render(t, PNG, draw)
				assert.Less(t, inkDifference(t, ours, convert(render(t, PDF(""), draw), poppler...)), maxDifference, c.line)

				svg := bytes.ReplaceAll(render(t, SVG(""), draw), []byte("sans-serif"), []byte("Noto Sans CJK "+c.family))
				if c.family == "KR" {
					// This font's syllables are 0.92 em wide, and we centre each of them in one em.
					svg = bytes.Replace(svg, []byte(`<text x="20"`), []byte(`<text x="20.8"`), 1)
				}
				assert.Less(t, inkDifference(t, ours, convert(svg, "rsvg-convert", "-w", "600")), maxDifference, c.line)
			}
		}
		searchable := convert(renderText(t, PDF(""), c.line), "pdftotext", "-", "-")
		assert.Equal(t, c.line, strings.TrimSpace(string(searchable)))
	}
	assert.Less(t, inkDifference(t, renderText(t, PNG, "g"), convert(render(t, PDF(""), drawOutline), poppler...)), maxDifference)
	assert.Greater(t, inkDifference(t, renderText(t, PNG, "选举"), renderText(t, PNG, "崩溃")), maxDifference)
	assert.Empty(t, warnings.String())
}
