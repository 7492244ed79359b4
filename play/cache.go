package play

import (
	"math"
	"time"

	"quorumlab/internal/draw/recording"
	"quorumlab/lab"
)

// cachedRun is a run in the engine's cache. It may be only partly recorded.
type cachedRun struct {
	link recording.Link // the run's link, without a position
	tape *lab.Tape
	run  *recording.Run // cached result of describe, or nil
}

// maxCachedRuns is the size of the run cache. It allows for the run on screen, a second run for
// comparison, and the targets of undo and redo.
const maxCachedRuns = 4

// eventsAfterPosition is the number of events to record beyond the requested position before the
// page starts playback. Recording them takes about 20 ms in a browser.
const eventsAfterPosition = 2000

// describe returns a Run for the events recorded so far, reusing the previous result if nothing has
// changed.
func (c *cachedRun) describe() *recording.Run {
	now := c.tape.Now()
	if c.tape.Over() {
		now = 0
	}
	if c.run == nil || c.run.Recorded != now || c.run.Events != uint64(len(c.tape.Events)) {
		c.run = recording.NewRun(c.tape.Result(), c.tape.CloseUp, len(c.link.Faults))
		c.run.Recorded = now
	}
	return c.run
}

// recordAll records the rest of the run.
func (c *cachedRun) recordAll() *recording.Run {
	c.tape.Record(math.MaxInt64, math.MaxInt)
	return c.describe()
}

// recordEvents continues recording until the given event number has been reached.
func (c *cachedRun) recordEvents(event uint64) *recording.Run {
	if missing := int64(event) - int64(len(c.tape.Events)); missing > 0 {
		c.tape.Record(math.MaxInt64, int(missing))
	}
	return c.describe()
}

// recordPast continues recording until at least one event after time at has been recorded.
func (c *cachedRun) recordPast(at time.Duration) *recording.Run {
	c.tape.Record(at, math.MaxInt)
	c.tape.Record(math.MaxInt64, 1)
	return c.describe()
}

// recordingAt returns the run's Recording, positioned as specified by the link. If early is set,
// recording may stop shortly after that position so that the page can start sooner.
func (c *cachedRun) recordingAt(l recording.Link, early bool) (recording.Recording, error) {
	if at, err := time.ParseDuration(l.At); early && err == nil {
		c.tape.Record(at, math.MaxInt)
	}
	// Record until the requested position is found. Double the number of events each time, because
	// every attempt also rebuilds the run's summary.
	for events := eventsAfterPosition; early && !c.tape.Over(); events *= 2 {
		c.tape.Record(math.MaxInt64, events)
		if p, err := c.describe().Find(l.At); err == nil && p.At < c.tape.Now() {
			break
		}
	}
	if !early {
		c.recordAll()
	}
	if c.tape.Over() && c.tape.Result().Err != nil {
		return recording.Recording{}, c.tape.Result().Err
	}
	r := c.describe().Recording
	r.Link = l.String()
	r.Note = l.Note()
	r.Live = true
	r.Play = l.Command()
	var err error
	if r.Position, err = c.run.Find(l.At); early {
		err = nil // the page reports the bad position and starts at the beginning
	}
	return r, err
}
