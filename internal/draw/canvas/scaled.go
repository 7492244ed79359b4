package canvas

import (
	"image"

	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/vg"
)

// Scaled returns a canvas that multiplies every length by factor, and draws the result on c. Unlike
// c.Scale, it adds no transformation, so the file records the true font sizes and a PNG canvas
// renders text at its final size.
func Scaled(c vg.CanvasWriterTo, factor float64) vg.CanvasWriterTo {
	return scaled{c, vg.Length(factor)}
}

type scaled struct {
	vg.CanvasWriterTo
	factor vg.Length
}

func (c scaled) Size() (width, height vg.Length) {
	width, height = c.CanvasWriterTo.Size()
	return width / c.factor, height / c.factor
}

func (c scaled) SetLineWidth(width vg.Length) { c.CanvasWriterTo.SetLineWidth(width * c.factor) }

func (c scaled) SetLineDash(pattern []vg.Length, offset vg.Length) {
	var dashes []vg.Length
	for _, dash := range pattern {
		dashes = append(dashes, dash*c.factor)
	}
	c.CanvasWriterTo.SetLineDash(dashes, offset*c.factor)
}

func (c scaled) Translate(by vg.Point) { c.CanvasWriterTo.Translate(by.Scale(c.factor)) }

func (c scaled) Stroke(path vg.Path) { c.CanvasWriterTo.Stroke(c.path(path)) }

func (c scaled) Fill(path vg.Path) { c.CanvasWriterTo.Fill(c.path(path)) }

func (c scaled) FillString(face font.Face, at vg.Point, line string) {
	face.Font.Size *= c.factor
	c.CanvasWriterTo.FillString(face, at.Scale(c.factor), line)
}

func (c scaled) DrawImage(area vg.Rectangle, img image.Image) {
	c.CanvasWriterTo.DrawImage(vg.Rectangle{Min: area.Min.Scale(c.factor), Max: area.Max.Scale(c.factor)}, img)
}

func (c scaled) path(original vg.Path) vg.Path {
	path := make(vg.Path, len(original))
	for i, part := range original {
		part.Pos = part.Pos.Scale(c.factor)
		part.Radius *= c.factor
		part.Control = nil
		for _, control := range original[i].Control {
			part.Control = append(part.Control, control.Scale(c.factor))
		}
		path[i] = part
	}
	return path
}
