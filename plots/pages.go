package plots

import (
	"fmt"
	"image/color"
	"slices"

	"gonum.org/v1/plot/vg"
)

const (
	slideHeight    = figureWidth * 9 / 16
	minChartHeight = slideHeight / 2
	pageHeight     = 7.5 * vg.Inch // the standard slide height in presentation software

	// More charts or bars would be too crowded for a slide, even if they fitted.
	maxLineCharts = 9
	maxBesideBars = 4  // line charts next to bar charts
	maxSharedBars = 20 // bars per chart, if charts share their rows

	minMatrixRows = 3 // on a slide, even if a long caption then makes the slide taller
)

// Slides divides the figure into 16:9 slides without reducing its font sizes. Each slide is a separate
// figure that contains only its own charts, or its own rows of a bar chart. The colours and axis ranges
// that the slides share are stored in [Curve.Colour] and [Axis.Cover].
func (f *Figure) Slides() []*Figure {
	slides := f.divide()
	for _, slide := range slides {
		if !f.size.isChosen && len(slide.matrices) == 0 {
			slide.size = size{}
		}
	}
	return slides
}

// Pages is like [Figure.Slides], but if the figure's height follows its content, Pages returns the figure
// itself, provided that it contains matrices or fits on a page of 10 by 7.5 inches.
func (f *Figure) Pages() []*Figure {
	if f.check() != nil || len(f.matrices) > 0 || (f.size.followsContent() && f.naturalHeight() <= pageHeight) {
		return []*Figure{f}
	}
	return f.Slides()
}

// naturalHeight returns the height that the figure needs at the default width.
func (f *Figure) naturalHeight() vg.Length { return f.content().layOut(fullPage, true).height }

// layOutSlides lays out all of the figure's slides, one below the other.
func (f *Figure) layOutSlides() layout {
	whole := f.layOutSlide()
	if whole.fits {
		return whole
	}
	all := layout{page: fullPage}
	for i, slide := range f.divide() {
		if i > 0 {
			all.blocks = append(all.blocks, space(2*margin))
		}
		l := slide.layOutSlide()
		all.blocks, all.contents = append(all.blocks, l.blocks...), append(all.contents, l.contents...)
	}
	all.height = 2*margin + heightOf(all.blocks)
	return all
}

// layOutSlide lays out the figure on one slide, which grows if the text leaves too little space.
func (f *Figure) layOutSlide() layout {
	s, slide := f.content(), fullPage
	slide.height = slideHeight
	l := s.layOut(slide, false)
	if l.chartHeight < minChartHeight {
		slide.height += minChartHeight - l.chartHeight
		l = s.layOut(slide, false)
	}
	l.fits = l.fits && !s.isCrowded()
	return l
}

func (s *content) isCrowded() bool {
	tables := s.newBarTables()
	lines := len(slices.DeleteFunc(slices.Clone(s.panels), (*panel).hasBars))
	hasTooManyBars := func(t *barTable) bool { return len(t.charts) > 1 && t.countBars() > maxSharedBars }
	return lines > maxLineCharts || (len(tables) > 0 && lines > maxBesideBars) || slices.ContainsFunc(tables, hasTooManyBars)
}

// divide distributes copies of the charts and then the matrices over as few slides as possible. A figure
// that cannot be drawn stays whole, so that Save reports the problem.
func (f *Figure) divide() (slides []*Figure) {
	if f.check() != nil || (len(f.matrices) == 0 && f.layOutSlide().fits) {
		return []*Figure{f.clone()}
	}
	for _, charts := range f.divideCharts() {
		slide := f.with(charts, nil)
		forgetImpliedColours(slide.Charts)
		slides = append(slides, slide)
	}
	for _, matrices := range f.divideMatrices() {
		slides = append(slides, f.with(nil, matrices))
	}
	for i, slide := range slides {
		slide.Title = f.Title
		if len(slides) > 1 && f.Title != "" {
			slide.Title += fmt.Sprintf(" (%d of %d)", i+1, len(slides))
		}
	}
	return slides
}

// with returns a copy of the figure with other content, and with space in its title for a slide number.
func (f *Figure) with(charts []Chart, matrices []Matrix) *Figure {
	slide := *f
	slide.Charts, slide.matrices = charts, matrices
	if slide.Title != "" {
		slide.Title += " (10 of 10)"
	}
	return slide.clone()
}

