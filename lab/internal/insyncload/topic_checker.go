package insyncload

import (
	"fmt"
	"slices"

	"quorumlab/internal/text/blame"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/scenarios/insync"
)

const (
	lostRecord    = "Lost Record"
	skippedRecord = "Skipped Record"
)

var topicPromises = []node.Invariant{
	{Name: lostRecord, Text: "A confirmed record is not lost unless its leader changes (acks=1) or all in-sync replicas lose it (acks=all)."},
	{Name: skippedRecord, Text: "The group processes every committed record."},
	{Name: "inconsistent-offsets", Text: "All consumers read the same record at a given offset."},
	{Name: "duplicate", Text: "With acks=all, a record that the producer retries is stored only once."},
	{Name: "unexpected", Text: "Consumers receive only records that were sent."},
}

// Check implements workload.Driver.
func (d *topicDriver) Check(end workload.End) workload.Findings {
	operations := d.recorder.Operations()
	done := d.Done()
	if !end.Failed {
		d.checkHistory(operations)
	}
	for i, p := range d.partitions {
		if log, led := d.leaderLog(i); led && !p.forgetful && !end.Failed {
			d.checkRecords(i, log, done)
		}
	}
	return workload.Findings{
		Operations: operations, Violations: d.violations, Complete: done,
		Unfinished: fmt.Sprintf("some records had still not been confirmed or processed at %v, long after the liveness deadline", d.Now()),
	}
}

// checkHistory checks the client history for known log anomalies.
func (d *topicDriver) checkHistory(operations []workload.Operation) {
	forgetful := make(map[string]bool)
	for i, p := range d.partitions {
		forgetful[partitionBox(i)] = p.forgetful
	}
	var h linearizability.History
	for i, o := range operations {
		op := o.Operation
		op.Client = i // use a separate client for each operation, because sends overlap and partitions move between members
		if _, sends := op.Input.(linearizability.Send); sends && d.Acks != insync.AcksAll {
			// without acks=all, another record may replace this one at its offset
			op.Outcome, op.Output = linearizability.OutcomeUnknown, nil
		}
		h = append(h, op)
	}
	check, err := linearizability.CheckLog(h)
	if err != nil {
		d.violate("History", "%v", err)
		return
	}
	for _, e := range check.Errors() {
		shown := slices.DeleteFunc(e.Operations, func(op linearizability.Operation) bool {
			return e.Name != "unexpected" && forgetful[op.Key] || e.Name == "duplicate" && d.Acks != insync.AcksAll
		})
		if len(shown) > 0 && d.consumers > 0 {
			d.violate(e.Name, "%d operations are affected, such as %v on %s", len(shown), shown[0], shown[0].Key)
		}
	}
}

// checkRecords checks a partition's final log for records that were lost or skipped.
func (d *topicDriver) checkRecords(partition int, log insync.Replica, done bool) {
	offsets := make(map[string]int64)
	for i, r := range slices.Backward(log.Records) {
		offsets[r.Value] = int64(i)
	}
	for _, r := range d.records {
		offset, stored := offsets[r.Value]
		switch {
		case r.partition != partition:
		case !stored && d.mustStay(r, log.Epoch):
			d.violate(lostRecord, "%s was confirmed at %v, but is missing from %s", blame.Body(r.Value), r.Confirmed, partitionBox(partition))
			return
		case stored && offset < log.High && r.Deliveries == 0 && done && d.consumers > 0:
			d.violate(skippedRecord, "the group committed all of %s, but never processed %s at offset %d", partitionBox(partition), blame.Body(r.Value), offset)
			return
		}
	}
}

// mustStay reports whether the acks setting guarantees that the leader of the given epoch has the
// record r.
func (d *topicDriver) mustStay(r *record, epoch uint64) bool {
	switch d.Acks {
	case insync.AcksAll:
		return r.Confirmed > 0
	case insync.AcksLeader:
		return r.Confirmed > 0 && r.epoch == epoch
	}
	return false
}
