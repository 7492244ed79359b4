package insync

import "quorumlab/node"

// Acks specifies how far a record must be replicated before the producer considers it stored.
type Acks uint8

// Acknowledgement levels, corresponding to Kafka's acks setting.
const (
	AcksNone   Acks = iota // acks=0: do not wait for a response
	AcksLeader             // acks=1: wait until the leader has stored the record
	AcksAll                // acks=all: wait until every in-sync replica has stored the record
)

// Status is the outcome of a client request.
type Status uint8

// Possible outcomes of a client request.
const (
	OK         Status = iota
	NotLeader         // the broker is not the leader and stored nothing; try another broker
	Deposed           // the broker stored the record but then lost leadership, so it may be lost
	TooFew            // too few replicas are in sync, so nothing was stored
	_                 // unused; saved event logs identify a status by its number
	OutOfRange        // the offset has been deleted or is past the end of the log
)

// Record is an entry in the partition's log.
type Record struct {
	Epoch    uint64 // epoch of the leader that appended the record
	Producer uint64 // zero if the record has no sequence number, in which case it may be stored twice
	Number   uint64
	Value    string
}

// Client requests and their responses.
type (
	// Produce asks the leader to append a record.
	Produce struct {
		Acks     Acks
		Attempt  uint64 // echoed in the response
		Producer uint64
		Number   uint64
		Value    string
		// Oldest is set by a producer that pipelines its requests. It is the lowest sequence number
		// for which the producer is still awaiting a response, and lets the leader store the
		// producer's records in order.
		Oldest uint64
	}
	// Produced is the response to Produce. With AcksNone, a response is sent only if the status is
	// NotLeader.
	Produced struct {
		Attempt uint64
		Status  Status
		Leader  node.ID // for NotLeader and Deposed: the current leader, or zero if unknown
		Offset  int64   // for OK: the record's offset
	}
	// Poll asks the leader for the committed records starting at Offset.
	Poll struct {
		Attempt uint64
		Epoch   uint64 // highest epoch known to the consumer; an older leader must reject the poll (KIP-320)
		Offset  int64
	}
	// Polled is the response to Poll.
	Polled struct {
		Attempt uint64
		Status  Status
		Leader  node.ID
		Epoch   uint64
		Values  []string // records starting at the requested offset; empty if there are no new records
		// Start is the log start offset and High is the high watermark. A consumer uses them to
		// reset its position after OutOfRange.
		Start, High int64
	}
)

// Messages exchanged between the brokers and the controller.
type (
	// Heartbeat tells the controller that a broker is alive. Incarnation changes each time the
	// broker restarts.
	Heartbeat struct{ Incarnation uint64 }
	// Decided sends the controller's partition state to a broker. Incarnation is the broker's
	// incarnation as known to the controller. A broker that has restarted without the controller
	// noticing must ignore messages meant for its previous incarnation (KIP-380).
	Decided struct {
		Incarnation uint64
		Partition
	}
	// Partition is the partition state maintained by the controller. Version increases with every
	// change, and with every proposal that the controller decides, even if the ISR stays the same.
	Partition struct {
		Version uint64
		Epoch   uint64 // leader epoch; increases whenever a leader is elected or lost
		Leader  node.ID
		InSync  []node.ID
	}
	// ChangeInSync is a leader's proposal for a new set of in-sync replicas.
	ChangeInSync struct {
		Version uint64 // partition version that the proposal is based on; it is ignored if stale
		InSync  []node.ID
		// Incarnations contains the incarnation of each replica in InSync, as known to the leader.
		// It is zero for followers that are already in the ISR.
		Incarnations []uint64
	}
	// Fetch is a follower's request to the leader of Epoch for the records that follow End, the end
	// of the follower's log. Stored is the offset up to which the follower's records count as
	// stored.
	Fetch struct {
		Epoch       uint64
		Incarnation uint64
		End
		Stored int64
	}
	// End describes the end of a log: the offset of the next record, and the epoch of the last
	// record.
	End struct {
		Offset    int64
		LastEpoch uint64
	}
	// Fetched is the response to Fetch.
	Fetched struct {
		Epoch   uint64
		Asked   End   // the follower's log end, echoed from the request
		Offset  int64 // offset of the first record
		Records []Record
		High    int64
		Start   int64
		// Diverges reports that the follower's log differs from the leader's before the requested
		// offset. Offset is then the end of the leader's records with epochs up to LastEpoch.
		Diverges  bool
		LastEpoch uint64
	}
)

// Legend implements node.LegendReporter.
func (b *Broker) Legend() node.Legend {
	return node.Legend{Replies: []string{"Produced", "Polled", "Decided", "Fetched"}}
}

// Refuses implements node.Refuser.
func (m Produced) Refuses() bool { return m.Status != OK }

// Refuses implements node.Refuser.
func (m Polled) Refuses() bool { return m.Status != OK }

// Refuses implements node.Refuser.
func (m Fetched) Refuses() bool { return m.Diverges }
