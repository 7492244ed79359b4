package sequence

import (
	"slices"
	"time"

	"quorumlab/internal/narrative/causal"
)

// Page is a range of an episode's events. The zero value is the entire episode.
type Page struct {
	start, end position
	since      time.Duration // time of the last event on the previous page
	logsAt     position      // of the last logs on the previous page

	// Step is the number of the script's step with which the next page starts. For the last page, it
	// is the number of the last step.
	Step   int
	Ending Ending

	ElectsLater bool // whether a later page shows a server becoming the leader
}

// Reaches reports whether p ends at or after the end of other.
func (p Page) Reaches(other Page) bool {
	if p.end == 0 || other.end == 0 {
		return p.end == 0
	}
	return p.end >= other.end
}

// Ending rates the position of a page break. Higher values are better.
type Ending int

const (
	BeforeEffect Ending = iota // separates a cause from its immediate effect
	WithinRound
	AfterRound
	AfterPhase // precedes a wait, a request or a fault
	AfterStep
	AfterEpisode
)

// Pages returns the pages that start where previous ends, from the shortest to the longest. Each
// ends between two columns, except for the last, which reaches the end of the episode. Pages
// returns nil if previous reaches that end. The first pages follow a nil previous.
func (e *Episode) Pages(previous *Page) []Page {
	var rest Page
	if previous != nil {
		if previous.end == 0 {
			return nil
		}
		p := e.build(*previous).panel
		rest = Page{start: previous.end, since: p.until, logsAt: p.end}
	}
	var pages []Page
	columns := e.build(rest).panel.Columns
	for _, p := range slices.Compact(pageBreaks(columns)) {
		if p > rest.start {
			page := rest
			page.end = p
			page.ElectsLater = slices.ContainsFunc(e.Elections, func(call causal.Index) bool {
				return e.marks[call] == Elected && positionOf(call) >= p
			})
			page.Step, page.Ending = e.rateBreak(columns, slices.IndexFunc(columns, func(c *Column) bool { return c.position == p }))
			// A round that overlaps with the next step moves to that step's page.
			if n := len(pages) - 1; n >= 0 && page.Ending == WithinRound && pages[n].Ending == AfterRound && pages[n].Step < page.Step {
				pages[n].Step, pages[n].Ending = page.Step, AfterStep
			}
			pages = append(pages, page)
		}
	}
	rest.Step, rest.Ending = len(e.anchors), AfterEpisode
	return append(pages, rest)
}

// Keep ensures that the messages in one of the episode's panels are also drawn if the page breaks
// change. Otherwise, a break may hide the end of a round that no later event depends on. A
// page that starts or ends with the panel also shows the same log entries there.
func (e *Episode) Keep(p *Panel) {
	e.keptBefore[p.Before.Next], e.keptAfter[p.After.Next] = p.Before.Indexes, p.After.Indexes
	for _, c := range p.Columns {
		for _, a := range slices.Concat(c.Requests, c.Responses) {
			if a.Sent != nil {
				e.keptSends[a.message] = true
			}
			if a.Received != nil {
				e.keptArrivals[a.message] = true
			}
		}
	}
}

// rateBreak describes a page break before the column with index i.
func (e *Episode) rateBreak(columns []*Column, i int) (step int, ending Ending) {
	previous, next := columns[i-1], columns[i]
	if next.Kind == WaitColumn {
		next = columns[i+1]
	}
	step = e.stepAt(next.position)
	isCause := slices.Contains([]ColumnKind{FaultColumn, RepairColumn, RequestColumn}, previous.Kind)
	var earlier []*Arrow
	for _, c := range columns[:i] {
		earlier = append(append(earlier, c.Requests...), c.Responses...)
	}
	splitsRound := slices.ContainsFunc(earlier, func(a *Arrow) bool {
		matters := e.chosen[a.message] > optional || a.message.Candidacy || e.keptArrivals[a.message]
		return a.Received != nil && a.Received.position >= columns[i].position && matters
	})
	switch {
	case isCause || next.Kind == ReplyColumn:
		return step, BeforeEffect
	case splitsRound:
		return step, WithinRound
	case step > e.stepAt(previous.position):
		return step, AfterStep
	case columns[i].Kind <= RequestColumn:
		return step, AfterPhase
	}
	return step, AfterRound
}

// stepAt returns the number of steps that have begun by a position.
func (e *Episode) stepAt(p position) (count int) {
	for _, anchor := range e.anchors {
		if anchor <= p {
			count++
		}
	}
	return count
}

// pageBreaks returns the positions at which a list of columns can be split.
func pageBreaks(columns []*Column) (positions []position) {
	for i, c := range columns {
		// A wait stays with the event that ends it, and the violation with the event that causes it.
		if i > 0 && columns[i-1].Kind != WaitColumn && c.Kind != ViolationColumn && c.position > columns[0].position {
			positions = append(positions, c.position)
		}
	}
	return positions
}

// DropStart removes the first columns of an episode, about a fifth of them. It is the last resort
// for an episode that needs too many slides, and reports whether there was anything to remove. If
// keepsCited is true, it keeps the events that the summaries of a violation cite.
func (e *Episode) DropStart(keepsCited bool) bool {
	breaks := pageBreaks(e.Panel(Page{}).Columns)
	breaks = breaks[:min(len(breaks), len(breaks)/5+1)]
	if keepsCited {
		breaks = slices.DeleteFunc(breaks, func(p position) bool { return p > e.firstCited() })
	}
	if len(breaks) == 0 || breaks[len(breaks)-1] <= e.start {
		return false
	}
	e.start = breaks[len(breaks)-1]
	e.Truncated = true
	e.sortedSteps = nil
	// An election or a commit is only marked together with its entire quorum.
	for call, first := range e.firstSupport {
		if positionOf(first) < e.start {
			delete(e.marks, call)
		}
	}
	e.standing = nil
	e.completeCauses()
	return true
}

// support adds a response that helped to bring about the election or commit in the call decisive.
func (e *Episode) support(decisive causal.Index, m *message) {
	e.choose(m, quorum)
	if first, known := e.firstSupport[decisive]; !known || m.Received < first {
		e.firstSupport[decisive] = m.Received
	}
}
