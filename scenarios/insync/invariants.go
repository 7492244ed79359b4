package insync

import (
	"fmt"
	"slices"

	"quorumlab/internal/text/blame"
	"quorumlab/node"
)

// Invariant names, as reported in node.Violation.
const (
	oneLeader       = "One Leader per Epoch"
	leaderInSync    = "Leaders Are in Sync"
	logMatching     = "Log Matching"
	recordOnce      = "A Numbered Record Is Stored Once"
	highWatermark   = "All in Sync Hold What Is Committed"
	committedStays  = "Committed Records Stay"
	leaderComplete  = "Leaders Hold What Is Committed"
	sameIncarnation = "In Sync Is a Life, Not a Name"
	joinsComplete   = "Who Joins Holds What Is Committed"
	minimumHolds    = "Acknowledged Records Are on the Minimum"
	readsCommitted  = "Consumers Read What Is Committed"
	uncleanIsChosen = "Unclean Leaders Are Permitted"
)

// Invariants checks the internal state of a partition's servers. After every event, it examines the
// broker that has just run, and the controller.
//
// Committed records must never be lost, with two exceptions: after an unclean leader election, and
// after a crash when Config.Flush is off. Once either has happened, the checks on committed records
// are skipped for the rest of the run.
type Invariants struct {
	subjects

	config       Config
	controller   *Controller
	brokers      []*brokerRecord // in the same order as config.Brokers
	leaders      map[uint64]node.ID
	known        map[recordID]Record
	committed    []Record // indexed by offset; a zero Record was deleted before we could see it
	since        []uint64 // epoch in which each record was committed
	inSync       []node.ID
	version      uint64 // controller's partition version at the last check
	lossPossible bool
}

// brokerRecord is the checker's state for one broker.
type brokerRecord struct {
	id     node.ID
	broker *Broker // current or most recent incarnation
	seen   int64   // the log has been checked up to this offset
	last   uint64  // epoch of the last record checked
	held   int64   // the broker has stored all records below this offset
	high   int64   // high watermark at the last check
	joined uint64  // incarnation that was admitted to the ISR
}

// recordID identifies a record by its offset and the epoch of the leader that stored it.
type recordID struct {
	offset int64
	epoch  uint64
}

// subjects lets package lab retrieve the subject of a violation, without an exported method.
type subjects = blame.Table

// NewInvariants returns an invariant checker for a partition with the given configuration.
func NewInvariants(config Config) *Invariants {
	i := &Invariants{config: config, leaders: map[uint64]node.ID{}, known: map[recordID]Record{}}
	for _, id := range config.Brokers {
		i.brokers = append(i.brokers, &brokerRecord{id: id})
	}
	return i
}

// Watch registers the partition's controller, so that its decisions are checked too.
func (i *Invariants) Watch(c *Controller) { i.controller = c }

// Skipped returns the names of the invariants that are no longer checked because committed records
// may have been lost. It returns nil if all invariants are still checked.
func (i *Invariants) Skipped() []string {
	if !i.lossPossible {
		return nil
	}
	return []string{highWatermark, committedStays, leaderComplete, minimumHolds, readsCommitted}
}

func (i *Invariants) violation(invariant, format string, arguments ...any) error {
	blame.Record(&i.subjects, invariant, blame.Of(arguments...))
	return &node.Violation{Invariant: invariant, Detail: fmt.Sprintf(format, arguments...)}
}

// CheckAll is called at the end of a run. It always returns nil, because Check has already examined
// every state.
func (i *Invariants) CheckAll() error { return nil }

// Check checks the invariants after broker b has handled an event, and returns the first violation.
func (i *Invariants) Check(id node.ID, b *Broker) error {
	s := i.brokers[slices.Index(i.config.Brokers, id)]
	if b.log == nil {
		return nil // the broker could not open its log
	}
	if s.broker != b {
		i.lossPossible = i.lossPossible || s.broker != nil && !i.config.Flush
		s.broker = b
		s.seen = b.log.start
		s.last = 0
		s.high = 0
	}
	for _, check := range []func(*brokerRecord, *Broker) error{i.checkRecords, i.checkController, i.checkCommits, i.checkLeader} {
		if err := check(s, b); err != nil {
			return err
		}
	}
	return nil
}

