package sequence

import (
	"slices"
	"time"
)

// opening contains the decisions about an episode's start, on which paired panels must agree.
type opening struct {
	preparations int  // number of a script's operations that appear only in the initial logs
	election     bool // whether a script that starts with the cluster shows the first election
	interrupted  bool // whether the leader's loss interrupts a write
	noFailover   bool // whether to show the first fault even if there is a failover

	runs []*run // that should show the same operation
}

func (s Selector) opening() opening {
	if !s.run.isScript() {
		return opening{interrupted: true}
	}
	return opening{
		preparations: s.run.countPreparations(),
		election:     s.from != 0 || s.run.needsFirstElection(), // the user's start overrides the default
		interrupted:  s.run.findPartialWrite() != nil,
	}
}

// Episodes returns the episodes of runs that share a slide, so that they start at the same step and
// report the same quantity. Every selector must have an episode.
func Episodes(selectors []Selector, detail Detail) []*Episode {
	shared := selectors[0].opening()
	for _, s := range selectors[1:] {
		own := s.opening()
		shared.preparations = min(shared.preparations, own.preparations)
		shared.election = shared.election || own.election
		shared.interrupted = shared.interrupted && own.interrupted
	}
	for _, s := range selectors {
		shared.runs = append(shared.runs, s.run)
	}
	selectAll := func() (episodes []*Episode) {
		for _, s := range selectors {
			e := s.selectWith(detail, shared)
			if e == nil {
				e = s.selectWith(detail, s.opening())
			}
			episodes = append(episodes, e)
		}
		return episodes
	}
	episodes := selectAll()
	first, last := episodes[0], episodes[len(episodes)-1]
	isFaultFree := func(s Selector) bool {
		_, found := s.run.findDisruption(s.from)
		return !found
	}
	shared.noFailover = first.faultTime() != last.faultTime() && !slices.ContainsFunc(selectors, isFaultFree)
	if shared.noFailover || first.startsWithWrite != last.startsWithWrite {
		shared.interrupted = false
		episodes = selectAll()
	}
	matchRepairs(episodes)
	for _, e := range episodes {
		e.completeCauses()
	}
	return episodes
}

// faultTime identifies the scheduled fault behind a failover by the time at which it began. It is
// negative for other episodes.
func (e *Episode) faultTime() (at time.Duration) {
	if e.Failover == 0 {
		return -1
	}
	for _, incident := range e.Incidents {
		if incident.Fault != nil && incident.At <= e.lostAt {
			at = incident.At
		}
	}
	return at
}
