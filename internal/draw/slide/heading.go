package slide

const (
	maxTitleSize = 26
	noteGap      = 12 // between the title and the note
)

var noteStyle = style{minSize, false, muted}

// drawTitle draws the title and the note of a 16:9 slide, which share one line.
func (s *Slide) drawTitle(p pen) {
	space := s.textWidth() - noteStyle.width(s.Note) - noteGap
	title := style{maxTitleSize, true, ink}.shrink(s.Title, space, maxSize)
	p.text(title.shorten(s.Title, space), point{s.margin, 27}, alignLeft, title)
	p.text(s.Note, point{s.width - s.margin, titleBottom - 16}, alignRight, noteStyle)
}

// heading is the title and the note of a page of a custom size, on as many lines as they need.
type heading struct {
	titleStyle  style
	title, note []string
	sharesLine  bool // whether the note is on the title's last line
	bottom      float64
}

const (
	headingPad     = 4   // above and below a heading
	headingLeading = 1.2 // distance between two lines, relative to their font size
)

// titleSize returns the largest font size that is in proportion to the page and leaves space for the note.
func (z sheet) titleSize(title, note string) float64 {
	largest := style{maxTitleSize * min(1, z.width/width), true, ink}
	return largest.shrink(title, z.textWidth()-noteStyle.width(note)-noteGap, maxSize).size
}

func (z sheet) layOutHeading(title, note string, titleSize float64) heading {
	h := heading{titleStyle: style{titleSize, true, ink}}
	h.title, h.note = h.titleStyle.wrapAll(title, z.textWidth()), noteStyle.wrapAll(note, z.textWidth())
	if n := len(h.title); n > 0 {
		h.sharesLine = h.titleStyle.width(h.title[n-1])+noteGap+noteStyle.width(note) <= z.textWidth()
	}
	h.bottom = 2*headingPad + float64(len(h.title))*headingLeading*titleSize
	if !h.sharesLine {
		h.bottom += float64(len(h.note)) * headingLeading * noteStyle.size
	}
	return h
}

func (h heading) draw(p pen, z sheet) {
	top, lineHeight := float64(headingPad), headingLeading*h.titleStyle.size
	for _, line := range h.title {
		p.text(line, point{z.margin, top + lineHeight/2}, alignLeft, h.titleStyle)
		top += lineHeight
	}
	if h.sharesLine {
		toBaseline := 0.35 * (h.titleStyle.size - noteStyle.size)
		p.text(h.note[0], point{z.width - z.margin, top - lineHeight/2 + toBaseline}, alignRight, noteStyle)
		return
	}
	for i, line := range h.note {
		p.text(line, point{z.margin, top + (float64(i)+0.5)*headingLeading*noteStyle.size}, alignLeft, noteStyle)
	}
}
