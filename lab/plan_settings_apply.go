package lab

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorumlab/lab/internal/options"
)

// applyEdits applies the settings in the order of settingsTable, so the order in which the user
// wrote them does not matter. Only field assignments are order-sensitive: an assignment overrides
// earlier settings for the same field, and is overridden by later settings.
func (d *draft) applyEdits() {
	var pending []change
	for _, e := range d.written.edits.list {
		if e.isAssignment() {
			pending = d.applyBefore(e.path, pending)
			applyAssignment(&d.plan, e)
			d.Clients = slices.Clone(d.Clients)
			continue
		}
		c, err := parseChange(e.name, e.value)
		if err != nil {
			d.reject(err)
			continue
		}
		d.set = append(d.set, c.String())
		if d.legacy.settingsInOrder {
			d.apply(c)
			continue
		}
		pending = slices.DeleteFunc(pending, func(old change) bool { return old.Name == c.Name })
		pending = append(pending, c)
	}
	d.apply(pending...)
	d.reject(d.resolveLeader())
	d.reject(d.checkConflicts())
}

// applyBefore applies the pending settings that must precede an assignment to the field at path,
// and returns the rest. Workload settings depend on each other, so they are deferred for as long as
// possible.
func (d *draft) applyBefore(path string, pending []change) (waiting []change) {
	var due []change
	for _, c := range pending {
		if c.needs < needsCommands || path == "Clients" || path == "Workload" {
			due = append(due, c)
		} else {
			waiting = append(waiting, c)
		}
	}
	d.apply(due...)
	return waiting
}

func (d *draft) apply(changes ...change) {
	slices.SortFunc(changes, func(a, b change) int { return settingIndex(a.Name) - settingIndex(b.Name) })
	for _, c := range changes {
		if err := c.suits(d); err != nil {
			d.reject(err)
		} else if apply := c.applierFor(d); apply != nil {
			apply(d, c.value)
		}
	}
}

// isSet reports whether the user has specified the named setting.
func (d *draft) isSet(name string) bool { return d.valueOf(name) != "" }

// valueOf returns the most recent value of the named setting, or "" if it has not been set yet.
func (d *draft) valueOf(name string) string {
	if i := d.lastEditIndex(name); i >= 0 {
		return d.set[i][len(name)+1:]
	}
	return ""
}

// lastEditIndex returns the index in d.set of the last occurrence of the named setting, or -1.
func (d *draft) lastEditIndex(name string) int {
	for i, setting := range slices.Backward(d.set) {
		if strings.HasPrefix(setting, name+"=") {
			return i
		}
	}
	return -1
}

// checkConflicts returns an error if settings that are individually valid conflict with each other.
func (d *draft) checkConflicts() error {
	timeout, heartbeat := options.Timeouts(d.Settings)
	switch {
	case heartbeat >= timeout:
		return fmt.Errorf("heartbeat: %v is too long; want less than the election-timeout of %v", heartbeat, timeout)
	case d.Settings.Reads == ReadLease && (d.Settings.NoPreVote || d.Settings.NoCheckQuorum) && d.set != nil:
		return errors.New("reads: lease reads are safe only with pre-vote=on and check-quorum=on")
	case d.isSet("rate") && (d.isSet("clients") || d.isSet("think")):
		return errors.New("rate: cannot be combined with clients or think, because it replaces the closed-loop clients")
	case d.followsLeader && d.burst.client > 0 && d.Duration < burstStart+burstLength:
		return fmt.Errorf("duration: %v is too short for the burst to finish; want at least %v", d.Duration, burstStart+burstLength)
	case d.isSet("overflow") && !d.isSet("queue-limit"):
		return errors.New("overflow: requires a bounded queue; also set queue-limit, for example queue-limit=20")
	}
	return cmp.Or(d.checkLogConflicts(), d.checkSetFaults())
}
