package lab

import (
	"maps"
	"slices"
	"testing"

	"quorumlab/internal/checkers/evidence"
	"quorumlab/internal/testing/resultpage"
	"quorumlab/internal/testing/testflags"
)

// Every seed and protocol would repeat the same automatic faults at the same crash points, although on other
// messages. With the default seeds, a test therefore searches only a few runs in full. The other seeds
// contribute their messages through a small sample of the faults.

// searchDepth specifies how many of the automatic faults a run has.
type searchDepth int

const (
	fullSearch searchDepth = iota
	sampledSearch
	noSearch // another protocol searches the seed
)

// minFullSearches is the number of seeds that a test with a single protocol searches in full.
const minFullSearches = 2

type seedOfProtocol struct {
	protocol string
	seed     uint64
}

func (w *handlerWatch) depthOf(p Protocol, seed uint64) searchDepth {
	if w == nil {
		return fullSearch
	}
	return w.depths[seedOfProtocol{p.Name, seed}]
}

// mayLimitSearch reports whether a test with the default seeds may omit some automatic faults. It may not
// if the user has asked for a longer search or for particular subtests, or if each seed may have other
// handlers and queues.
func (s Scenario) mayLimitSearch(t *testing.T, seed uint64) bool {
	isSelected := testflags.For > 0 || testflags.CurrentFilter().Restricts(t.Name())
	hasAutomaticFaults := s.triesCrashPoints(seed) || s.replacesCrashPoints(seed)
	return hasAutomaticFaults && !isSelected && s.wanted == "" && s.asWritten().Vary == nil
}

// chooseSearches assigns the default seeds to the protocols in turn. The first seeds are searched in full,
// as is each later seed in which a job takes a new path.
func (w *handlerWatch) chooseSearches(t *testing.T, s Scenario, seeds []uint64) {
	t.Helper()
	if w.test == nil || !s.mayLimitSearch(t, seeds[0]) {
		return
	}
	w.depths = make(map[seedOfProtocol]searchDepth)
	known := make(map[string]bool)
	for i, seed := range seeds {
		chosen := s.Protocols[i%len(s.Protocols)]
		paths, err := w.pathsOf(s, chosen, seed)
		if err != nil {
			resultpage.Fatalf(t, "seed %d: %v\n%s", seed, err, seedCommand(t.Name(), seed))
		}
		depth := sampledSearch
		if i < max(len(s.Protocols), minFullSearches) {
			depth = fullSearch
		}
		for _, path := range paths {
			if !known[path] {
				known[path] = true
				depth = fullSearch
			}
		}
		for _, p := range s.Protocols {
			w.depths[seedOfProtocol{p.Name, seed}] = noSearch
		}
		w.depths[seedOfProtocol{chosen.Name, seed}] = depth
	}
}

// pathsOf returns the paths that the jobs take in the run from which a seed's search would start.
func (w *handlerWatch) pathsOf(s Scenario, p Protocol, seed uint64) (paths []string, stopped error) {
	stopped = s.guarded(testLimits(), func(s Scenario) {
		planned, invalid := resolve(s, p, seed)
		if invalid != nil {
			return // the seed's own subtest will report the error
		}
		planned.schedule = slices.DeleteFunc(slices.Clone(planned.schedule), isCrashPoint)
		run := planned.withoutChecks().setUp()
		w.watching(suspect{seed: seed}, func() { _ = run.run() }) // any failure is reported by the checked run
		if h := handlersOf(run.pluggedIn()); h != nil {
			paths = h.Paths()
		}
	})
	return paths, stopped
}

// recordDepth adds the depth of a search to the evidence of its run.
func (w *handlerWatch) recordDepth(p *crashPointSearch) {
	if w == nil || w.depths == nil {
		return
	}
	p.passed.hasPartialSearch = p.depth != fullSearch
	p.evidence().Searches = evidence.Searches{
		Full: oneIf(p.depth == fullSearch), Sampled: oneIf(p.depth == sampledSearch), Skipped: oneIf(p.depth == noSearch),
	}
}

// searchFullyIfNeeded repeats the seeds with all the automatic faults if the protocol would otherwise have no
// verdict. Some effects and handlers need a fault in a particular message, which a sample can miss.
func (pt *protocolTest) searchFullyIfNeeded(t *testing.T, seeds []uint64) {
	t.Helper()
	if t.Failed() || !pt.evidence.NeedsFullSearch() {
		return
	}
	maps.DeleteFunc(pt.handlers.depths, func(run seedOfProtocol, _ searchDepth) bool { return run.protocol == pt.protocol.Name })
	pt.findings = findings{}
	pt.testMainSeeds(t, series{seeds: slices.Values(seeds)}, seeds)
}

// hasComparableSeeds reports whether every seed had the same chance to fail like r, so that a report can
// count the failing seeds.
func (pt *protocolTest) hasComparableSeeds(r *Result) bool {
	if !r.details.isAutomatic {
		return true
	}
	for run, depth := range pt.handlers.depths {
		if run.protocol == pt.protocol.Name && depth != fullSearch {
			return false
		}
	}
	return true
}
