package canvas

import (
	"image/color"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/font/liberation"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgsvg"
)

var blue = color.NRGBA{R: 0x00, G: 0x72, B: 0xB2, A: 0xFF}

func TestSVGPathCompaction(t *testing.T) {
	const (
		dotAt3 = `<path d="M3,7" style="fill:none;stroke:#0072B2;stroke-width:2" />` + "\n"
		dotAt9 = `<path d="M9,7" style="fill:none;stroke:#0072B2;stroke-width:2" />` + "\n"
		text   = "<text x=\"1\" y=\"2\">M4,7</text>\n"
		line   = `<path d="M1,1L5,9" style="fill:none;stroke:#000000;stroke-width:1" />` + "\n"
		shade  = `<path d="M1,1L5,1L5,9Z" style="fill:#B8B8B8;fill-opacity:0.4" />` + "\n"
		round  = `fill:none;stroke:#0072B2;stroke-width:2;stroke-linecap:round`
	)
	for name, c := range map[string]struct{ svg, want string }{
		"dots":                            {dotAt3 + dotAt9, `<path d="M3,7h0M9,7h0" style="` + round + `" />` + "\n"},
		"dots separated by text":          {dotAt3 + text + dotAt9, `<path d="M3,7h0" style="` + round + `" />` + "\n" + text + `<path d="M9,7h0" style="` + round + `" />` + "\n"},
		"lines":                           {line + line, `<path d="M1,1L5,9M1,1L5,9" style="fill:none;stroke:#000000;stroke-width:1" />` + "\n"},
		"overlapping translucent shapes":  {shade + shade, shade + shade},
		"steps":                           {`<path d="M1,2L3,2L3,2L3,5L4,6" style="fill:none" />` + "\n", `<path d="M1,2H3V5L4,6" style="fill:none" />` + "\n"},
		"diagonal before a vertical line": {`<path d="M1,2L3,4M3,4L3,9" style="fill:none;s" />` + "\n", `<path d="M1,2L3,4M3,4V9" style="fill:none;s" />` + "\n"},
		"nothing":                         {"", ""},
	} {
		t.Run(name, func(t *testing.T) { assert.Equal(t, c.want, string(compacted([]byte(c.svg)))) })
	}
}

func TestDiscsInSVG(t *testing.T) {
	file := func(drawn func(c *draw.Canvas)) string {
		canvas := &svgCanvas{Canvas: vgsvg.New(20, 20), ink: color.Black}
		page := draw.New(canvas)
		drawn(&page)
		svg, err := Encode(canvas)
		require.NoError(t, err)
		return string(svg)
	}
	disc := func(ink color.Color) string {
		return file(func(c *draw.Canvas) {
			c.SetLineDash([]vg.Length{1, 2}, 0)
			c.DrawGlyph(draw.GlyphStyle{Color: ink, Radius: 1, Shape: draw.CircleGlyph{}}, vg.Point{X: 3, Y: 7})
		})
	}
	assert.Contains(t, disc(blue), `<path d="M3,7h0" style="fill:none;stroke:#0072B2;stroke-width:2;stroke-linecap:round" />`)
	assert.Contains(t, disc(color.NRGBA{A: 128}), `<path d="M4,7A1,1 `, "overlapping translucent discs must stay separate paths")
	point := file(func(c *draw.Canvas) { c.StrokeLines(draw.LineStyle{Color: blue, Width: 1}, []vg.Point{{X: 3, Y: 7}}) })
	assert.NotContains(t, point, "<path")
}

func TestSVGTextWidthMatchesFontMetrics(t *testing.T) {
	face := font.NewCache(liberation.Collection()).Lookup(font.Font{Typeface: "Liberation", Variant: "Sans"}, 100)
	canvas := SVG("<text ")(400, 100)
	texts := []string{"0", "", "00", `<text transform="scale(1, -1)"`}
	for _, text := range texts {
		canvas.FillString(face, vg.Point{}, text)
	}
	svg, err := Encode(canvas)
	require.NoError(t, err)
	found := regexp.MustCompile(`<text x="0" y="-?0" textLength="([^"]*)" lengthAdjust="spacingAndGlyphs"`).FindAllStringSubmatch(string(svg), -1)
	require.Len(t, found, len(texts))
	// A digit is 556 thousandths of an em wide in Helvetica's font metrics.
	assert.Equal(t, []string{"55.6", "0.0", "111.2"}, []string{found[0][1], found[1][1], found[2][1]})
}
