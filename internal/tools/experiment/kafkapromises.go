package experiment

import (
	"slices"

	"quorumlab/scenarios/insync"
)

// rows compares the anomaly counts with the guarantees of the configuration.
func (k kafka) rows(s Sample) (rows []Row) {
	count := func(column int) float64 { return sum(s.Column(column)) }
	add := func(metric string, column int) {
		switch {
		case k.happens(metric):
			rows = append(rows, atLeast(metric+", at least", count(column), 1))
		case k.neverHappens(metric):
			rows = append(rows, exactRow(metric, count(column), 0))
		default:
			rows = append(rows, measured(metric, count(column)))
		}
	}
	add(missingAtEndMetric, missingAtEndColumn)
	for i, name := range logErrors {
		add(name, i)
	}
	refused, tooFew := measured("refused, too few in sync", count(refusedColumn)), measured("acknowledged while all followers are down", count(tooFewColumn))
	if k.fault == "followers-down" {
		switch {
		case k.acks == insync.AcksAll && k.config.MinInSync > 1:
			refused = atLeast("refused, too few in sync, at least", count(refusedColumn), 1)
			tooFew = exactRow("acknowledged while all followers are down", count(tooFewColumn), 0)
		case k.acks != insync.AcksAll:
			refused = exactRow("refused, too few in sync", count(refusedColumn), 0)
			tooFew = atLeast("acknowledged while all followers are down, at least", count(tooFewColumn), 1)
		}
		rows = append(rows, refused, tooFew)
	} else {
		rows = append(rows, refused)
	}
	return append(rows, measured("acknowledged", count(ackedColumn)), measured("neither acknowledged nor refused", count(unansweredColumn)),
		measured("leaders per run", s.Mean(leadersColumn)), measured("unclean leaders per run", s.Mean(uncleanColumn)))
}

// safe reports whether the configuration guarantees that no acknowledged record is lost under this
// fault. Without flushing, replication protects against a single crash, but not against
// simultaneous crashes of all replicas.
func (k kafka) safe() bool {
	return k.acks == insync.AcksAll && !k.config.Unclean && (k.config.Flush || k.config.MinInSync > 1 && k.fault != "mixed")
}

// happens reports whether the named anomaly is expected to occur at least once.
func (k kafka) happens(name string) bool {
	crash := k.acks == insync.AcksLeader && slices.Contains([]string{"leader-crash", "lagging-crash", "isolated-leader"}, k.fault) ||
		k.acks == insync.AcksNone && k.fault == "leader-crash"
	// If MinInSync equals the number of replicas, every accepted record is on every replica, so an
	// unclean election loses nothing.
	unclean := k.acks != insync.AcksNone && k.config.Unclean && k.fault == "out-of-sync" && k.config.MinInSync < k.replicas
	switch name {
	case "lost-write":
		return crash
	case missingAtEndMetric:
		return crash || unclean
	case "inconsistent-offsets", "nonmonotonic-poll", "nonmonotonic-send":
		return unclean
	case "duplicate":
		return k.retry && k.fault == "producer-retry"
	case "poll-skip":
		return k.config.Retain > 0 && k.config.Retain <= 50 && k.fault == "slow-consumer" && !k.latest
	}
	return false
}

// neverHappens reports whether the named anomaly must never occur with this configuration and
// fault.
func (k kafka) neverHappens(name string) bool {
	harmless := slices.Contains([]string{"none", "slow-consumer", "followers-down"}, k.fault) && k.acks != insync.AcksNone
	switch name {
	case "aborted-read":
		return true
	case "duplicate":
		return !k.retry && k.safe()
	case "poll-skip":
		return k.config.Retain == 0 && !k.config.Unclean
	}
	return (k.safe() || harmless) && k.config.Retain == 0
}
