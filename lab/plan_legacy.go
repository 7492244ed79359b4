package lab

import (
	"reflect"

	"quorumlab/lab/internal/options"
)

// Links and replays of version 1 are from before release 0.6. They keep the defaults of that time, and so do
// programs. A draft notes that in oldDefaults. The plan gets only the values that follow from it.

// ForOldLink returns the scenario as a link without a version means it: with the defaults and the
// clients of release 0.5.
func (s Scenario) ForOldLink() Scenario {
	s = s.asWritten()
	s.edits.version1 = true
	return s.showingEdits(false)
}

// fillOldDefaults is fillDefaults for version 1. Run gave none to a scenario with Faults and a Workload.
func (d *draft) fillOldDefaults() {
	const keys = 4
	s := d.written
	complete := s.hasFaults() && !isEmptyWorkload(s.Workload) && s.edits.list == nil
	if complete && (d.purpose == forRun || d.varied) {
		return
	}
	if reflect.ValueOf(d.World).IsZero() && !d.choseTimes() {
		d.World = localNetwork()
	}
	d.fillLoad(keys)
}

// keepOldOptions gives the options that release 0.6 has added the values that were in effect before.
func (d *draft) keepOldOptions() {
	if d.Settings.EqualTerms && d.Settings.Plain {
		options.SplitPlain(&d.Settings)
	}
	d.Settings.NoReorderBuffer = d.valueOf("reorder-buffer") == "off"
	if !d.Settings.EqualTerms {
		d.Settings = options.WithVariant(d.Settings, options.Variant{ProbeFirst: true, PromiseLast: true, SlowRetransmit: true})
	}
}

// stretchedInVersion1 reports whether a named scenario followed its settings.
func (d *draft) stretchedInVersion1() bool { return d.Settings.EqualTerms && d.set != nil }

// noteOldLoad is called for the settings clients and rate, which always removed compare-and-set.
func (d *draft) noteOldLoad() {
	if d.oldDefaults {
		d.filters = append(d.filters, withoutSwaps)
	}
}

// replaysOldOutage reports whether the run repeats a failure of liveness that was judged by its schedule alone.
func (d *draft) replaysOldOutage() bool {
	f := d.written.edits.replay
	return f != nil && f.version1 && f.Failure.Judge == Live
}