// checkRecords checks the records that b has added or replaced since the last check.
func (i *Invariants) checkRecords(s *brokerRecord, b *Broker) error {
	l := b.log
	if s.seen > l.end() || s.seen > l.start && l.records[s.seen-1-l.start].Epoch != s.last {
		s.seen = l.start // the log was truncated, so check it again from the start
	}
	for at := max(s.seen, l.start); at < l.end(); at++ {
		r := l.records[at-l.start]
		if before, exists := i.known[recordID{at, r.Epoch}]; exists && before != r {
			return i.violation(logMatching, "S%d has record %v at offset %d, but record %v was seen at the same offset and epoch", s.id, r, at, before)
		}
		i.known[recordID{at, r.Epoch}] = r
		if err := i.checkOrder(s, l, at); err != nil {
			return err
		}
	}
	s.seen, s.last = l.end(), l.lastEpoch()
	s.held = max(min(s.held, l.end()), b.stored())
	return nil
}

// checkOrder checks that epochs never decrease along the log, and that each producer's sequence
// numbers increase.
func (i *Invariants) checkOrder(s *brokerRecord, l *log, at int64) error {
	r := l.records[at-l.start]
	if at > l.start && l.records[at-1-l.start].Epoch > r.Epoch {
		return i.violation(logMatching, "S%d has a record from epoch %d at offset %d, after a record from the later epoch %d", s.id, r.Epoch, at, l.records[at-1-l.start].Epoch)
	}
	for before := at - 1; r.Producer != 0 && before >= l.start; before-- {
		other := l.records[before-l.start]
		if other.Producer != r.Producer {
			continue
		}
		if other.Number >= r.Number {
			return i.violation(recordOnce, "S%d stored sequence number %d from producer %d at offset %d, but already had sequence number %d at offset %d", s.id, r.Number, r.Producer, at, other.Number, before)
		}
		return nil
	}
	return nil
}

// checkCommits checks b's high watermark. All brokers must agree on the committed records, and a
// leader may commit a record only if it is stored on every replica that is or may be in the ISR.
func (i *Invariants) checkCommits(s *brokerRecord, b *Broker) error {
	if i.lossPossible || b.high <= s.high {
		s.high = min(s.high, b.high)
		return nil
	}
	if b.high > b.log.end() {
		return i.violation(highWatermark, "S%d has high watermark %d, but its log ends at offset %d", s.id, b.high, b.log.end())
	}
	for at := s.high; at < b.high; at++ {
		var r Record
		if at >= b.log.start {
			r = b.log.records[at-b.log.start]
		}
		switch {
		case at < int64(len(i.committed)) && i.differs(at, r):
			return i.violation(committedStays, "S%d considers record %v committed at offset %d, but record %v was already committed there", s.id, r, at, i.committed[at])
		case at == int64(len(i.committed)):
			if err := i.checkStored(s, b, at); err != nil {
				return err
			}
			i.committed, i.since = append(i.committed, r), append(i.since, b.partition.Epoch)
		}
	}
	s.high = b.high
	return nil
}

// differs reports whether a record other than r is known to be committed at the given offset. If
// the committed record is not yet known, it records r.
func (i *Invariants) differs(at int64, r Record) bool {
	if i.committed[at] == (Record{}) {
		i.committed[at] = r
	}
	return r != (Record{}) && i.committed[at] != r
}

// checkStored checks that a record that the leader has just committed is stored on all required
// replicas.
func (i *Invariants) checkStored(s *brokerRecord, b *Broker, at int64) error {
	if n := len(b.partition.InSync); b.leads() && n < i.config.MinInSync {
		return i.violation(highWatermark, "S%d committed offset %d with an ISR of size %d, below the minimum of %d", s.id, at, n, i.config.MinInSync)
	}
	for _, other := range i.brokers {
		counts := b.inSync(other.id) || slices.Contains(b.candidate, other.id)
		if b.leads() && counts && other.held <= at {
			return i.violation(highWatermark, "S%d committed offset %d, but S%d, which is in the ISR or proposed for it, has stored only the records before offset %d", s.id, at, other.id, other.held)
		}
	}
	return nil
}

// checkLeader checks that each epoch has only one leader, and that a new leader has all previously
// committed records.
func (i *Invariants) checkLeader(s *brokerRecord, b *Broker) error {
	epoch, leads := b.Leads()
	if !leads {
		return nil
	}
	if other, exists := i.leaders[epoch]; exists && other != s.id {
		return i.violation(oneLeader, "S%d and S%d are both leaders in epoch %d", other, s.id, epoch)
	}
	first := i.leaders[epoch] == 0
	i.leaders[epoch] = s.id
	if i.lossPossible || !first {
		return nil
	}
	// A broker may learn that it is leader only after later leaders have committed more records, so
	// check only the records committed in earlier epochs.
	for at := b.log.start; at < int64(len(i.committed)) && i.since[at] < epoch; at++ {
		if at >= b.log.end() || i.differs(at, b.log.records[at-b.log.start]) {
			return i.violation(leaderComplete, "S%d is the leader in epoch %d but is missing record %v, which was committed at offset %d", s.id, epoch, i.committed[at], at)
		}
	}
	return nil
}
