package canvas

import (
	"image/color"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"gonum.org/v1/plot/vg"
)

var square = vg.Rectangle{Min: vg.Point{X: 2, Y: 2}, Max: vg.Point{X: 18, Y: 18}}.Path()

func drawn(t *testing.T, format Format, paint func(vg.Canvas)) []byte {
	c := format(20, 20)
	paint(c)
	data, err := Encode(c)
	require.NoError(t, err)
	return data
}

func TestPopRestoresTheColour(t *testing.T) {
	want := drawn(t, PNG, func(c vg.Canvas) { c.Fill(square) })
	assert.Equal(t, want, drawn(t, PNG, func(c vg.Canvas) {
		c.Push()
		c.SetColor(color.White)
		c.Pop()
		c.Fill(square)
	}))
}

func TestLinesOfZeroWidthAreSkipped(t *testing.T) {
	hide := func(c vg.Canvas) {
		c.SetLineWidth(0)
		c.Push()
		c.SetLineWidth(1)
		c.Pop()
	}
	for name, format := range map[string]Format{"PNG": PNG, "PDF": PDF(""), "SVG": SVG("")} {
		assert.Equal(t, drawn(t, format, hide), drawn(t, format, func(c vg.Canvas) {
			hide(c)
			c.Stroke(square)
		}), name)
	}
}
