package plots

import (
	"fmt"
	"slices"
	"time"

	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"quorumlab/internal/text/digits"
)

// Slide draws charts on a 16:9 slide, for a figure with one finding. The texts above and below the charts get at
// most a third of its height, and no letter is smaller than a fortieth of it.
//
// A chart whose curves have Parts or the style [Bars] becomes horizontal bars with their numbers, on a linear
// axis from zero. Such charts share their rows if their x axes have the same label. Parts that are too small to
// read become one part, "other". The other charts stand to the left of the bars, and the names of their curves
// stand beside the curves if there is room.
//
// If the charts need several slides, the figure has these below each other, and [Figure.Pages] returns each.
func Slide(title string, charts ...Chart) *Figure {
	f := &Figure{Title: title, numbers: numbersOf(charts)}
	charts = withFewParts(charts)
	f.slide = &slideContent{looks: slideLooks(charts), fills: slideFills(charts)}
	outOfRange := 0
	for _, c := range charts {
		own := newSlideChart(c)
		if own.hasBars {
			own.low, own.high = sharedRange(charts, c)
			own.digits = sharedDigits(charts, c)
		} else {
			outOfRange += own.countOutOfRange()
		}
		f.slide.charts = append(f.slide.charts, own)
	}
	if outOfRange > 0 {
		f.note("%s points beyond the axes are not shown.", thousands(outOfRange))
	}
	return f
}

// slideContent is what a figure of [Slide] draws. It is laid out late, because the caller sets the texts.
type slideContent struct {
	charts []slideChart
	looks  map[string]look // by the name of a curve
	fills  map[string]fill // by the name of a part
	isPage bool            // it is not divided any further
}

// slideChart is a chart of a slide.
type slideChart struct {
	Chart
	leaderChanges []time.Duration

	hasBars   bool
	groups    []barGroup
	low, high float64      // the ends of the bars' axis
	digits    digits.Count // of their numbers
}

func newSlideChart(c Chart) slideChart {
	own := slideChart{Chart: c.clone(), hasBars: c.hasBars()}
	if own.hasBars {
		own.groups = c.stack().groups
	}
	return own
}

func (c Chart) hasBars() bool {
	return c.isStacked() || slices.ContainsFunc(c.Curves, func(curve Curve) bool { return curve.Style == Bars })
}

func (c Chart) clone() Chart {
	c.X, c.Y = c.X.clone(), c.Y.clone()
	c.Faults = slices.Clone(c.Faults)
	c.Curves = cloneCurves(c.Curves)
	return c
}

func (a Axis) clone() Axis {
	a.Names = slices.Clone(a.Names)
	a.Ticks = slices.Clone(a.Ticks)
	a.Labels = slices.Clone(a.Labels)
	return a
}

func cloneCurves(curves []Curve) (clones []Curve) {
	for _, c := range curves {
		c.Points = slices.Clone(c.Points)
		c.Band = slices.Clone(c.Band)
		c.AtLeast = slices.Clone(c.AtLeast)
		c.Overloaded = slices.Clone(c.Overloaded)
		c.Labels = slices.Clone(c.Labels)
		c.Verdicts = slices.Clone(c.Verdicts)
		c.Parts = cloneCurves(c.Parts)
		clones = append(clones, c)
	}
	return clones
}

// slideBlocks returns the slides of a figure below each other.
func (f *Figure) slideBlocks() (stack []block) {
	for i, page := range f.slidePages() {
		if i > 0 {
			stack = append(stack, space(2*margin))
		}
		above, below, height := page.frame()
		body := page.slide.layOut(page.slide.charts, height)
		stack = slices.Concat(stack, above, []block{{height, body.draw}}, below)
	}
	return stack
}

// frame returns the texts above and below the charts of a slide, and the height that they leave.
func (f *Figure) frame() (above, below []block, left vg.Length) {
	above = []block{headline(f.Title, titleText, 16)}
	if f.Finding != "" {
		above = append(above, headline(f.Finding, findingText, 12))
	}
	above = append(above, space(padding))

	caption := f.Caption
	for _, note := range f.notes {
		caption += "\n" + note
	}
	const inside = slideHeight - 2*margin
	available := inside - minBodyHeight - heightOf(above) - padding
	lines := wrapAtMost(caption, captionText, slideWidth, int(available/lineHeightOf(captionText)))
	below = []block{space(padding), linesBlock(lines, captionText)}
	return above, below, inside - heightOf(above) - heightOf(below)
}

