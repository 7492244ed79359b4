package topics

import "slices"

// The server doesn't track which records a group has processed. Its members commit one offset for each
// partition, and the partition's next owner begins to read there.

const maxOffsetMetadata = 4096 // bytes

// Offset is the position of a group in a partition.
type Offset struct {
	Partition
	Offset      int64  // of the next record to read, not of the last one that was read
	LeaderEpoch int32  // is only stored for the client
	Metadata    string // is only stored for the client
}

// storedOffset is a committed offset.
type storedOffset struct {
	Offset
	// Order is higher for a later commit. The offsets of a transaction take effect when it ends, but must
	// not replace those that were committed meanwhile.
	Order int64
}

// offsets has at most one offset for each partition, and is sorted by partition.
type offsets []storedOffset

// search returns the index that a partition has, or would have.
func (o offsets) search(p Partition) (index int, found bool) {
	return slices.BinarySearchFunc(o, p, func(s storedOffset, p Partition) int {
		return s.Partition.compare(p)
	})
}

// put stores an offset, unless its partition has one from a later commit.
func (o *offsets) put(s storedOffset) (stored bool) {
	i, found := o.search(s.Partition)
	if !found {
		*o = slices.Insert(*o, i, s)
		return true
	}
	if s.Order < (*o)[i].Order {
		return false
	}
	(*o)[i] = s
	return true
}

// commitOffset makes an offset the position of a group.
func (m *Machine) commitOffset(g *group, s storedOffset) {
	stored := g.Offsets.put(s)
	if stored {
		m.publishOffsets(g, s)
	}
}

// pendingOffsets are the offsets of an ongoing transaction. They count together with its records, or not at
// all. That is how a program reads, processes and writes each record exactly once (KIP-98).
type pendingOffsets struct {
	Producer int64
	Offsets  offsets
}

// pendingIndex returns the index of a producer's offsets in Pending, or -1.
func (g *group) pendingIndex(producerID int64) int {
	return slices.IndexFunc(g.Pending, func(p *pendingOffsets) bool { return p.Producer == producerID })
}

// openPending returns the offsets of a producer's transaction, which it creates if necessary.
func (g *group) openPending(producerID int64) *pendingOffsets {
	if i := g.pendingIndex(producerID); i >= 0 {
		return g.Pending[i]
	}
	pending := &pendingOffsets{Producer: producerID}
	g.Pending = append(g.Pending, pending)
	return pending
}

// endPending commits or drops the offsets of a producer's transaction.
func (m *Machine) endPending(g *group, producerID int64, commit bool) {
	i := g.pendingIndex(producerID)
	if i < 0 {
		return
	}
	if commit {
		for _, s := range g.Pending[i].Offsets {
			m.commitOffset(g, s)
		}
	}
	g.Pending = slices.Delete(g.Pending, i, i+1)
}

// hasPending reports whether an ongoing transaction has an offset for a partition.
func (g *group) hasPending(p Partition) bool {
	for _, pending := range g.Pending {
		if _, found := pending.Offsets.search(p); found {
			return true
		}
	}
	return false
}

// CommitOffsets stores the positions of a group. A consumer that is not a member has generation -1.
// It may commit only while the group is empty, or in a transaction.
type CommitOffsets struct {
	Membership
	Offsets []Offset
	// With a transactional ID, the offsets count once the transaction is committed.
	Transaction string
	Producer    Producer
	Implicit    bool // adds the group to the transaction, without AddToTransaction (KIP-890)
}

func (c CommitOffsets) transactional() bool { return c.Transaction != "" }

func (c CommitOffsets) apply(m *Machine) Codes {
	if c.transactional() {
		if code := c.checkTransaction(m); code != noError {
			return Codes{Code: code}
		}
	}
	if code := c.checkMembership(m); code != noError {
		return Codes{Code: code}
	}
	g, code := m.openGroup(c.Group)
	if code != noError {
		return Codes{Code: code}
	}

	m.Counter++
	accepted, codes := c.checkOffsets(m)
	if c.transactional() {
		c.addToTransaction(m, g, accepted)
	} else {
		c.commitNow(m, g, accepted)
	}
	return Codes{Each: codes}
}

