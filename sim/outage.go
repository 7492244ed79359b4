package sim

import (
	"slices"
	"sort"
)

// outage is an interval, in nanoseconds, during which a machine is not running. Outages are
// recorded only to determine whether faults took effect.
type outage struct {
	start, end int64 // until the machine boots, end has the value never
	lostSynced bool  // a crash destroyed writes that the disk had reported as synced
}

// beginOutage records that the machine has stopped running, unless it is already in an outage, and
// returns the current outage.
func (m *machine) beginOutage(at int64) *outage {
	if !m.inOutage() {
		m.outages = append(m.outages, outage{start: at, end: never})
	}
	return &m.outages[len(m.outages)-1]
}

// endOutage ends the machine's current outage, if any. It is called when the machine boots.
func (m *machine) endOutage() {
	if m.inOutage() {
		m.outages[len(m.outages)-1].end = m.world.now
	}
}

// inOutage reports whether the machine has stopped and has not yet begun to reboot.
func (m *machine) inOutage() bool {
	return len(m.outages) > 0 && m.outages[len(m.outages)-1].end == never
}

// outagesAfter returns the machine's outages that end after the given time.
func (m *machine) outagesAfter(at int64) []outage {
	return m.outages[sort.Search(len(m.outages), func(i int) bool { return m.outages[i].end > at }):]
}

// runTogether reports whether all of the given machines were running simultaneously, either at time
// from or at some later time before until.
func runTogether(from, until int64, machines ...*machine) bool {
	for at := from; ; {
		next := at
		for _, m := range machines {
			if later := m.outagesAfter(next); len(later) > 0 && later[0].start <= next {
				next = later[0].end
			}
		}
		if next == at {
			return true
		}
		if next >= until {
			return false
		}
		at = next
	}
}

// dataLostAt computes [Hit.DataLostAt] for a fault.
func (w *World) dataLostAt(a *activeFault, h Hit) int64 {
	traits := a.fault.traits()
	if traits.Damages && len(h.Machines) > 0 {
		return max(1, a.began)
	}
	if !traits.Lies && !(traits.Wipes && a.over) {
		return 0
	}
	first := int64(never)
	for _, id := range h.Machines {
		outages := w.known(id).outagesAfter(a.began - 1)
		i := slices.IndexFunc(outages, func(o outage) bool { return traits.Lies && o.lostSynced || traits.Wipes && o.end >= a.ended })
		if i >= 0 {
			first = min(first, outages[i].end)
		}
	}
	if first == never {
		return 0
	}
	return first
}
