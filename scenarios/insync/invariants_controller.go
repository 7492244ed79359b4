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
			return i.violation(uncleanIsChosen, "the controller elected an out-of-sync replica as leader, although unclean elections are disabled")
		}
	}
	if leader := c.partition.Leader; leader != 0 && !slices.Contains(c.partition.InSync, leader) {
		return i.violation(leaderInSync, "S%d is the leader in epoch %d but is not in the ISR %v", leader, c.partition.Epoch, c.partition.InSync)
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
		return i.violation(sameIncarnation, "S%d is still in the ISR, although it has crashed since it joined", s.id)
	// Skip a broker that has crashed if the controller has not noticed yet.
	case s.broker != nil && s.broker.incarnation != incarnation:
	case !stays && i.leader() != nil:
		leader := i.leader()
		if s.held < leader.high && leader.partition.Epoch == i.controller.partition.Epoch {
			return i.violation(joinsComplete, "S%d joined the ISR with only the records before offset %d, but the high watermark is %d", s.id, s.held, leader.high)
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
		return i.violation(minimumHolds, "the record at offset %d was acknowledged, but only %d of the required %d brokers have stored it", offset, copies, i.config.MinInSync)
	}
	return nil
}

// Polled checks that the records returned to a consumer are the records committed at those offsets.
func (i *Invariants) Polled(by node.ID, offset int64, values []string) error {
	for n, value := range values {
		at := offset + int64(n)
		if !i.lossPossible && (at >= int64(len(i.committed)) || i.committed[at] != (Record{}) && i.committed[at].Value != value) {
			return i.violation(readsCommitted, "consumer %d received %q at offset %d, but that record is not committed at that offset", by, value, at)
		}
	}
	return nil
}