// headline returns a text on one line if slightly smaller letters allow that, and else on two.
func headline(s string, style text.Style, minSize vg.Length) block {
	for style.Font.Size > minSize && style.Width(clean(s)) > slideWidth {
		style.Font.Size -= 0.5
	}
	for style.Font.Size > minSize*0.88 && len(wrapToFit(s, style, slideWidth)) > 2 {
		style.Font.Size -= 0.5
	}
	width := slideWidth
	if lines := wrapToFit(s, style, width); len(lines) == 2 && style.Width(lines[1]) < slideWidth/5 { // no word stands alone
		width *= 0.8
	}
	return linesBlock(wrapAtMost(s, style, width, 2), style)
}

func lineHeightOf(style text.Style) vg.Length { return 1.2 * style.Font.Size }

// wrapAtMost is wrap with a limit on the lines. An ellipsis shows that some are missing.
func wrapAtMost(s string, style text.Style, width vg.Length, maxLines int) []string {
	lines := wrapToFit(s, style, width)
	maxLines = max(maxLines, 1)
	if len(lines) <= maxLines {
		return lines
	}
	lines[maxLines-1] = shorten(lines[maxLines-1]+" "+lines[maxLines], style, width-style.Width("…"))
	if last := []rune(lines[maxLines-1]); last[len(last)-1] != '…' {
		lines[maxLines-1] += "…"
	}
	return lines[:maxLines]
}

func linesBlock(lines []string, style text.Style) block {
	return block{vg.Length(len(lines)) * lineHeightOf(style), func(c draw.Canvas) {
		for i, line := range lines {
			writeAround(c, style, c.Min.X, c.Max.Y-(vg.Length(i)+0.5)*lineHeightOf(style), line)
		}
	}}
}

// slidePages divides the charts among as few slides as they need.
func (f *Figure) slidePages() (pages []*Figure) {
	if _, _, height := f.frame(); f.slide.isPage || f.slide.layOut(f.slide.charts, height).fits {
		return []*Figure{f}
	}
	numbered := *f
	numbered.Title += " (10 of 10)"
	_, _, height := numbered.frame()
	divided := f.slide.divide(height)
	for i, charts := range divided {
		page, content := *f, *f.slide
		content.charts, content.isPage = charts, true
		page.slide = &content
		if len(divided) > 1 {
			page.Title += fmt.Sprintf(" (%d of %d)", i+1, len(divided))
		}
		pages = append(pages, &page)
	}
	return pages
}

// divide returns the charts of each slide. It keeps those of a measure together if it can.
func (s *slideContent) divide(height vg.Length) (pages [][]slideChart) {
	for rest := s.charts; len(rest) > 0; {
		n := min(len(rest), maxLineCharts)
		for n > 0 && !s.layOut(rest[:n], height).fits {
			n--
		}
		if groups := rest[0].groups; n == 0 && len(groups) > 1 {
			first, second := rest[0], rest[0]
			first.groups, second.groups = groups[:(len(groups)+1)/2], groups[(len(groups)+1)/2:]
			rest = slices.Concat([]slideChart{first, second}, rest[1:])
			continue
		}
		n = max(n, 1)
		if n < len(rest) {
			sameMeasure := func(c slideChart) bool { return c.Y.Label == rest[n].Y.Label }
			if first := slices.IndexFunc(rest[:n], sameMeasure); first > 0 && sameMeasure(rest[n-1]) {
				n = first
			}
		}
		pages = append(pages, rest[:n])
		rest = rest[n:]
	}
	return pages
}

// slideBody is the part of a slide that has the charts: a legend above some columns.
type slideBody struct {
	legend  block
	columns []slideColumn
	fits    bool
}

// slideColumn is a grid of curves, or a table of bars.
type slideColumn struct {
	width vg.Length
	draw  func(c draw.Canvas)
}

