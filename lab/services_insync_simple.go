package lab

import (
	"errors"
	"math/rand/v2"

	"quorumlab/lab/internal/insyncload"
	"quorumlab/scenarios/insync"
	"quorumlab/sim"
)

// insyncSimple returns the equivalent of the log-simple scenario for a log with in-sync replicas.
func insyncSimple() Scenario {
	topic := insyncload.Topic{Partitions: 1, Acks: insync.AcksAll, MinInSync: 2}
	return Scenario{
		Name: "insync-simple", Title: "One producer, a log with in-sync replicas and a consumer group",
		Story: `The producer, C2, sends 100 records per second with acks=all. The leader acknowledges a record once both followers have fetched it. Only then can the consumer, C3, read the record, which takes 5 ms on average to process. C1 is the controller. Question: with acks=1, what changes for the producer, and what changes for the consumer?`,

		Servers:  3,
		World:    localNetwork(),
		Workload: topic.Workload(),
		Clients:  []Load{{Sessions: 1}, {Rate: simpleLogRate}, {Sessions: simpleLogPrefetch, Think: simpleLogWork}},
		Duration: simpleLogDuration,
		// Setting EqualTerms makes the timeouts and the length of the run adapt to the user's
		// settings.
		Settings: Settings{EqualTerms: true},
		Faults:   func(*rand.Rand, int) sim.Schedule { return nil },
		Bites: func(r *Result) error {
			return errors.Join(
				atLeast("records processed", r.Messages.Delivered, 200),
				atMost("records processed twice", r.Messages.Duplicated, 0),
			)
		},
		provenance: provenance{runsOn: InSync.Name},
		extras:     extras{ignoresDisks: true},
	}
}
