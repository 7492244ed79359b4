// Package acceptor checks one Paxos acceptor against the rules in Paxos Made Simple §2.2, by sending
// it sequences of requests and watching its replies.
//
// A search of a whole system can afford only a few proposers and crashes. The paper's safety argument,
// however, relies on each acceptor separately, so a mistake that needs a large system to choose two
// values needs only a few requests to one acceptor to break a rule.
package acceptor

import "quorumlab/node"

// Checker checks an acceptor. Each method returns nil, or an error that shows a short sequence of
// events in which the acceptor breaks a rule.
//
// A mistake is reported only under the mildest faults that reveal it, so that it costs the points of
// one part of the exercise. For example, Crashes does not report a safety violation if Safety does.
type Checker struct {
	newAcceptor node.Factory
	randomRuns  int
	results     map[question]error
}

// question identifies one search.
type question struct {
	property property
	faults   faults
}

// NewChecker returns a checker that tries every short sequence of events, and then the given number
// of long random sequences.
func NewChecker(newAcceptor node.Factory, randomRuns int) *Checker {
	return &Checker{newAcceptor: newAcceptor, randomRuns: randomRuns, results: make(map[question]error)}
}

// OneAttempt checks the replies to a single Prepare and the Accept that follows it.
func (c *Checker) OneAttempt() error {
	n := shortNumbers[0]
	attempt := []event{prepare(n), accept(n, values[0])}
	return c.try(question{safety | progress, noFaults}, attempt)
}

// Progress checks that the acceptor rejects stale requests and grants the latest ones.
func (c *Checker) Progress() error { return c.result(question{progress, noFaults}) }

// Safety checks that the acceptor keeps its promises and reports what it has accepted.
func (c *Checker) Safety() error { return c.result(question{safety, noFaults}) }

// Crashes checks safety and progress when the acceptor crashes between requests.
func (c *Checker) Crashes() error { return c.newMistake(crashes) }

// SlowDisk checks safety and progress when requests and crashes can also precede the end of a sync.
func (c *Checker) SlowDisk() error { return c.newMistake(slowDisk) }

// Warning describes a rejection that phase 2b forbids, but that cannot prevent a value from being
// chosen. It returns "" if there is none, or if Progress reports a more serious mistake.
func (c *Checker) Warning() string {
	if c.Progress() != nil {
		return ""
	}
	if err := c.result(question{willingness, noFaults}); err != nil {
		return err.Error()
	}
	return ""
}

// newMistake returns a violation that appears under f, but not under milder faults.
func (c *Checker) newMistake(f faults) error {
	for _, p := range []property{safety, progress} {
		if !c.holdsBelow(p, f) {
			continue
		}
		if err := c.result(question{p, f}); err != nil {
			return err
		}
	}
	return nil
}

func (c *Checker) holdsBelow(p property, f faults) bool {
	for milder := range f {
		if c.result(question{p, milder}) != nil {
			return false
		}
	}
	return true
}

func (c *Checker) result(q question) error {
	// One search for both properties is enough to pass a correct acceptor.
	const both = safety | progress
	if both.includes(q.property) && c.searchOnce(question{both, q.faults}) == nil {
		return nil
	}
	return c.searchOnce(q)
}

func (c *Checker) searchOnce(q question) error {
	err, known := c.results[q]
	if !known {
		err = c.search(q)
		c.results[q] = err
	}
	return err
}
