package slide

import (
	"slices"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/narrative/sequence"
	"quorumlab/node"
)

// On a narrow page, logs at the ends of the lifelines would leave no space for the messages. They then
// move to a band below the lifelines, or to two bands if they are too wide to share one.

const bandGap = 14 // between two logs in a band

// captionedLogs is the logs before or after a panel.
type captionedLogs struct {
	sequence.Logs
	caption string
}

// band is a row of logs, with a lane for each server.
type band []captionedLogs

// bands returns the bands below a panel.
func (s *Slide) bands(p *sequence.Panel) []band {
	if !s.logsBelow || !hasLogs(p) {
		return nil
	}
	both := band{{p.Before, "Log before"}, {p.After, "Log after"}}
	if s.bandWidth(both) <= s.textWidth() {
		return []band{both}
	}
	return []band{both[:1], both[1:]}
}

func (s *Slide) captionedWidth(logs captionedLogs) float64 {
	return max(s.logWidth(logs.Logs), s.logCaption().width(logs.caption))
}

// bandWidth returns the width of a band, including the servers' names.
func (s *Slide) bandWidth(b band) float64 {
	w := s.bandInset() - bandGap
	for _, logs := range b {
		w += s.captionedWidth(logs) + bandGap
	}
	return w
}

// bandInset returns the space for the servers' names at the start of a band.
func (s *Slide) bandInset() float64 { return s.nameWidth() + 4 }

func (s *Slide) bandsFit() bool {
	for _, p := range s.Panels {
		if slices.ContainsFunc(s.bands(p), func(b band) bool { return s.bandWidth(b) > s.textWidth() }) {
			return false
		}
	}
	return true
}

// serverLanes returns the lanes that have logs.
func serverLanes(p *sequence.Panel) []sequence.Lane {
	return slices.DeleteFunc(slices.Clone(p.Lanes), func(lane sequence.Lane) bool { return !causal.IsServer(lane.Machine) })
}

// bandFrame returns the vertical layout of a band, which has the captions at the top. To save space, its
// cells are low unless that would hide a command.
func (s *Slide) bandFrame(p *sequence.Panel, b band) frame {
	f := frame{laneGap: max(minLaneGap, 1.3*s.size)}
	if slices.ContainsFunc(b, func(logs captionedLogs) bool { return commandsDiffer(logs.Logs) }) {
		f.laneGap = contentLaneGap
	}
	f.tallCells, f.halfCell = s.cellShape(f.laneGap)
	small := s.small(ink).size
	f.firstServer = 2.2*small + 6 + f.halfCell
	f.bottom = f.firstServer + float64(len(serverLanes(p))-1)*f.laneGap + f.halfCell
	if !f.tallCells {
		f.bottom += 3 + small // for the commands
	}
	return f
}

// bandsHeight returns the maximum height of a panel's bands.
func (s *Slide) bandsHeight() (height float64) {
	for _, p := range s.Panels {
		total := 0.0
		for _, b := range s.bands(p) {
			total += s.bandFrame(p, b).bottom
		}
		height = max(height, total)
	}
	return height
}

func (p *panel) drawLogBands() {
	top := p.top + p.frame.bottom
	for _, b := range p.bands(p.Panel) {
		row := p.bandPanel(b, top)
		row.drawBand(b)
		top += row.frame.bottom
	}
}

// bandPanel returns a copy of p whose lanes are those of a band.
func (p *panel) bandPanel(b band, top float64) *panel {
	row, content := *p, *p.Panel
	content.Lanes = serverLanes(p.Panel)
	row.Panel, row.top, row.frame = &content, top, p.bandFrame(p.Panel, b)
	row.lanes = make(map[node.ID]float64)
	for i, lane := range content.Lanes {
		row.lanes[lane.Machine] = row.frame.firstServer + float64(i)*row.frame.laneGap
	}
	return &row
}

func (p *panel) drawBand(b band) {
	heading, below, _ := p.logRows()
	p.text(p.indexName(p.Panel), point{p.margin, heading}, alignLeft, p.small(muted))
	for _, lane := range p.Lanes {
		p.text(p.laneName(lane), point{p.margin, p.y(lane.Machine)}, alignLeft, p.bold(ink))
	}
	for i, logs := range b {
		x := p.margin + p.bandInset()
		if i > 0 {
			x = p.width - p.margin - p.captionedWidth(logs)
		}
		p.text(logs.caption, point{x, heading - 1.2*p.logCaption().size}, alignLeft, p.logCaption())
		p.drawLog(logs.Logs, x, heading, below)
	}
}
