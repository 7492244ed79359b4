package plots

import (
	"fmt"
	"image"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Named returns a layer for [Chart.Layers] that draws p, and has an entry in the figure's legend. The
// entry shows a sample if p implements [plot.Thumbnailer], as most of gonum's plotters do.
func Named(name string, p plot.Plotter) plot.Plotter { return namedLayer{p, name} }

type namedLayer struct {
	plot.Plotter
	name string
}

func (l namedLayer) legend() []legendEntry {
	sample, _ := unwrapped(l).(plot.Thumbnailer)
	return []legendEntry{{sample, l.name}}
}

// explainedLayer is a layer that has entries in the legend.
type explainedLayer interface{ legend() []legendEntry }

// unwrapped returns the plotter that draws a layer.
func unwrapped(layer plot.Plotter) plot.Plotter {
	if named, ok := layer.(namedLayer); ok {
		return unwrapped(named.Plotter)
	}
	return layer
}

// layers returns the chart's layers that are not nil.
func (c Chart) layers() []plot.Plotter {
	return slices.DeleteFunc(slices.Clone(c.Layers), func(l plot.Plotter) bool { return unwrapped(l) == nil })
}

func (c Chart) layerLegend() (entries []legendEntry) {
	for _, l := range c.layers() {
		if explained, ok := l.(explainedLayer); ok {
			entries = append(entries, explained.legend()...)
		}
	}
	return entries
}

// layerCorners returns two opposite corners of each layer that declares its extent, in the units of the
// tick labels.
func (c Chart) layerCorners() (corners []Point) {
	for _, l := range c.layers() {
		if r, ok := unwrapped(l).(plot.DataRanger); ok {
			if xmin, xmax, ymin, ymax := r.DataRange(); xmin <= xmax {
				corners = append(corners, Point{c.X.shown(xmin), c.Y.shown(ymin)}, Point{c.X.shown(xmax), c.Y.shown(ymax)})
			}
		}
	}
	return corners
}

// plotLayers draws the panel's layers, given a plot in the units of the points. A layer that does not
// declare its extent cannot move the axes, so plotLayers returns an error if such a layer is invisible. It
// does the same if a layer's text could leave the page.
func (c *panel) plotLayers(canvas draw.Canvas, p *plot.Plot) (err error) {
	for _, l := range c.layers() {
		watched := canvas
		watcher := &inkWatcher{Canvas: canvas.Canvas, right: canvas.Max.X + 3*padding}
		watched.Canvas = watcher
		markLayers(canvas, func() { withFigureFont(unwrapped(l)).Plot(watched, p) })
		if _, hasExtent := unwrapped(l).(plot.DataRanger); !hasExtent && !watcher.hasInk {
			const format = "the layer %T draws nothing for x from %.4g to %.4g and y from %.4g to %.4g; add its values to the Cover of an axis"
			err = fmt.Errorf(format, unwrapped(l), p.X.Min, p.X.Max, p.Y.Min, p.Y.Max)
		}
		if watcher.overflow != "" {
			err = fmt.Errorf("the text %q of a layer extends beyond the chart; move it, or use Curve.Labels, which finds a position", watcher.overflow)
		}
	}
	return err
}

// withFigureFont returns a layer whose labels use the figure's font instead of gonum's default serif font.
func withFigureFont(layer plot.Plotter) plot.Plotter {
	labels, ok := layer.(*plotter.Labels)
	if !ok {
		return layer
	}
	own := *labels
	own.TextStyle = slices.Clone(labels.TextStyle)
	for i := range own.TextStyle {
		style := &own.TextStyle[i]
		if style.Font.Typeface == plotter.DefaultFont.Typeface && style.Font.Variant == plotter.DefaultFont.Variant {
			style.Font.Typeface, style.Font.Variant = chartText.Font.Typeface, chartText.Font.Variant
		}
	}
	return &own
}

// inkWatcher is a canvas that records whether anything was drawn on it.
type inkWatcher struct {
	vg.Canvas
	hasInk    bool
	right     vg.Length // the limit for horizontal text
	isRotated bool
	overflow  string // text that exceeds the limit
}

func (w *inkWatcher) Rotate(radians float64) {
	w.isRotated = w.isRotated || radians != 0
	w.Canvas.Rotate(radians)
}

func (w *inkWatcher) Stroke(path vg.Path) {
	w.hasInk = w.hasInk || len(path) > 1
	w.Canvas.Stroke(path)
}

func (w *inkWatcher) Fill(path vg.Path) {
	w.hasInk = w.hasInk || len(path) > 1
	w.Canvas.Fill(path)
}

func (w *inkWatcher) FillString(face font.Face, at vg.Point, text string) {
	w.hasInk = true
	if !w.isRotated && at.X+face.Width(text) > w.right {
		w.overflow = text
	}
	w.Canvas.FillString(face, at, text)
}

func (w *inkWatcher) DrawImage(area vg.Rectangle, img image.Image) {
	w.hasInk = true
	w.Canvas.DrawImage(area, img)
}
