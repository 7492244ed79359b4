package play

import (
	"math"
	"runtime"
	"slices"
	"time"

	"quorumlab/lab"
	"quorumlab/sim"
)

// While the user thinks, the page gives the engine time to work: first on the rest of the run on the
// screen, then on recordings of the same run that stop at the cursor or before. The next action of the
// user continues one of them, see [lab.Tape.AddFaults], which is much faster than a new run.

// prepared is a recording that has stopped. It has all faults of its link.
type prepared struct {
	link Link // without the position
	tape *lab.Tape
}

// maxPrepared is the number of recordings that wait. There are two for the cursor, so that a second action
// can follow at once, and one for earlier positions.
const maxPrepared = 3

// maxLag is how far a prepared recording may be from the cursor. The rest takes about 10 ms in a browser.
const maxLag = 100 * time.Millisecond

// eventsPerCall is the number of events that the engine records before it answers other calls: about 20 ms of work.
func eventsPerCall() int {
	if runtime.GOARCH == "wasm" {
		return 1000
	}
	return 10_000
}

// Progress is the answer to the call work.
type Progress struct {
	Recording *Recording `json:"recording"` // once the whole run is recorded
	More      bool       `json:"more"`      // whether there is more to do
}

// work does a piece of the work that can be done before the user asks for it. The page may still wait for
// the whole recording.
func (e *Engine) work(cached *cachedRun, at time.Duration, waits bool) (Progress, error) {
	if !cached.tape.Over() {
		cached.tape.Record(math.MaxInt64, eventsPerCall())
	}
	switch {
	case !cached.tape.Over():
		return Progress{More: true}, nil
	case waits:
		r, err := cached.recordingAt(cached.link, false)
		return Progress{&r, true}, err
	}
	more, err := e.prepare(cached.link, min(at, cached.tape.Now()-1, cached.tape.Result().Scenario.Duration-1))
	return Progress{More: more}, err
}

// tape returns a recording of a run: a prepared one that has come as far as possible, or else a new one.
func (e *Engine) tape(l Link) (*lab.Tape, error) {
	s, p, err := l.Setting()
	if err != nil {
		return nil, err
	}
	e.sortPrepared()
	for i, one := range e.prepared {
		if one.leadsTo(l) && one.tape.AddFaults(s) {
			e.prepared = slices.Delete(e.prepared, i, i+1)
			return one.tape, nil
		}
	}
	return lab.NewTape(s, p, l.Seed), nil
}

// sortPrepared puts the recordings that have come furthest first.
func (e *Engine) sortPrepared() {
	slices.SortFunc(e.prepared, func(a, b prepared) int { return int(b.tape.Now() - a.tape.Now()) })
}

// leadsTo reports whether the run of a link is the same up to now.
func (p prepared) leadsTo(l Link) bool {
	known := len(p.link.Faults)
	return p.link.Scenario == l.Scenario && p.link.Protocol == l.Protocol && p.link.Seed == l.Seed &&
		p.link.Version == l.Version && slices.Equal(p.link.Set, l.Set) &&
		known <= len(l.Faults) && slices.Equal(p.link.Faults, l.Faults[:known]) &&
		!slices.ContainsFunc(l.Faults[known:], func(f sim.Fault) bool { start, _ := f.Window(); return start <= p.tape.Now() })
}

// prepare does a piece of the work for the next action at a time. It reports whether there is more to do.
func (e *Engine) prepare(l Link, at time.Duration) (more bool, err error) {
	e.sortPrepared()
	e.prepared = slices.DeleteFunc(e.prepared, func(one prepared) bool { return !one.leadsTo(l) })
	next, beyond := 0, 0
	for _, target := range [maxPrepared]time.Duration{at, at, at / 2} {
		for next < len(e.prepared) && e.prepared[next].tape.Now() > target {
			beyond = next // it stays until there are too many, in case that the cursor returns
			next++
		}
		switch {
		case next == len(e.prepared):
			if len(e.prepared) == maxPrepared { // so one of them is beyond
				e.prepared = slices.Delete(e.prepared, beyond, beyond+1)
			}
			return true, e.begin(l)
		case e.prepared[next].tape.Now()+maxLag < target:
			return true, e.advance(next, l, target)
		}
		next++
	}
	return false, nil
}

// begin prepares another recording.
func (e *Engine) begin(l Link) error {
	s, p, err := l.Setting()
	if err != nil {
		return err
	}
	e.prepared = append(e.prepared, prepared{l, lab.NewTape(s, p, l.Seed)})
	return nil
}

// advance continues a prepared recording, up to a time.
func (e *Engine) advance(i int, l Link, until time.Duration) error {
	one := &e.prepared[i]
	if len(one.link.Faults) < len(l.Faults) {
		s, _, err := l.Setting()
		if err != nil {
			return err
		}
		if !one.tape.AddFaults(s) {
			e.prepared = slices.Delete(e.prepared, i, i+1)
			return nil
		}
		one.link = l
	}
	one.tape.Record(until, eventsPerCall())
	return nil
}