// checkTransaction refuses offsets that arrive after the end of their transaction, as Produce does for
// batches.
func (c CommitOffsets) checkTransaction(m *Machine) Code {
	txn, code := m.findTransaction(c.Transaction, c.Producer)
	switch {
	case code == ProducerFenced:
		return InvalidProducerEpoch
	case code != noError:
		return code
	case !c.Implicit && !slices.Contains(txn.Groups, c.Group):
		return InvalidTxnState
	}
	return noError
}

// checkMembership refuses the commit of a zombie: a member that has paused, so that its partitions have gone
// to another member. This also applies in a transaction, or both members could commit their results for the
// same records (KIP-447).
func (c CommitOffsets) checkMembership(m *Machine) Code {
	if c.Group == "" && c.transactional() {
		return InvalidGroupID
	}
	g, _, code := m.findCurrentMember(c.Membership)
	if c.Generation < 0 {
		if g == nil || g.Phase == Empty {
			return noError // the consumer chooses its partitions itself, and disturbs no member
		}
		if c.transactional() && c.Member == "" && c.Instance == "" {
			return noError // producers from before KIP-447 don't name their consumer
		}
	}
	switch {
	case code == InvalidGroupID:
		return code
	case g == nil:
		return IllegalGeneration
	case code != noError:
		return code
	case g.Phase == CompletingRebalance && !c.transactional():
		// The member doesn't know its new partitions yet. During PreparingRebalance it still has the old
		// ones, and should commit before it joins.
		return RebalanceInProgress
	}
	return noError
}

// checkOffsets returns the offsets that can be stored, and a code for each offset of the command.
func (c CommitOffsets) checkOffsets(m *Machine) (accepted []storedOffset, codes []Code) {
	accepted = make([]storedOffset, 0, len(c.Offsets))
	codes = make([]Code, len(c.Offsets))
	for i, o := range c.Offsets {
		switch {
		case !m.hasPartition(o.Partition):
			codes[i] = UnknownTopicOrPartition
		case len(o.Metadata) > maxOffsetMetadata:
			codes[i] = OffsetMetadataTooLarge
		default:
			accepted = append(accepted, storedOffset{Offset: o, Order: m.Counter})
		}
	}
	return accepted, codes
}

func (c CommitOffsets) addToTransaction(m *Machine, g *group, accepted []storedOffset) {
	txn := m.Transactions.get(c.Transaction)
	m.beginTransaction(txn)
	txn.addGroup(g.Name)
	pending := g.openPending(c.Producer.ID)
	for _, s := range accepted {
		pending.Offsets.put(s)
	}
}

func (c CommitOffsets) commitNow(m *Machine, g *group, accepted []storedOffset) {
	if member := g.memberByID(c.Member); member != nil {
		m.extendSession(member) // a commit counts as a heartbeat
	}
	for _, s := range accepted {
		m.commitOffset(g, s)
	}
}

// FetchOffsets asks for the positions of a group in some partitions, or in all that it has one for.
type FetchOffsets struct {
	query
	Group      string
	All        bool
	Partitions []Partition
	// Stable refuses to tell an offset that an ongoing transaction may change. A partition's new owner
	// would otherwise process records again whose results the old owner is about to commit (KIP-447).
	Stable bool
}

// Committed is the answer for one partition. The offset is -1 if there is none.
type Committed struct {
	Code Code
	Offset
}

func (c FetchOffsets) apply(m *Machine) []Committed {
	g := m.Groups.get(c.Group)
	if g == nil {
		g = new(group) // a group that doesn't exist is like one without offsets
	}
	var responses []Committed
	if c.All {
		for _, s := range g.Offsets {
			responses = append(responses, c.fetchOffset(g, s.Partition))
		}
		return responses
	}
	for _, p := range c.Partitions {
		responses = append(responses, c.fetchOffset(g, p))
	}
	return responses
}

func (c FetchOffsets) fetchOffset(g *group, p Partition) Committed {
	none := Offset{Partition: p, Offset: -1, LeaderEpoch: -1}
	if c.Stable && g.hasPending(p) {
		return Committed{Code: UnstableOffsetCommit, Offset: none}
	}
	if i, found := g.Offsets.search(p); found {
		return Committed{Offset: g.Offsets[i].Offset}
	}
	return Committed{Offset: none}
}