// divideCharts groups the charts into slides, keeping charts of the same metric together where possible.
func (f *Figure) divideCharts() (slides [][]Chart) {
	for rest := withSharedLooks(f.Charts); len(rest) > 0; {
		n := min(len(rest), maxLineCharts)
		for n > 0 && !f.with(rest[:n], nil).layOutSlide().fits {
			n--
		}
		if rows := rest[0].rows(); n == 0 && rest[0].hasBars() && len(rows) > 1 {
			middle := (len(rows) + 1) / 2
			rest = slices.Concat([]Chart{rest[0].withRows(rows[:middle]), rest[0].withRows(rows[middle:])}, rest[1:])
			continue
		}
		n = max(n, 1)
		if n < len(rest) {
			sameMetric := func(c Chart) bool { return c.Y.Label == rest[n].Y.Label }
			if first := slices.IndexFunc(rest[:n], sameMetric); first > 0 && sameMetric(rest[n-1]) {
				n = first
			}
		}
		slides = append(slides, rest[:n])
		rest = rest[n:]
	}
	return slides
}

// withSharedLooks returns copies of the charts that keep their colours and their bars' scale if they are
// drawn separately.
func withSharedLooks(charts []Chart) (copies []Chart) {
	shown := asShown(charts)
	looks, fills := curveLooks(shown), fillsOf(withFewParts(shown))
	for _, c := range charts {
		c = c.withSharedRows()
		if c.hasBars() {
			low, high := sharedRange(shown, c)
			c.Y.Cover = append(c.Y.Cover, low/c.Y.factor(), high/c.Y.factor())
		}
		for j := range c.Curves {
			isGrey := c.hasBars() && len(fills) > 0
			if !isGrey {
				c.Curves[j].Colour = looks[j].colour
			}
		}
		looks = looks[len(c.Curves):]
		copies = append(copies, c)
	}
	for part := range componentsOf(copies) {
		if own, ok := fills[clean(part.Name)]; ok && own.pattern == plainFill && own.colour != fillOf(part.Series).colour {
			part.Colour = own.colour
		}
	}
	return copies
}

// forgetImpliedColours clears each Colour that makes no difference, so that a slide responds to edits as the
// whole figure would.
func forgetImpliedColours(charts []Chart) {
	want := coloursOf(charts)
	for _, c := range slices.Backward(charts) {
		for i, curve := range c.Curves {
			c.Curves[i].Colour = nil
			mayBeGrey := c.hasBars() && slices.ContainsFunc(charts, Chart.isStacked)
			if mayBeGrey || !slices.Equal(coloursOf(charts), want) {
				c.Curves[i].Colour = curve.Colour
			}
		}
	}
}

func coloursOf(charts []Chart) (colours []color.NRGBA) {
	for _, l := range curveLooks(charts) {
		colours = append(colours, toNRGBA(l.colour))
	}
	return colours
}

// withRows returns a copy of a bar chart with only the given X values, in that order.
func (c Chart) withRows(xs []float64) Chart {
	c = c.clone()
	kept := make(map[float64]bool)
	for _, x := range xs {
		kept[x] = true
	}
	for i := range c.Curves {
		c.Curves[i].keepOnly(kept)
		slices.SortStableFunc(c.Curves[i].Points, func(a, b Point) int { return slices.Index(xs, a.X) - slices.Index(xs, b.X) })
	}
	return c
}

// divideMatrices groups the matrices into slides. A matrix is split only if it is too tall for one slide,
// in which case its rows are divided evenly.
func (f *Figure) divideMatrices() (slides [][]Matrix) {
	for _, m := range f.matrices {
		if last := len(slides) - 1; last >= 0 {
			if both := append(slices.Clone(slides[last]), m); f.with(nil, both).naturalHeight() <= slideHeight {
				slides[last] = both
				continue
			}
		}
		spare := slideHeight - f.with(nil, []Matrix{m}).naturalHeight()
		rowsPerSlide := max(int(spare/cellHeight+vg.Length(len(m.Rows))), minMatrixRows)
		parts := max((len(m.Rows)+rowsPerSlide-1)/rowsPerSlide, 1)
		for i := range parts {
			part := m
			part.Rows = m.Rows[i*len(m.Rows)/parts : (i+1)*len(m.Rows)/parts]
			slides = append(slides, []Matrix{part})
		}
	}
	return slides
}
