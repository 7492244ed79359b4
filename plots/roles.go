package plots

import (
	"cmp"
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// Roles plots each machine's role and its term or ballot over time. Only the Name and Stretches
// fields of the lifelines are used.
func Roles(run Run, machines ...Lifeline) *Figure {
	figure := &Figure{Title: titled("Leaders and terms", run)}
	p := newPlot(timeLabel, "server")
	timeAxis(&p.X, endOfRun(run))
	var names []string
	for _, m := range machines {
		names = append(names, m.Name)
	}
	p.Y.Min, p.Y.Max = 0.5-float64(max(len(names), 1)), 0.5
	p.Y.Tick.Marker = rowTicks(names)
	layer(p, shade(slices.Clone(run.Faults)))
	if len(machines) == 0 {
		layer(p, message("no servers"))
	}
	kinds := make(map[Part]bool)
	var outline []Point
	for i, m := range machines {
		stretches := slices.Clone(m.Stretches)
		layer(p, roleBars{stretches, i})
		for _, s := range stretches {
			kinds[s.Part] = true
			outline = append(outline, Point{X: s.Start.Seconds()}, Point{X: min(s.End, endOfRun(run)).Seconds()})
		}
	}
	for _, k := range []struct {
		part  Part
		label string
	}{{Leading, "leader"}, {Standing, "candidate"}, {Following, "follower"}, {Down, "down"}} {
		if kinds[k.part] {
			figure.addLegend(roleSample(k.part), "%s", k.label)
		}
	}
	if len(run.Faults) > 0 {
		figure.addLegend(shade(nil), "fault")
	}
	figure.note("The fill colour changes with each term or ballot.")
	height := vg.Length(max(len(machines), 2))*1.4*rowHeight + 40*point
	part := panel{plot: p, outline: outline, faults: slices.Clone(run.Faults), height: height}
	part.x, part.y = Axis{Label: timeLabel}, rowAxis(names)
	figure.panels = []panel{part}
	return figure
}

// roleBars is a plotter that draws one machine's roles over time.
type roleBars struct {
	stretches []Stretch
	row       int
}

func (b roleBars) Plot(c draw.Canvas, p *plot.Plot) {
	middle := c.Y(p.Y.Norm(-float64(b.row)))
	// Draw the longest periods first so that they do not cover a brief candidacy.
	sorted := slices.Clone(b.stretches)
	slices.SortStableFunc(sorted, func(x, y Stretch) int { return cmp.Compare(y.End-y.Start, x.End-x.Start) })
	for _, s := range sorted {
		if !isVisible(p.X, s.Start.Seconds(), s.End.Seconds()) {
			continue
		}
		left, right := edges(Band{Start: s.Start, End: s.End}, &c, p)
		drawRole(&c, s.Part, s.Reign, left, middle, right, barGrowth(c, p))
		term := s.Label
		if i := strings.LastIndexByte(term, ' '); s.Part == Leading && i >= 0 {
			term = term[i+1:]
		} else if s.Part != Leading {
			term = ""
		}
		if right-left > laneText.Width(term)+2*padding && term != "" {
			write(c, laneText, vg.Point{X: left + padding, Y: middle - 4}, term)
		}
	}
}

// drawRole draws the symbol for a role: a tall bar for a leader, a dashed outline for a candidate,
// a thin bar for a follower, or a dashed line for a crashed machine. The bar's thickness is multiplied
// by growth.
func drawRole(c *draw.Canvas, part Part, reign int, left, middle, right, growth vg.Length) {
	half := 7 * point
	ink := kindShades[uint(reign)%uint(len(kindShades))]
	frame := draw.LineStyle{Color: black, Width: hairline}
	switch part {
	case Down:
		c.StrokeLine2(draw.LineStyle{Color: vermillion, Width: 1.2, Dashes: []vg.Length{2, 2}}, left, middle, right, middle)
		return
	case Leading:
		half, frame.Width = 10*point, 1.4
	case Standing:
		frame.Color = vermillion
		frame.Width = 1.4
		frame.Dashes = []vg.Length{3, 1.5}
	case Following, Plain:
		half, frame.Color = 5*point, captionGrey
	}
	half *= growth
	fillRectangle(c, ink, left, middle-half, right, middle+half)
	c.StrokeLines(frame, boxOutline(left, middle-half, right, middle+half))
}

// roleSample draws the legend thumbnail for a role.
type roleSample Part

func (s roleSample) Thumbnail(c *draw.Canvas) {
	drawRole(c, Part(s), 1, c.Min.X, c.Center().Y, c.Max.X, 1)
}
