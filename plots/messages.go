package plots

import (
	"cmp"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// MessageCount records how many messages of one type were sent and how many were lost.
type MessageCount struct {
	Type       string
	Sent, Lost int
}

// MessageCounts returns a bar chart of the number of messages sent and lost, by type. The most
// frequent type comes first.
func MessageCounts(run Run, counts ...MessageCount) *Figure {
	figure := &Figure{Title: titled("Messages by type", run)}
	sorted := slices.Clone(counts)
	slices.SortStableFunc(sorted, func(a, b MessageCount) int {
		return cmp.Or(cmp.Compare(b.Sent, a.Sent), cmp.Compare(a.Type, b.Type))
	})
	p := newPlot("messages sent", "")
	maxSent := 1
	var names []string
	all, lost := 0, 0
	for _, c := range sorted {
		maxSent = max(maxSent, c.Sent)
		names = append(names, c.Type)
		all, lost = all+c.Sent, lost+c.Lost
	}
	// Leave space for the count at the end of the longest bar.
	p.X.Min, p.X.Max = 0, 1.18*float64(maxSent)
	p.X.Tick.Marker = plot.TickerFunc(func(low, high float64) []plot.Tick { return linearTicks(low, high, 8) })
	p.Y.Min, p.Y.Max = 0.5-float64(max(len(names), 1)), 0.5
	p.Y.Tick.Marker = typeTicks(names)
	layer(p, grid(), messageBars(sorted))
	if len(sorted) == 0 {
		layer(p, message("no messages"))
	}
	figure.addLegend(messageSample(false), "sent: %s", thousands(all))
	figure.addLegend(messageSample(true), "lost: %s", thousands(lost))
	part := panel{plot: p, widen: messageBars(sorted).axisEnd, height: vg.Length(max(len(names), 2))*rowHeight + 40*point}
	part.x, part.y = Axis{Label: p.X.Label.Text}, rowAxis(names)
	for _, c := range sorted {
		part.outline = append(part.outline, Point{}, Point{X: float64(c.Sent)})
	}
	figure.panels = []panel{part}
	return figure
}

// typeTicks labels the rows with message types.
func typeTicks(names []string) plot.ConstantTicks {
	var ticks plot.ConstantTicks
	for i, name := range names {
		ticks = append(ticks, plot.Tick{Value: -float64(i), Label: shorten(clean(name), tickText, 2*vg.Inch)})
	}
	return ticks
}

// messageBars is a plotter that draws one bar per message type.
type messageBars []MessageCount

// label returns the text at the end of the message type's bar.
func (m MessageCount) label() string {
	if m.Lost > 0 {
		return thousands(m.Sent) + " (" + thousands(m.Lost) + " lost)"
	}
	return thousands(m.Sent)
}

// axisEnd returns the upper limit at which an axis of the given length has space for each label after
// its bar.
func (b messageBars) axisEnd(length vg.Length) (end float64) {
	for _, m := range b {
		forBar := max(length-laneText.Width(m.label())-4*padding, length/10)
		end = max(end, float64(m.Sent)*float64(length/forBar))
	}
	return end
}

func (b messageBars) Plot(c draw.Canvas, p *plot.Plot) {
	half := 6 * point * barGrowth(c, p)
	for i, m := range b {
		middle := c.Y(p.Y.Norm(-float64(i)))
		right, lost := c.X(clipped(p.X, float64(m.Sent))), c.X(clipped(p.X, float64(m.Lost)))
		left := c.X(clipped(p.X, 0))
		drawMessages(&c, false, left, middle-half, right, middle+half)
		drawMessages(&c, true, left, middle-half, lost, middle+half)
		text := m.label()
		at := vg.Point{X: min(right+padding, c.Max.X-laneText.Width(text)), Y: middle - 4}
		if isClipping(p.X) && at.X < right+padding { // there is no space after the bar
			at = vg.Point{X: max(right-laneText.Width(text)-2*breakInset, c.Min.X+padding), Y: middle - 3}
		}
		if float64(m.Sent) > p.X.Max && right-left > 2*breakInset {
			drawBreak(c, right-breakInset, middle, half)
		}
		write(c, laneText, at, text)
	}
}

// drawMessages draws a single bar. Bars for lost messages are darker and outlined.
func drawMessages(c *draw.Canvas, lost bool, left, bottom, right, top vg.Length) {
	if right <= left {
		return
	}
	if !lost {
		fillRectangle(c, skyBlue, left, bottom, right, top)
		return
	}
	fillRectangle(c, vermillion, left, bottom, right, top)
	c.StrokeLines(draw.LineStyle{Color: black, Width: hairline}, boxOutline(left, bottom, right, top))
}

// messageSample draws the legend thumbnail for lost (true) or sent (false) messages.
type messageSample bool

func (s messageSample) Thumbnail(c *draw.Canvas) {
	drawMessages(c, bool(s), c.Min.X, c.Min.Y, c.Max.X, c.Max.Y)
}
