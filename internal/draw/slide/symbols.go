package slide

import (
	"image/color"
	"math"

	"gonum.org/v1/plot/vg"

	"quorumlab/internal/narrative/sequence"
	"quorumlab/node"
)

// arrowEnd is the symbol at the end of an arrow.
type arrowEnd int

const (
	solidHead  arrowEnd = iota
	hollowHead          // a rejection
	crossEnd            // a lost message
	ringEnd             // a message that is still in flight
)

func (p pen) arrow(from, to point, colour color.Color, response bool, end arrowEnd) {
	length := max(math.Hypot(to.x-from.x, to.y-from.y), 1)
	dx, dy := (to.x-from.x)/length, (to.y-from.y)/length
	along := func(back, side float64) point { return point{to.x - back*dx - side*dy, to.y - back*dy + side*dx} }
	tip := to
	if end == solidHead || end == hollowHead {
		tip = along(8, 0)
	}
	if response {
		p.stroke(colour, 1.5, dashed, tip, from)
	} else {
		p.stroke(colour, 1.9, nil, tip, from)
	}
	switch end {
	case solidHead:
		p.fill(colour, to, along(9.5, 3.6), along(9.5, -3.6))
	case hollowHead:
		p.outline(paper, colour, 1.4, along(1, 0), along(10, 4), along(10, -4), along(1, 0))
	case crossEnd:
		p.cross(to, 4, 2)
	case ringEnd:
		p.outline(paper, colour, 1.4, circle(to, 3)...)
	}
}

func (p pen) outline(inside, border color.Color, thickness float64, shape ...point) {
	p.fill(inside, shape...)
	p.stroke(border, thickness, nil, shape...)
}

func (p pen) cross(at point, radius, thickness float64) {
	p.stroke(red, thickness, nil, point{at.x - radius, at.y - radius}, point{at.x + radius, at.y + radius})
	p.stroke(red, thickness, nil, point{at.x - radius, at.y + radius}, point{at.x + radius, at.y - radius})
}

// mark draws the symbol of an event, centred on at.
func (p pen) mark(mark sequence.Mark, at point) {
	switch mark {
	case sequence.Timeout:
		p.outline(paper, ink, 1.4, circle(at, 7)...)
		p.stroke(ink, 1.3, nil, point{at.x, at.y - 4.8}, at, point{at.x + 3.8, at.y})
	case sequence.Elected:
		var star []point
		for i := range 11 {
			sin, cos := math.Sincos(float64(i%10) * math.Pi / 5)
			radius := [2]float64{9.5, 4.3}[i%2]
			star = append(star, point{at.x + radius*sin, at.y - radius*cos})
		}
		p.outline(gold, ink, 1.1, star...)
	case sequence.Commit, sequence.Chosen:
		left := point{at.x - 7, at.y}
		p.outline(greenTint, green, 1.6, left, point{at.x, at.y - 7}, point{at.x + 7, at.y}, point{at.x, at.y + 7}, left)
	case sequence.Crash:
		p.cross(at, 6.5, 3.5)
	case sequence.Violated:
		p.fill(red, circle(at, 8)...)
		p.stroke(paper, 2.4, nil, point{at.x, at.y - 5.5}, point{at.x, at.y + 1.5})
		p.stroke(paper, 2.4, nil, point{at.x, at.y + 3}, point{at.x, at.y + 5.5})
	case sequence.Skipped:
		p.outline(paper, muted, 1, rectangle(at.x-8, at.y-5, at.x+8, at.y+5)...)
		for _, dx := range []float64{-4.5, 0, 4.5} {
			p.fill(ink, circle(point{at.x + dx, at.y}, 1.3)...)
		}
	case sequence.Restart:
		p.fill(green, point{at.x - 4, at.y - 7}, point{at.x + 8, at.y}, point{at.x - 4, at.y + 7})
	default:
		p.queueMark(mark, at)
	}
}

// lifeline draws a stretch of a machine's lifeline.
func (p pen) lifeline(c sequence.Condition, from, to, y float64) {
	switch {
	case c.Down:
		p.stroke(grey, 1.2, dotted, point{from, y}, point{to, y})
	case c.Paused:
		p.stroke(violet, 7, []vg.Length{2, 3}, point{from, y}, point{to, y})
	case c.Role == node.LeaderRole:
		p.fill(charcoal, rectangle(from, y-3, to, y+3)...)
	case c.Role == node.CandidateRole:
		p.outline(paper, charcoal, 1, rectangle(from, y-2.5, to, y+2.5)...)
	default:
		p.stroke(faint, 1.5, nil, point{from, y}, point{to, y})
	}
}

// isolation shades a stretch of a lifeline during which the server cannot reach a majority.
func (p pen) isolation(from, to, y float64) { p.fill(redTint, rectangle(from, y-8, to, y+8)...) }

// timeBreak interrupts a lifeline where time is skipped.
func (p pen) timeBreak(at point) {
	x, y := at.x, at.y
	p.fill(paper, point{x - 5.5, y + 7}, point{x - 0.5, y - 7}, point{x + 5.5, y - 7}, point{x + 0.5, y + 7})
	p.stroke(muted, 1.2, nil, point{x - 5.5, y + 7}, point{x - 0.5, y - 7})
	p.stroke(muted, 1.2, nil, point{x + 0.5, y + 7}, point{x + 5.5, y - 7})
}

// cell draws the box of a log entry.
func (p pen) cell(box []point, c sequence.Cell, down bool) {
	inside, border := greyTint, ink
	if c.TermRank > 0 {
		inside = termColours[(c.TermRank-1)%len(termColours)]
	}
	if down {
		border = grey
	}
	p.fill(inside, box...)
	p.cellBorder(box, border, c.Committed)
}

func (p pen) cellBorder(box []point, border color.Color, committed bool) {
	if committed {
		p.stroke(border, 1.5, nil, box...)
	} else {
		p.stroke(border, 0.9, []vg.Length{2.5, 2}, box...)
	}
}
