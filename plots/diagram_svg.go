package plots

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"quorumlab/internal/system/atomicfile"
	"quorumlab/internal/text/wrap"
)

// Diagram dimensions, in pixels.
const (
	diagramGutter  = 92.0 // width of the column of machine names
	diagramMargin  = 14.0
	lifelineHeight = 66.0 // height of a lifeline without client operations
	callHeight     = 15.0 // height of one row of client operations
	maxCallRows    = 6    // maximum rows of operations per client
	bandHeight     = 14.0 // height of a role bar
	faultHeight    = 17.0
	tickSpacing    = 90.0
	charWidth      = 6.3 // average character width in the label font
	arrowInset     = 9.0 // gap between a lifeline and the ends of its arrows
)

// SVG renders the diagram with a time axis that is width pixels long. The output is deterministic.
// Elements carry their label as a tooltip and their event number in a data-e attribute, if these
// are set. Labels that do not fit are hidden by the CSS class "tight".
func (d Diagram) SVG(width float64) []byte {
	p := &diagramPainter{Diagram: d, scale: timeScale{d.Start, d.End, diagramGutter, width}, names: d.types()}
	p.layout()
	p.paint()
	return p.out.Bytes()
}

// diagramWidth is the length of the time axis in a saved diagram, in pixels.
const diagramWidth = 1300

// Save writes the diagram to an SVG file in the same way as [Figure.Save]. It returns an error if
// the file extension is not ".svg".
func (d Diagram) Save(path string) error {
	if extension := filepath.Ext(path); strings.ToLower(extension) != ".svg" {
		return fmt.Errorf("plots: cannot save %q: the file extension must be .svg, not %q", path, extension)
	}
	data := append([]byte(xmlHeader), d.SVG(diagramWidth)...)
	if err := atomicfile.Write(path, data, 0o644); err != nil {
		return fmt.Errorf("plots: saving %q: %w", path, err)
	}
	return nil
}

const xmlHeader = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"

// diagramPainter renders a Diagram as SVG.
type diagramPainter struct {
	svgWriter
	Diagram
	scale timeScale
	names []string // message types

	legend     [][]diagramSample // legend entries, by row
	top        float64           // y coordinate of the top of the fault area
	lanes      []lane
	hidden     int       // number of calls that did not fit in a row
	unlabelled int       // number of faults that did not fit in a lane
	axis       float64   // y coordinate of the tick labels
	middle     []float64 // y coordinate of each lifeline
	calls      [][]placedCall
	bottom     float64 // y coordinate of the bottom of the last lifeline
}

// lane is a row of faults that do not overlap.
type lane []Band

// placedCall is a call together with the row in which it is drawn.
type placedCall struct {
	Call
	row int
}

// layout computes all positions, from top to bottom.
func (p *diagramPainter) layout() {
	p.legend = p.samples()
	y := diagramMargin + 24 + float64(len(p.legend))*18
	p.top = y + 6
	p.lanes, p.unlabelled = faultLanes(p.Faults, p.scale)
	y = p.top + float64(len(p.lanes))*faultHeight
	p.axis = y + 16
	y = p.axis + 10
	for _, l := range p.Lifelines {
		placed, rows, hidden := callRows(l.Calls, p.scale)
		p.hidden += hidden
		p.calls = append(p.calls, placed)
		p.middle = append(p.middle, y+lifelineHeight/2)
		y += max(lifelineHeight, lifelineHeight/2+bandHeight+float64(rows)*callHeight+10)
	}
	p.bottom = y
}

// faultLanes assigns faults to lanes so that neither their bars nor their labels overlap. It also
// returns the number of faults that did not fit.
func faultLanes(faults []Band, s timeScale) (lanes []lane, unlabelled int) {
	var ends []float64
next:
	for _, f := range faults {
		if !s.has(f.Start, max(f.End, f.Start)) {
			continue
		}
		left := s.at(f.Start)
		right := max(s.at(f.End), left+labelWidth(f.Label)) + 6
		for i := range lanes {
			if ends[i] <= left {
				lanes[i], ends[i] = append(lanes[i], f), right
				continue next
			}
		}
		if len(lanes) == maxLanes {
			unlabelled++
			continue
		}
		lanes, ends = append(lanes, lane{f}), append(ends, right)
	}
	return lanes, unlabelled
}

// callRows assigns calls to rows so that they do not overlap. It also returns the number of rows
// used and the number of calls that did not fit.
func callRows(calls []Call, s timeScale) (placed []placedCall, rows, hidden int) {
	var ends [maxCallRows]time.Duration
next:
	for _, c := range calls {
		if !s.has(c.Start, c.End) {
			continue
		}
		for row := range ends {
			if row >= rows || ends[row] <= c.Start {
				placed = append(placed, placedCall{c, row})
				ends[row] = c.End
				rows = max(rows, row+1)
				continue next
			}
		}
		hidden++
	}
	return placed, rows, hidden
}

func labelWidth(text string) float64 { return charWidth*float64(len([]rune(text))) + 8 }

// paint draws the diagram's layers from back to front.
func (p *diagramPainter) paint() {
	notes := p.footnotes()
	right := p.scale.left + p.scale.wide
	width, height := right+diagramMargin, p.bottom+12+float64(len(notes))*15+diagramMargin
	tags := attributes{"xmlns", "http://www.w3.org/2000/svg", "class", "spacetime", "role", "img",
		"aria-label", p.Title, "width", width, "height", height, "viewBox", fmt.Sprintf("0 0 %s %s", tenths(width), tenths(height)),
		"data-left", p.scale.left, "data-wide", p.scale.wide}
	if p.ID != "" {
		tags = append(tags, "id", p.ID)
	}
	p.begin("svg", tags...)
	fmt.Fprintf(&p.out, "<style>%s</style>\n", p.styleSheet())
	p.defs()
	p.element("rect", "class", "paper", "width", "100%", "height", "100%")
	p.begin("g", "class", "fixed")
	p.text(p.Title, diagramTitleText, diagramMargin, diagramMargin+10, "class", "title")
	p.paintLegend()
	for i, note := range notes {
		p.text(note, diagramText, diagramMargin, p.bottom+22+float64(i)*15, "class", "note")
	}
	p.end()
	p.paintFaults()
	p.paintAxis()
	for i := range p.Lifelines {
		p.paintLifeline(i)
	}
	p.begin("g", "class", "arrows")
	for _, a := range p.Arrows {
		p.paintArrow(a)
	}
	p.end()
	for i, l := range p.Lifelines {
		for _, incident := range l.Incidents {
			p.paintIncident(incident, p.middle[i])
		}
	}
	p.paintLabels()
	p.paintFocus()
	p.paintNames()
	p.end()
}

// footnotes returns the wrapped lines of text to show below the diagram.
func (p *diagramPainter) footnotes() []string {
	var notes []string
	add := func(text string) {
		for line := range strings.SplitSeq(text, "\n") {
			notes = append(notes, wrap.Lines(line, int((p.scale.left+min(p.scale.wide, diagramWidth))/charWidth))...)
		}
	}
	for _, n := range p.Notes {
		add(n)
	}
	if p.hidden > 0 {
		add(fmt.Sprintf("%s operations are not shown because a client has more than %d concurrent operations.",
			thousands(p.hidden), maxCallRows))
	}
	if p.unlabelled > 0 {
		add(fmt.Sprintf("%s more faults are shaded but not labelled.", thousands(p.unlabelled)))
	}
	if p.Caption != "" {
		add(p.Caption)
	}
	return notes
}
