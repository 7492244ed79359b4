package insync

import "quorumlab/node"

// Acks says when a producer considers a record stored.
type Acks uint8

// The levels, with Kafka's names.
const (
	AcksNone   Acks = iota // acks=0: when it is sent; there is no answer
	AcksLeader             // acks=1: when the leader has it
	AcksAll                // acks=all: when every in-sync replica has it
)

// Status is the result of a request.
type Status uint8

// The results.
const (
	OK        Status = iota
	NotLeader        // nothing was stored; ask another broker
	Deposed          // the record was stored, but may be lost; another broker leads now
	TooFew           // fewer in-sync replicas than the minimum; nothing was stored
	// TooFewNow was the answer when a record was committed by fewer than the minimum.
	//
	// Deprecated: such a record is no longer committed, and no broker answers this.
	TooFewNow
	OutOfRange // the offset is not in the log, or no longer
)

// Record is an entry of the log.
type Record struct {
	Epoch    uint64 // the leader's epoch
	Producer uint64 // zero if the record has no number, and may be stored twice
	Number   uint64
	Value    string
}

// These are the requests of clients, and the answers.
type (
	// Produce asks a leader to store a record.
	Produce struct {
		Acks     Acks
		Attempt  uint64 // repeated in the answer
		Producer uint64
		Number   uint64
		Value    string
		// Oldest is for a producer that sends records before earlier ones are answered: the lowest
		// number for which it still waits. The leader stores its numbered records in order.
		Oldest uint64
	}
	// Produced answers Produce. With AcksNone, only NotLeader is sent.
	Produced struct {
		Attempt uint64
		Status  Status
		Leader  node.ID // with NotLeader and Deposed: the leader, or zero if it is not known
		Offset  int64   // with OK
	}
	// Poll asks a leader for the committed records from an offset on.
	Poll struct {
		Attempt uint64
		Epoch   uint64 // the latest that the consumer knows; an older leader must not answer (KIP-320)
		Offset  int64
	}
	// Polled answers Poll.
	Polled struct {
		Attempt uint64
		Status  Status
		Leader  node.ID
		Epoch   uint64
		Values  []string // from the requested offset on; empty if there is nothing new
		// With OutOfRange, Start is the first offset in the log, and High the next to be
		// committed.
		Start, High int64
	}
)

// Brokers and the controller send these messages to each other.
type (
	// Heartbeat says that a broker is alive. Each restart has a new incarnation.
	Heartbeat struct{ Incarnation uint64 }
	// Decided tells a broker the controller's decision. It names the incarnation that the
	// controller knows. A broker that has restarted unnoticed must ignore decisions for the
	// previous one (KIP-380).
	Decided struct {
		Incarnation uint64
		Partition
	}
	// Partition is the controller's decision. A higher version is newer.
	Partition struct {
		Version uint64
		Epoch   uint64 // the number of leaders so far
		Leader  node.ID
		InSync  []node.ID
	}
	// ChangeInSync is a leader's proposal for the in-sync replicas.
	ChangeInSync struct {
		Version      uint64 // the version that it is based on; a newer one makes it void
		InSync       []node.ID
		Incarnations []uint64 // of these replicas, as the leader knows them; zero for the leader itself
	}
	// Fetch asks the leader of an epoch for the records from an offset on. It also says which
	// epoch the follower's last record has, and up to where its records count as stored.
	Fetch struct {
		Epoch       uint64
		Incarnation uint64
		End
		Stored int64
	}
	// End is the end of a log: the offset of the next record, and the epoch of the last.
	End struct {
		Offset    int64
		LastEpoch uint64
	}
	// Fetched answers Fetch.
	Fetched struct {
		Epoch   uint64
		Asked   End   // the end of the follower's log when it asked
		Offset  int64 // of the first record
		Records []Record
		High    int64
		Start   int64
		// Diverges says that the logs differ before the requested offset. The leader's records of
		// epochs up to LastEpoch end at Offset.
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
