package plots

import (
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// legendEntry is a legend label with a thumbnail of the marker, line or shading that it describes.
type legendEntry struct {
	sample plot.Thumbnailer // may be nil
	text   string
}

// sampleWidth returns the width of the entry's thumbnail.
func (e legendEntry) sampleWidth() vg.Length {
	switch sample := e.sample.(type) {
	case nil:
		return 0
	case *plotter.Line:
		return lineSampleWidth
	case *drawing:
		if sample.joined && sample.hasMarkers() {
			return lineSampleWidth + markSampleWidth
		}
		if sample.joined {
			return lineSampleWidth
		}
	}
	return markSampleWidth
}

func (e legendEntry) width(style text.Style) vg.Length {
	return e.sampleWidth() + padding + style.Width(e.text)
}

// legendBlock lays out the legend entries in rows of the given width.
func legendBlock(entries []legendEntry, width vg.Length) block {
	return legendBlockIn(legendText, entries, width)
}

func legendBlockIn(style text.Style, entries []legendEntry, width vg.Length) block {
	var rows [][]legendEntry
	var used vg.Length
	for _, entry := range entries {
		entry.text = shorten(clean(entry.text), style, width-entry.sampleWidth()-padding)
		if len(rows) == 0 || used+entry.width(style) > width {
			rows, used = append(rows, nil), 0
		}
		rows[len(rows)-1] = append(rows[len(rows)-1], entry)
		used += entry.width(style) + legendGap
	}
	return block{
		height: vg.Length(len(rows)) * legendHeight,
		draw: func(c draw.Canvas) {
			for i, row := range rows {
				x, baseline := c.Min.X, c.Max.Y-vg.Length(i+1)*legendHeight+5
				for _, entry := range row {
					if entry.sample != nil {
						entry.sample.Thumbnail(&draw.Canvas{Canvas: c, Rectangle: vg.Rectangle{
							Min: vg.Point{X: x, Y: baseline - 2},
							Max: vg.Point{X: x + entry.sampleWidth(), Y: baseline + 11},
						}})
					}
					write(c, style, vg.Point{X: x + entry.sampleWidth() + padding, Y: baseline}, entry.text)
					x += entry.width(style) + legendGap
				}
			}
		},
	}
}
