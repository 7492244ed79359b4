package lab

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"quorumlab/internal/text/names"
	"quorumlab/lab/internal/schedules"
	"quorumlab/sim"
)

// quorumSize parses a quorum size, which is either a number of servers or the word "majority".
func quorumSize(text string) (settingValue, error) {
	if text == "majority" {
		return settingValue{text: text, number: math.NaN()}, nil
	}
	v, err := wholeNumber(1, 15)(text)
	if err != nil {
		return v, fmt.Errorf("%w, or majority", err)
	}
	return v, nil
}

// setWriteQuorum applies the write-quorum setting. The value "majority" restores the default.
func (d *draft) setWriteQuorum(v settingValue) {
	d.Settings.WriteQuorum = 0
	if math.IsNaN(v.number) {
		return
	}
	d.Settings.WriteQuorum = int(v.number)
}

// validateWriteQuorum returns an error if the write quorum is out of range for the cluster, or if
// the run also changes the membership.
func (d *draft) validateWriteQuorum(faults sim.Schedule) error {
	switch quorum := d.Settings.WriteQuorum; {
	case quorum == 0:
	case quorum < 0 || quorum > d.Servers:
		return fmt.Errorf("write-quorum: invalid value %d for %s; want 1 to %d, or add servers",
			quorum, names.Count(d.Servers, "server"), d.Servers)
	case d.Changes.Every > 0 || slices.ContainsFunc(faults, schedules.ChangesMembers):
		return errors.New("write-quorum: requires a fixed membership; remove the membership changes")
	}
	return nil
}

// validateOptions returns an error if the scenario uses a setting that protocol p does not support.
func (d *draft) validateOptions(p Protocol) error {
	name := cmp.Or(p.Family, p.Name)
	switch {
	case d.Settings.WriteQuorum != 0 && !p.TakesWriteQuorum:
		return names.Errorf("protocol", "%s does not support write-quorum; choose paxos, or remove the setting", name)
	case d.firstLeader != 0 && p.Promises().NoLeader:
		return names.Errorf("protocol", "%s is leaderless; choose another protocol, or remove the leader setting", name)
	}
	return nil
}
