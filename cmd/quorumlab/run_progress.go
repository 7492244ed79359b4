package main

import (
	"fmt"
	"io"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/lab"
)

// sweepProgress displays the progress and speed of a sweep.
type sweepProgress struct {
	all     int
	started time.Time
	until   time.Time // deadline for the sweep; zero if there is no time limit
	before  int       // number of seeds completed before the sweep was resumed, or -1 if not yet known
	status  *status
}

func newSweepProgress(all int) *sweepProgress {
	return &sweepProgress{all: all, started: time.Now(), before: -1}
}

// show returns a callback that updates the progress line. Call it after each seed.
func (p *sweepProgress) show(w io.Writer) func(*lab.Sweep) {
	p.status = newStatus(w)
	return func(s *lab.Sweep) {
		if p.before < 0 {
			p.before = s.Seeds - 1
		}
		if s.Seeds < p.all && p.status.due() {
			p.status.show("%s", p.line(s))
		}
	}
}

// end removes the progress line.
func (p *sweepProgress) end() { p.status.clear() }

func (p *sweepProgress) line(s *lab.Sweep) string {
	line := fmt.Sprintf("%d of %d seeds%s", s.Seeds, p.all, describeSpeed(s.Seeds-p.before, p.all-s.Seeds, time.Since(p.started)))
	if !p.until.IsZero() {
		line = fmt.Sprintf("%d seeds, at most %v left", s.Seeds, time.Until(p.until).Round(time.Second))
	}
	line += fmt.Sprintf(": %s, %d unknown", names.Count(s.Violations, "violation"), s.Unknown)
	if len(s.Marks) == 0 {
		return line // some protocols report no coverage points
	}
	return fmt.Sprintf("%s; %s", line, describeCoverage(s.Marks))
}

// describeCoverage formats the number of coverage points reached, and the number of combinations of
// a coverage point and a kind of fault.
func describeCoverage(marks map[string]int) string {
	alone := len(names.MarksAlone(marks))
	return fmt.Sprintf("%s reached, %d during faults", names.Count(alone, "coverage point"), len(marks)-alone)
}
