package plots

import (
	"slices"

	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"quorumlab/internal/text/names"
)

// barTable is a set of horizontal bar charts that are drawn side by side and share one column of
// row names.
type barTable struct {
	content *content
	charts  []*panel
	rows    []barRow
	// alignedRows contains the rows of all the tables whose bars must start at the same position.
	alignedRows []barRow

	width         vg.Length
	text          text.Style
	groups, names vg.Length // column widths for the row names and the bar names
	each          vg.Length // width of each chart
	head          []block
	pitch         vg.Length // vertical distance between adjacent bars
	spare         vg.Length // height that the table does not need
	hasAxis       bool
	hasIntervals  bool
}

// barRow lists the names of the bars for one X value.
type barRow struct {
	name string
	bars []string
}

// Dimensions of bar charts.
const (
	minPitch         = 10 * point // about the height of the smallest font
	comfortablePitch = 13 * point // bar spacing above which there is also space for a value axis
	maxPitch         = 80 * point
	rowGap           = 0.3 // gap between rows, as a fraction of the distance between adjacent bars
	minBarsWidth     = 100 * point
	minErrorBar      = 2.5 * point // next to a value, a narrower error bar looks like the digit 1
	axisHeight       = 20 * point
	columnGap        = 10 * point
	compactNameShare = 0.38 // maximum fraction of a narrow page for the names of bars
)

// newBarTables groups the bar charts that have the same x axis label and can share their rows.
func (s *content) newBarTables() (tables []*barTable) {
	for _, c := range s.panels {
		if !c.hasBars() {
			continue
		}
		i := slices.IndexFunc(tables, func(t *barTable) bool {
			return t.charts[0].rowsTitle() == c.rowsTitle() && t.admits(c.groups)
		})
		if i < 0 {
			i = len(tables)
			tables = append(tables, &barTable{content: s})
		}
		tables[i].add(c)
	}
	return tables
}

// wrapped divides the table into tables of the content's full width, with at most the given number of
// charts in each.
func (t *barTable) wrapped(columns int) (tables []*barTable) {
	for charts := range slices.Chunk(t.charts, columns) {
		own := &barTable{content: t.content, width: t.content.width}
		for _, c := range charts {
			own.add(c)
		}
		tables = append(tables, own)
	}
	return tables
}

// rowsTitle returns the heading above the names of a bar chart's rows and bars.
func (c *panel) rowsTitle() string {
	if c.X.Label != "" && c.Key != "" {
		return c.X.Label + ", " + c.Key
	}
	return c.X.Label + c.Key
}

// onlyBar returns a bar whose name all the figure's bars share, if there is one. The legend
// then states that name once, instead of each row repeating it.
func (s *content) onlyBar() (first stackedBar, ok bool) {
	for _, c := range s.panels {
		for _, g := range c.groups {
			for _, b := range g.bars {
				if g.name == "" || (ok && b.name != first.name) {
					return b, false
				}
				if !ok {
					first, ok = b, true
				}
			}
		}
	}
	return first, ok
}

// barLegend returns the legend entries that explain the bars and their components.
func (s *content) barLegend() (entries []legendEntry) {
	if b, ok := s.onlyBar(); ok && b.name != "" {
		entry := legendEntry{fill{colour: toNRGBA(b.colour)}, b.name}
		if len(s.fills) > 0 {
			entry = legendEntry{text: b.name + ":"}
		}
		entries = append(entries, entry)
	}
	return append(entries, s.fillLegend()...)
}

// add appends a chart to the table, and inserts any of the chart's rows that the table does not yet
// contain.
func (t *barTable) add(c *panel) {
	t.charts = append(t.charts, c)
	next := 0
	for _, g := range c.groups {
		if i := slices.IndexFunc(t.rows[next:], func(r barRow) bool { return r.name == g.name }); i >= 0 {
			next += i
		} else {
			t.rows = slices.Insert(t.rows, next, barRow{name: g.name})
		}
		for _, b := range g.bars {
			t.rows[next].bars = names.AppendNew(t.rows[next].bars, b.name)
			t.hasIntervals = t.hasIntervals || b.hasInterval()
		}
		next++
	}
}

// admits reports whether the table contains some of the groups' rows, and in the same order.
func (t *barTable) admits(groups []barGroup) bool {
	next := 0
	for _, g := range groups {
		isSame := func(r barRow) bool { return r.name == g.name }
		if i := slices.IndexFunc(t.rows[next:], isSame); i >= 0 {
			next += i + 1
		} else if slices.ContainsFunc(t.rows, isSame) {
			return false
		}
	}
	return next > 0
}

// halves splits a chart that has too many rows into two side-by-side tables.
func (s *content) halves(c *panel, height vg.Length) (tables []*barTable) {
	for groups := range slices.Chunk(c.groups, (len(c.groups)+1)/2) {
		half := *c
		half.groups = groups
		t := &barTable{content: s}
		t.add(&half)
		tables = append(tables, t)
	}
	// Use the same layout for both halves so that equal values have bars of equal length.
	all := &barTable{content: s}
	all.add(c)
	for i := range tables {
		tables[i].alignedRows, tables[i].width = all.rows, (s.width-sectionGap)/2
		tables[i].arrange(height)
	}
	tables[1].pitch = min(tables[0].pitch, tables[1].pitch)
	return tables
}

// weight returns the table's relative width on the page, where a line chart has a weight of 1.
func (t *barTable) weight() vg.Length {
	weight := vg.Length(0.7)
	for _, c := range t.charts {
		weight += 0.7
		if c.isStacked() {
			weight += 0.4
		}
	}
	return weight
}

