package report

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/simulation/runrecord"
	"quorumlab/lab"
	"quorumlab/play/page"
)

// A test script may wait for minutes while its servers only exchange heartbeats. If the run has too
// many events for one recording, the report contains a separate recording for each group of steps,
// and skips the idle time in between.

const (
	maxScriptEvents = 2 * maxReportEvents // enough for a one-minute wait
	maxScriptPieces = 12
	afterStep       = time.Second // long enough to show a step's effects, such as an election
)

// piece is a link to one of the separate recordings into which a long test script is split.
type piece struct{ Address, Label string }

// scriptStretches returns the event ranges that contain the script's steps, and reports whether
// they cover every step.
func (r runRenderer) scriptStretches(times []time.Duration) (all []runrecord.Stretch, complete bool) {
	if len(times) <= maxScriptEvents {
		return []runrecord.Stretch{r.Result.Stretch(lab.Window{}, times, maxScriptEvents)}, true
	}
	for _, step := range r.stepTimes() {
		s := r.Result.Between(step, min(step+afterStep, r.Result.Length), times)
		// Include the preceding event, because playback cannot start before the first recorded
		// event.
		s.First = max(s.First-1, 1)
		s.Last = min(s.Last, s.First+maxReportEvents)
		s.Focus = step
		last := len(all) - 1
		switch {
		case last >= 0 && step <= all[last].End+afterStep && s.Last-all[last].First < maxScriptEvents:
			all[last].Last = s.Last
			all[last].End = s.End
		case len(all) == maxScriptPieces:
			return all, false
		default:
			all = append(all, s)
		}
	}
	return all, true
}

// stepTimes returns the start and end times of all operations and faults, in ascending order.
func (r runRenderer) stepTimes() []time.Duration {
	steps := []time.Duration{0}
	for _, o := range r.Result.Operations {
		steps = append(steps, o.Called, o.Ended)
	}
	for _, f := range r.Result.Faults {
		start, end := r.Result.FaultSpan(f)
		steps = append(steps, min(start, r.Result.Length), min(end, r.Result.Length))
	}
	slices.Sort(steps)
	return slices.Compact(steps)
}

// recordScript returns the recordings for a test script, and adds links to them to the report. The
// player opens the unnamed recording first, which shows the start of the run or the violation.
func (r runRenderer) recordScript(o *runrecord.Overview, below *runPage) (recordings []page.Recording, err error) {
	stretches, complete := r.scriptStretches(o.Times)
	opening := stretches[0]
	if len(o.Times) > maxScriptEvents && r.Result.Violation != "" {
		opening = r.Result.Stretch(lab.Window{}, o.Times, maxReportEvents)
	}
	recordings, below.Slowest, err = r.recordWithSlowest(o, opening)
	below.Note = ""
	if err != nil || len(o.Times) <= maxScriptEvents {
		return recordings, err
	}
	below.Note = "the script's steps as separate recordings, skipping the idle time between them"
	if !complete {
		below.Note = "only the script's first steps, as separate recordings"
	}
	for i, s := range stretches {
		runs, _ := recordParts([]*lab.Result{r.Result}, []*runrecord.Overview{o}, []runrecord.Stretch{s})
		recording, err := pack(fmt.Sprint("part", i+1), runs)
		if err != nil {
			return nil, err
		}
		recordings = append(recordings, recording)
		label := fmt.Sprintf("%v to %v", s.Start.Round(time.Millisecond), s.End.Round(time.Millisecond))
		below.Pieces = append(below.Pieces, piece{"#" + recording.Name, label})
	}
	return recordings, nil
}
