package play

import (
	"math"
	"time"

	"quorumlab/lab"
)

// cachedRun is a run in the memory of an engine. The rest of it may not be recorded yet.
type cachedRun struct {
	link Link // without the position
	tape *lab.Tape
	run  *Run // describes what was recorded when it was last needed, or nil
}

// maxCachedRuns is the number of runs in memory: the one on the screen, one to compare it with, and
// those to which undo and redo lead.
const maxCachedRuns = 4

// eventsAfterPosition is the number of events behind a position with which the page can begin. Recording them takes
// about 20 ms in a browser.
const eventsAfterPosition = 2000

// describe describes what is recorded.
func (c *cachedRun) describe() *Run {
	now := c.tape.Now()
	if c.tape.Over() {
		now = 0
	}
	if c.run == nil || c.run.Recorded != now || len(c.run.times) != len(c.tape.Events) {
		c.run = newRun(c.tape.Result(), c.tape.CloseUp, len(c.link.Faults))
		c.run.Recorded = now
	}
	return c.run
}

// recordAll records the rest of the run.
func (c *cachedRun) recordAll() *Run {
	c.tape.Record(math.MaxInt64, math.MaxInt)
	return c.describe()
}

// recordEvents records at least the events up to a number.
func (c *cachedRun) recordEvents(event uint64) *Run {
	if missing := int64(event) - int64(len(c.tape.Events)); missing > 0 {
		c.tape.Record(math.MaxInt64, int(missing))
	}
	return c.describe()
}

// recordPast records at least one event after a time.
func (c *cachedRun) recordPast(at time.Duration) *Run {
	c.tape.Record(at, math.MaxInt)
	c.tape.Record(math.MaxInt64, 1)
	return c.describe()
}

// recordingAt returns the recording with the position of a link. If the page wants it soon, the recording may end
// somewhere behind that position.
func (c *cachedRun) recordingAt(l Link, early bool) (Recording, error) {
	if kind, _, at, err := parsePosition(l.At); early && err == nil && kind == "" {
		c.tape.Record(at, math.MaxInt)
	}
	for events := eventsAfterPosition; early && !c.tape.Over(); events *= 2 { // each description takes time, too
		c.tape.Record(math.MaxInt64, events)
		if p, err := c.describe().Find(l.At); err == nil && p.At < c.tape.Now() {
			break
		}
	}
	if !early {
		c.recordAll()
	}
	if c.tape.Over() && c.tape.Result().Err != nil {
		return Recording{}, c.tape.Result().Err
	}
	r := c.describe().Recording
	r.Link = l.String()
	r.Live = true
	r.Play = l.Command()
	var err error
	if r.Position, err = c.run.Find(l.At); early {
		err = nil // the page says so, and begins at the start
	}
	return r, err
}
