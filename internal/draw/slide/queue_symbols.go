package slide

import "quorumlab/internal/narrative/sequence"

// queueMark draws the symbol of an event in the life of a queue message, centred on at.
func (p pen) queueMark(mark sequence.Mark, at point) {
	square := rectangle(at.x-6, at.y-6, at.x+6, at.y+6)
	switch mark {
	case sequence.Expiry:
		top := point{at.x - 6, at.y - 8}
		p.outline(gold, ink, 1.3, top, point{at.x + 6, at.y - 8}, point{at.x - 6, at.y + 8}, point{at.x + 6, at.y + 8}, top)
	case sequence.Removal:
		p.outline(red, paper, 1, circle(at, 8)...)
		p.stroke(paper, 2.5, nil, point{at.x - 4.5, at.y}, point{at.x + 4.5, at.y})
	case sequence.DatabaseWrite:
		p.outline(violet, paper, 1, circle(at, 6)...)
	case sequence.SkippedEffect:
		p.outline(paper, violet, 1.6, square...)
	case sequence.Effect:
		p.outline(violet, violet, 1.6, square...)
	case sequence.DuplicateEffect:
		p.outline(red, paper, 1, rectangle(at.x-3, at.y-9, at.x+9, at.y+3)...)
		p.outline(red, paper, 1, rectangle(at.x-7, at.y-5, at.x+5, at.y+7)...)
	}
}
