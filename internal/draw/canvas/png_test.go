package canvas

import (
	"encoding/binary"
	"image"
	"image/color"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Reducing an image to a palette must keep each pixel close to its original colour.
func TestPalette(t *testing.T) {
	// The anti-aliased edges of overlapping discs produce many different colours.
	canvas := newPNG(200, 100)
	page := draw.New(canvas)
	colours := []color.Color{blue, color.Black, color.NRGBA{R: 0xD5, G: 0x5E, A: 0xFF}}
	for i := range 90 {
		centre := vg.Point{X: vg.Length(i*37%200) + vg.Length(i)/91, Y: vg.Length(i * 53 % 100)}
		page.DrawGlyph(draw.GlyphStyle{Color: colours[i%3], Radius: 7, Shape: draw.CircleGlyph{}}, centre)
	}
	drawn := canvas.img
	inks, _ := scanColours(drawn.Pix)
	require.Greater(t, len(inks), 500)
	reduced := paletted(&image.RGBA{Pix: slices.Clone(drawn.Pix), Stride: drawn.Stride, Rect: drawn.Rect})
	require.Len(t, reduced.Palette, 256)

	saved := image.NewRGBA(drawn.Rect)
	for i, place := range reduced.Pix {
		r, g, b, a := reduced.Palette[place].RGBA()
		copy(saved.Pix[4*i:], []byte{byte(r), byte(g), byte(b), byte(a)})
	}
	for i := 0; i < len(drawn.Pix); i += 4 {
		off := distance(binary.LittleEndian.Uint32(drawn.Pix[i:]), binary.LittleEndian.Uint32(saved.Pix[i:]))
		if off > 30*30 {
			require.Fail(t, "a pixel's colour changed too much", "%v became %v", drawn.Pix[i:i+4], saved.Pix[i:i+4])
		}
	}
}

// TestDiscs compares our discs with gonum's, including discs that overlap or extend outside the image.
func TestDiscs(t *testing.T) {
	ours, gonums := newPNG(30, 20), newPNG(30, 20)
	for _, canvas := range []vg.CanvasSizer{ours, gonums.Canvas} {
		page := draw.New(canvas)
		for _, at := range []vg.Point{{X: 10.3, Y: 5.8}, {X: 12, Y: 7}, {X: 0.5, Y: 19}, {X: 29, Y: 0}} {
			page.DrawGlyph(draw.GlyphStyle{Color: blue, Radius: 2.4, Shape: draw.CircleGlyph{}}, at)
		}
	}
	inks, _ := scanColours(ours.img.Pix)
	require.Greater(t, len(inks), 10, "the edges must be anti-aliased")
	for i := 0; i < len(ours.img.Pix); i += 4 {
		a, b := ours.img.Pix[i:i+4], gonums.img.Pix[i:i+4]
		require.Less(t, distance(binary.LittleEndian.Uint32(a), binary.LittleEndian.Uint32(b)), 50*50, "pixel %d: %v and %v", i/4, a, b)
	}
}

// A long line is drawn in sections, which must continue its dashes.
func TestLongLineLooksLikeOneStroke(t *testing.T) {
	var path vg.Path
	path.Move(vg.Point{X: 5, Y: 5})
	for i := 1; i < 60; i++ {
		path.Line(vg.Point{X: vg.Length(5 + 10*i), Y: vg.Length(5 + 90*(i%2))})
	}
	sections, whole := newPNG(600, 100), newPNG(600, 100)
	for _, c := range []*pngCanvas{sections, whole} {
		c.SetLineWidth(2)
		c.SetLineDash([]vg.Length{7, 5}, 0)
	}
	sections.Stroke(path)
	whole.Canvas.Stroke(path)
	inked, different := 0, 0
	for i, want := range whole.img.Pix {
		if want < 128 {
			inked++
		}
		if got := sections.img.Pix[i]; max(got, want)-min(got, want) > 128 {
			different++
		}
	}
	require.Less(t, different, inked/100)
}
