package insync

import (
	"slices"

	"quorumlab/node"
)

// checkController checks the controller's partition state if it has changed since the last check.
func (i *Invariants) checkController(*brokerRecord, *Broker) error {
	c := i.controller
	if c == nil || c.partition.Version == i.version {
		return nil
	}
	i.version = c.partition.Version
	if c.unclean > 0 {
		i.lossPossible = true
		if !i.config.Unclean {
			return violation(uncleanIsChosen, "the controller has elected a leader that was not in sync")
		}
	}
	if leader := c.partition.Leader; leader != 0 && !slices.Contains(c.partition.InSync, leader) {
		return violation(leaderInSync, "S%d leads in epoch %d, and in sync are %v", leader, c.partition.Epoch, c.partition.InSync)
	}
	for n, s := range i.brokers {
		if !slices.Contains(c.partition.InSync, s.id) {
			continue
		}
		incarnation := c.brokers[n].incarnation
		if err := i.checkInSync(s, incarnation); err != nil {
			return err
		}
	}
	i.inSync = slices.Clone(c.partition.InSync)
	return nil
}

// checkInSync checks a member of the ISR. incarnation is the broker's incarnation as known to the
// controller, or zero if the controller considers it dead. Only the last remaining member of the
// ISR may stay in the set across a restart.
func (i *Invariants) checkInSync(s *brokerRecord, incarnation uint64) error {
	stays := slices.Contains(i.inSync, s.id)
	switch {
	case stays && incarnation != 0 && s.joined != 0 && incarnation != s.joined && len(i.controller.partition.InSync) > 1:
		return violation(sameIncarnation, "S%d is in sync, and has crashed since it was found to be", s.id)
	// the broker has crashed, but the controller has not noticed yet
	case s.broker != nil && s.broker.incarnation != incarnation:
	case !stays && i.leader() != nil:
		leader := i.leader()
		if s.held < leader.high && leader.partition.Epoch == i.controller.partition.Epoch {
			return violation(joinsComplete, "S%d comes to be in sync, and has stored what is before offset %d, and committed is all before %d", s.id, s.held, leader.high)
		}
	}
	if incarnation != 0 {
		s.joined = incarnation
	}
	return nil
}

// leader returns the broker that the controller has elected, or nil if there is no leader.
func (i *Invariants) leader() *Broker {
	n := slices.Index(i.config.Brokers, i.controller.partition.Leader)
	if n < 0 {
		return nil
	}
	return i.brokers[n].broker
}

// Acknowledged checks that a record that was acknowledged with AcksAll is stored on at least
// Config.MinInSync brokers.
func (i *Invariants) Acknowledged(offset int64) error {
	if i.lossPossible {
		return nil
	}
	copies := 0
	for _, s := range i.brokers {
		if s.held > offset {
			copies++
		}
	}
	if copies < i.config.MinInSync {
		return violation(minimumHolds, "the record at offset %d was acknowledged, and %d brokers have it, of at least %d", offset, copies, i.config.MinInSync)
	}
	return nil
}

// Polled checks that the records returned to a consumer are the records committed at those offsets.
func (i *Invariants) Polled(by node.ID, offset int64, values []string) error {
	for n, value := range values {
		at := offset + int64(n)
		if !i.lossPossible && (at >= int64(len(i.committed)) || i.committed[at] != (Record{}) && i.committed[at].Value != value) {
			return violation(readsCommitted, "a consumer, %d, was given %q at offset %d, and that is not what is committed there", by, value, at)
		}
	}
	return nil
}