// layOut arranges some of the charts in a height.
func (s *slideContent) layOut(charts []slideChart, height vg.Length) slideBody {
	grid := s.newLineGrid(charts)
	tables := s.newBarTables(charts)
	weight := grid.weight()
	for _, t := range tables {
		weight += t.weight()
	}
	gaps := vg.Length(len(tables)+min(len(grid.charts), 1)-1) * slideGap
	unit := (slideWidth - gaps) / max(weight, 0.1)
	grid.setWidth(unit * grid.weight())

	body := slideBody{legend: slideLegend(slices.Concat(grid.legend(), s.fillLegend(charts)))}
	if body.legend.height > 0 {
		body.legend.height += padding
	}
	height -= body.legend.height
	body.fits = grid.fits(height)
	if len(grid.charts) > 0 {
		body.columns = append(body.columns, slideColumn{grid.width, grid.draw})
	}
	for i := range tables {
		tables[i].arrange(unit*tables[i].weight(), height)
	}
	if len(charts) == 1 && len(tables) == 1 && tables[0].pitch < comfortablePitch && len(charts[0].groups) > 1 {
		tables = s.halves(charts[0], height)
	}
	for _, t := range tables {
		body.columns = append(body.columns, slideColumn{t.width, t.draw})
		body.fits = body.fits && t.fits()
	}
	return body
}

// slideLegend has smaller letters if these save a row.
func slideLegend(entries []legendEntry) block {
	normal, small := legendBlockIn(slideText, entries, slideWidth), legendBlockIn(slideSmallText, entries, slideWidth)
	if small.height < normal.height {
		return small
	}
	return normal
}

func (b slideBody) draw(c draw.Canvas) {
	b.legend.draw(c)
	left := c.Min.X
	for _, column := range b.columns {
		column.draw(area(c, left, c.Min.Y, left+column.width, c.Max.Y-b.legend.height))
		left += column.width + slideGap
	}
}

func area(c draw.Canvas, left, bottom, right, top vg.Length) draw.Canvas {
	c.Rectangle = vg.Rectangle{Min: vg.Point{X: left, Y: bottom}, Max: vg.Point{X: right, Y: top}}
	return c
}

// spanning returns a row with a text for each of some columns. Neighbours with the same text share it.
func spanning(texts []string, style text.Style, each vg.Length, centred bool) block {
	const maxLines = 3
	type span struct {
		first, count int
		lines        []string
	}
	var spans []span
	var height vg.Length
	for first := 0; first < len(texts); {
		count := 1
		for first+count < len(texts) && texts[first+count] == texts[first] {
			count++
		}
		lines := wrapAtMost(texts[first], style, vg.Length(count)*each-2*padding, maxLines)
		spans = append(spans, span{first, count, lines})
		height = max(height, vg.Length(len(lines))*lineHeightOf(style))
		first += count
	}
	return block{height, func(c draw.Canvas) {
		for _, s := range spans {
			for i, line := range s.lines {
				left := c.Min.X + vg.Length(s.first)*each
				if centred {
					left += (vg.Length(s.count)*each - style.Width(line)) / 2
				}
				writeAround(c, style, left, c.Max.Y-(vg.Length(i)+0.5)*lineHeightOf(style), line)
			}
		}
	}}
}

// headings returns the rows above some charts that stand side by side: what they measure, and their own headings.
func headings(charts []slideChart, style text.Style, each vg.Length, centred bool) []block {
	var measures, own []string
	for _, c := range charts {
		measures = append(measures, c.measure())
		own = append(own, c.Heading)
	}
	return []block{spanning(measures, style, each, false), spanning(own, style, each, centred)}
}

// measure returns the label of the y axis. Bars are never logarithmic.
func (c slideChart) measure() string {
	if c.hasBars {
		return c.Y.Label
	}
	return c.Y.onSlide()
}

// flowing returns the figure of a slide's charts in the layout of [Charts], which can be narrower.
func (s *slideContent) flowing() *Figure {
	const maxVerticalBars = 6
	var charts []Chart
	for _, c := range s.charts {
		chart := c.clone()
		if len(c.groups) > maxVerticalBars && !chart.isStacked() { // only horizontal bars have room for so many names
			chart.Curves[0].Parts = []Curve{{}}
		}
		charts = append(charts, chart)
	}
	return Charts("", charts...)
}