// naturalHeight returns the table's height on a page that follows its content, with the spacing of the
// bars multiplied by stretch.
func (t *barTable) naturalHeight(stretch vg.Length) vg.Length {
	t.arrange(maxSide * vg.Millimeter)
	pitch, units := 1.5*t.text.Font.Size+4*t.lift(), vg.Length(0)
	for _, r := range t.rows {
		slots := vg.Length(len(r.bars)) + rowGap
		lines := len(wrapToFit(r.name, t.text, t.groups))
		pitch, units = max(pitch, (vg.Length(lines)*lineHeightOf(t.text)+padding)/slots), units+slots
	}
	return heightOf(t.head) + axisHeight + stretch*pitch*units
}

// arrange chooses the font and bar spacing that fit the bar charts into the given height.
func (t *barTable) arrange(height vg.Length) {
	named := t.alignedRows
	if named == nil {
		named = t.rows
	}
	units := rowGap * float64(len(t.rows))
	for _, r := range t.rows {
		units += float64(len(r.bars))
	}
	for _, t.text = range []text.Style{chartText, smallText} {
		t.text = t.content.text(t.text)
		t.measureNames(named)
		t.each = (t.width - t.indent()) / vg.Length(len(t.charts))
		t.head = headings(t.charts, t.text, t.each, false)
		label := wrapToFit(t.charts[0].rowsTitle(), t.text, t.indent()-padding)
		if labelHeight := vg.Length(len(label)) * lineHeightOf(t.text); labelHeight > heightOf(t.head) {
			t.head = append(t.head, space(labelHeight-heightOf(t.head)))
		}
		available := height - heightOf(t.head)
		t.hasAxis = (available-axisHeight)/vg.Length(units) >= comfortablePitch-1
		if t.hasAxis {
			available -= axisHeight
		}
		t.pitch = min(available/vg.Length(max(units, 1)), maxPitch)
		t.spare = available - t.pitch*vg.Length(units)
		if t.pitch >= 1.3*t.text.Font.Size && t.each >= 1.5*minBarsWidth {
			return
		}
	}
}

func (t *barTable) measureNames(rows []barRow) {
	t.groups, t.names = 0, 0
	var labels []string
	for _, r := range rows {
		t.groups = max(t.groups, t.text.Width(r.name))
		for _, name := range r.bars {
			labels = names.AppendNew(labels, name)
			t.names = max(t.names, t.text.Width(name))
		}
	}
	if _, isInLegend := t.content.onlyBar(); isInLegend {
		t.names = 0
	}
	for _, word := range words(clean(t.charts[0].rowsTitle())) {
		t.groups = max(t.groups, t.text.Width(word)-t.names)
	}
	maxNameWidth := t.width / 3
	if t.content.isCompact() {
		maxNameWidth = compactNameShare * t.width
	}
	t.names = min(t.names, maxNameWidth)
	maxWidth := max(t.width/3-t.names/2, t.width/5)
	if len(rows) <= 5 && len(labels) > 1 { // the rows are tall enough for wrapped labels
		maxWidth = max(t.width/vg.Length(3+len(t.charts)), 80*point)
	}
	t.groups = min(t.groups, maxWidth)
}

func (t *barTable) indent() vg.Length { return t.groups + t.names + columnGap + padding }

func (t *barTable) fits() bool { return t.pitch >= minPitch && t.each >= minBarsWidth }

func (t *barTable) countBars() (count int) {
	for _, r := range t.rows {
		count += len(r.bars)
	}
	return count
}

func (t *barTable) heightOf(r barRow) vg.Length { return (vg.Length(len(r.bars)) + rowGap) * t.pitch }

func (t *barTable) draw(c draw.Canvas) {
	c.Max.Y -= t.spare / 2
	grey := t.text
	grey.Color = captionGrey
	linesBlock(wrapToFit(t.charts[0].rowsTitle(), grey, t.indent()-padding), grey).draw(c)
	drawStack(c, t.head, c.Min.X+t.indent(), c.Max.X)
	c.Max.Y -= heightOf(t.head)
	t.drawNames(c)
	for i, chart := range t.charts {
		left := c.Min.X + t.indent() + vg.Length(i)*t.each
		t.drawChart(area(c, left, c.Min.Y, left+t.each-padding, c.Max.Y), chart)
	}
}

// middleOf returns the y coordinate of the centre of a bar's slot, given the top of its row.
func (t *barTable) middleOf(top vg.Length, bar int) vg.Length {
	return top - (rowGap/2+vg.Length(bar)+0.5)*t.pitch
}

func (t *barTable) drawNames(c draw.Canvas) {
	top := c.Max.Y
	for i, r := range t.rows {
		height := t.heightOf(r)
		if i > 0 {
			c.StrokeLine2(gridLine, c.Min.X, top, c.Min.X+t.indent()-padding, top)
		}
		style := t.text
		if vg.Length(len(wrapToFit(r.name, style, t.groups)))*lineHeightOf(style) > height {
			style = smallText
		}
		name := linesBlock(wrapAtMost(r.name, style, t.groups, int(height/lineHeightOf(style))), style)
		name.draw(area(c, c.Min.X, c.Min.Y, c.Max.X, top-(height-name.height)/2))
		for bar, name := range r.bars {
			if t.names > 0 {
				name = shorten(name, t.text, t.names)
				writeAround(c, t.text, c.Min.X+t.indent()-padding-t.text.Width(name), t.middleOf(top, bar)+t.lift(), name)
			}
		}
		top -= height
	}
}

// lift returns how far a bar is raised above the centre of its slot. Stacked bars make space for
// the error bar underneath, where it does not cover the labels of their segments.
func (t *barTable) lift() vg.Length {
	if len(t.content.fills) == 0 || !t.hasIntervals {
		return 0
	}
	return min(0.14*t.pitch, 3.5)
}
