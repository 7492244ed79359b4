package plots

import (
	"fmt"
	"slices"

	"gonum.org/v1/plot/vg"
)

// pageHeight is the standard slide height in presentation software. Such slides are 10 inches wide
// in 4:3 format, and wider in 16:9.
const pageHeight = 7.5 * vg.Inch

// Pages splits a figure created by [Charts] into pages of at most 10 by 7.5 inches, which fit on a
// slide without scaling. It reduces the height of bars and panels before resorting to additional
// pages. Only the first page shows the Finding. Because the text affects the layout, set the Title,
// Finding and Caption before calling Pages.
//
// For a figure created by [Slide], Pages returns the individual slides.
func (f *Figure) Pages() (pages []*Figure) {
	if f.slide != nil {
		return f.slidePages()
	}
	if whole, fits := f.shrunk(); fits || len(f.stacks)+len(f.panels) == 0 {
		return []*Figure{whole}
	}
	b := paginator{whole: f}
	b.newPage()
	for _, s := range f.stacks {
		b.addStack(s)
	}
	for row := range slices.Chunk(f.panels, max(f.columns, 1)) {
		b.add(func(page *Figure) {
			page.panels = slices.Concat(page.panels, row)
			page.legend = f.legendFor(page.panels)
			page.key = f.key
		})
	}
	for i, page := range b.pages {
		page.Title = f.Title
		if len(b.pages) > 1 {
			page.Title += fmt.Sprintf(" (%d of %d)", i+1, len(b.pages))
		}
		shrunk, _ := page.shrunk()
		pages = append(pages, shrunk)
	}
	return pages
}

// legendFor returns the figure's legend without the entries for curves that do not appear in the
// given panels.
func (f *Figure) legendFor(panels []panel) []legendEntry {
	return slices.DeleteFunc(slices.Clone(f.legend), func(e legendEntry) bool {
		shows := func(p panel) bool { return slices.Contains(p.curves, e.text) }
		return slices.ContainsFunc(f.panels, shows) && !slices.ContainsFunc(panels, shows)
	})
}

// shrunk returns a copy of the figure with its bars and panels reduced in height just enough to fit
// on a page. If that is impossible, it uses the smallest legible height and returns false.
func (f *Figure) shrunk() (_ *Figure, fits bool) {
	low := *f
	low.panels = slices.Clone(f.panels)
	for pitch := defaultMaxPitch; low.height() > pageHeight && pitch >= minStackPitch; pitch -= 2 {
		low.maxPitch = pitch
		share := (pitch - minStackPitch) / (defaultMaxPitch - minStackPitch)
		for i, p := range f.panels {
			low.panels[i] = p.withHeight(min(p.height, gridHeight+share*(p.height-gridHeight)))
		}
		alignColumns(low.panels, max(low.columns, 1))
	}
	return &low, low.height() <= pageHeight
}

func (p panel) withHeight(height vg.Length) panel {
	own := *p.plot
	own.Y.Label.Text = wrapLabel(own.Y.Label.Text, own.Y.Label.TextStyle, height-tickHeight/2)
	p.plot = &own
	p.height = height
	return p
}

// paginator distributes a figure's contents over multiple pages.
type paginator struct {
	whole *Figure
	pages []Figure
}

func (p *paginator) newPage() {
	f := p.whole
	page := Figure{
		Title:   f.Title + " (10 of 10)",
		Caption: f.Caption,
		notes:   f.notes,
		columns: f.columns,
		parts:   f.parts,
		numbers: f.numbers,
	}
	page.Description = f.Description
	page.size, page.hiddenNote = f.size, f.hiddenNote
	if len(p.pages) == 0 {
		page.Finding = f.Finding
	}
	p.pages = append(p.pages, page)
}

func (p *paginator) last() *Figure { return &p.pages[len(p.pages)-1] }

// tryToAdd applies change to the last page if the result still fits, and reports whether it did so.
func (p *paginator) tryToAdd(change func(page *Figure)) bool {
	page := *p.last()
	change(&page)
	_, fits := page.shrunk()
	if fits {
		*p.last() = page
	}
	return fits
}

func (p *paginator) needEmptyPage() {
	if len(p.last().stacks)+len(p.last().panels) > 0 {
		p.newPage()
	}
}

// add applies change to the last page, or to a new page if the result would not fit.
func (p *paginator) add(change func(page *Figure)) {
	if !p.tryToAdd(change) {
		p.needEmptyPage()
		change(p.last())
	}
}

// addStack adds a stacked bar chart, splitting it across pages only if it is too tall for an empty
// page.
func (p *paginator) addStack(s stack) {
	adding := func(groups []barGroup) func(*Figure) {
		part := s
		part.groups = groups
		return func(page *Figure) { page.stacks = append(slices.Clip(page.stacks), part) }
	}
	if p.tryToAdd(adding(s.groups)) {
		return
	}
	const maxGroups = int(pageHeight / minStackPitch)
	for rest := s.groups; len(rest) > 0; {
		p.needEmptyPage()
		n := min(len(rest), maxGroups)
		for n > 1 && !p.tryToAdd(adding(rest[:n])) {
			n--
		}
		if n == 1 {
			p.add(adding(rest[:1]))
		}
		rest = rest[n:]
	}
}
