package insync

import (
	"fmt"
	"slices"

	"quorumlab/node"
)

// The invariants.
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

// Invariants checks a partition from inside. After every event it looks at the broker that has
// just run, and at the controller.
//
// Committed records must stay, with two exceptions: an unclean leader may lose them, and so may a
// crash if no client waits for the disk. After that, the records concerned are no longer checked.
type Invariants struct {
	config       Config
	controller   *Controller
	brokers      []*brokerRecord // in the order of the configuration
	leaders      map[uint64]node.ID
	known        map[recordID]Record
	committed    []Record // from offset zero; a zero Record was removed at once
	since        []uint64 // the epochs in which they were committed
	inSync       []node.ID
	version      uint64 // of the controller's partition at the last check
	lossPossible bool
}

// brokerRecord is what the checker remembers about a broker.
type brokerRecord struct {
	id     node.ID
	broker *Broker // the current or last incarnation
	seen   int64   // its log is checked up to this offset
	last   uint64  // the epoch of the record before it
	held   int64   // it has stored everything before this offset
	high   int64   // its high watermark
	joined uint64  // the incarnation that was accepted as in sync
}

// recordID is where a leader has stored a record.
type recordID struct {
	offset int64
	epoch  uint64
}

// NewInvariants makes the invariants of a partition.
func NewInvariants(config Config) *Invariants {
	i := &Invariants{config: config, leaders: map[uint64]node.ID{}, known: map[recordID]Record{}}
	for _, id := range config.Brokers {
		i.brokers = append(i.brokers, &brokerRecord{id: id})
	}
	return i
}

// Watch adds the controller.
func (i *Invariants) Watch(c *Controller) { i.controller = c }

func violation(invariant, format string, arguments ...any) error {
	return &node.Violation{Invariant: invariant, Detail: fmt.Sprintf(format, arguments...)}
}

// CheckAll implements the check at the end of a run. Everything has been checked already.
func (i *Invariants) CheckAll() error { return nil }

// Check checks a broker that has just run.
func (i *Invariants) Check(id node.ID, b *Broker) error {
	s := i.brokers[slices.Index(i.config.Brokers, id)]
	if b.log == nil {
		return nil // its disk has failed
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

// checkRecords checks the records that a broker has added or removed.
func (i *Invariants) checkRecords(s *brokerRecord, b *Broker) error {
	l := b.log
	if s.seen > l.end() || s.seen > l.start && l.records[s.seen-1-l.start].Epoch != s.last {
		s.seen = l.start // it was truncated
	}
	for at := max(s.seen, l.start); at < l.end(); at++ {
		r := l.records[at-l.start]
		if before, exists := i.known[recordID{at, r.Epoch}]; exists && before != r {
			return violation(logMatching, "S%d has %v at offset %d, and of the same epoch there was %v", s.id, r, at, before)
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

// checkOrder checks a record against the one before it in the log.
func (i *Invariants) checkOrder(s *brokerRecord, l *log, at int64) error {
	r := l.records[at-l.start]
	if at > l.start && l.records[at-1-l.start].Epoch > r.Epoch {
		return violation(logMatching, "S%d has a record of epoch %d at offset %d, behind one of epoch %d", s.id, r.Epoch, at, l.records[at-1-l.start].Epoch)
	}
	for before := at - 1; r.Producer != 0 && before >= l.start; before-- {
		other := l.records[before-l.start]
		if other.Producer != r.Producer {
			continue
		}
		if other.Number >= r.Number {
			return violation(recordOnce, "S%d has number %d of producer %d at offset %d, and number %d at offset %d", s.id, r.Number, r.Producer, at, other.Number, before)
		}
		return nil
	}
	return nil
}

// checkCommits checks a broker's high watermark. Brokers must agree on committed records. A leader may
// only commit a record that all replicas have that are in sync, or may be.
func (i *Invariants) checkCommits(s *brokerRecord, b *Broker) error {
	if i.lossPossible || b.high <= s.high {
		s.high = min(s.high, b.high)
		return nil
	}
	if b.high > b.log.end() {
		return violation(highWatermark, "S%d takes all before offset %d for committed, and has all before %d", s.id, b.high, b.log.end())
	}
	for at := s.high; at < b.high; at++ {
		var r Record
		if at >= b.log.start {
			r = b.log.records[at-b.log.start]
		}
		switch {
		case at < int64(len(i.committed)) && i.differs(at, r):
			return violation(committedStays, "S%d takes %v at offset %d for committed, where it was %v", s.id, r, at, i.committed[at])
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

// differs reports whether another record is known to be committed at an offset.
func (i *Invariants) differs(at int64, r Record) bool {
	if i.committed[at] == (Record{}) {
		i.committed[at] = r
	}
	return r != (Record{}) && i.committed[at] != r
}

// checkStored checks that a newly committed record is stored where it has to be.
func (i *Invariants) checkStored(s *brokerRecord, b *Broker, at int64) error {
	if n := len(b.partition.InSync); b.leads() && n < i.config.MinInSync {
		return violation(highWatermark, "S%d takes offset %d for committed with %d in sync, of at least %d", s.id, at, n, i.config.MinInSync)
	}
	for _, other := range i.brokers {
		counts := b.inSync(other.id) || slices.Contains(b.candidate, other.id)
		if b.leads() && counts && other.held <= at {
			return violation(highWatermark, "S%d takes offset %d for committed, and S%d, which is in sync or may be, has stored what is before %d", s.id, at, other.id, other.held)
		}
	}
	return nil
}

// checkLeader checks a leader.
func (i *Invariants) checkLeader(s *brokerRecord, b *Broker) error {
	epoch, leads := b.Leads()
	if !leads {
		return nil
	}
	if other, exists := i.leaders[epoch]; exists && other != s.id {
		return violation(oneLeader, "S%d and S%d lead in epoch %d", other, s.id, epoch)
	}
	first := i.leaders[epoch] == 0
	i.leaders[epoch] = s.id
	if i.lossPossible || !first {
		return nil
	}
	// It may learn late that it leads, after later leaders have committed more.
	for at := b.log.start; at < int64(len(i.committed)) && i.since[at] < epoch; at++ {
		if at >= b.log.end() || i.differs(at, b.log.records[at-b.log.start]) {
			return violation(leaderComplete, "S%d leads in epoch %d and lacks %v, committed at offset %d", s.id, epoch, i.committed[at], at)
		}
	}
	return nil
}
