package topics

import "slices"

// The server does not track which individual records a group has processed. Instead, members commit
// one offset per partition, and the partition's next owner resumes reading from that offset.

const maxOffsetMetadata = 4096 // bytes

// Offset is a consumer group's position in a partition.
type Offset struct {
	Partition
	Offset      int64  // offset of the next record to read, not of the last record read
	LeaderEpoch int32  // stored for the client; not interpreted
	Metadata    string // stored for the client; not interpreted
}

// storedOffset is a committed offset.
type storedOffset struct {
	Offset
	// Order increases with each commit. Transactional offsets take effect only when the transaction
	// commits, and must not overwrite offsets that were committed in the meantime.
	Order int64
}

// offsets is a list of committed offsets, sorted by partition, with at most one entry per
// partition.
type offsets []storedOffset

// search returns the index of partition p, or the index at which to insert it.
func (o offsets) search(p Partition) (index int, found bool) {
	return slices.BinarySearchFunc(o, p, func(s storedOffset, p Partition) int {
		return s.Partition.compare(p)
	})
}

// put stores s and reports true, unless the partition already has an offset from a later commit.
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

// commitOffset stores an offset for g and publishes it to OffsetsTopic, unless a later commit has
// superseded it.
func (m *Machine) commitOffset(g *group, s storedOffset) {
	stored := g.Offsets.put(s)
	if stored {
		m.publishOffsets(g, s)
	}
}

// pendingOffsets holds the offsets committed within an ongoing transaction. They take effect
// atomically with the transaction's records, which is what lets a consume-transform-produce loop
// process each record exactly once (KIP-98).
type pendingOffsets struct {
	Producer int64
	Offsets  offsets
}

// pendingIndex returns the index of a producer's offsets in Pending, or -1.
func (g *group) pendingIndex(producerID int64) int {
	return slices.IndexFunc(g.Pending, func(p *pendingOffsets) bool { return p.Producer == producerID })
}

// openPending returns the pending offsets of a producer's transaction, creating the entry if
// necessary.
func (g *group) openPending(producerID int64) *pendingOffsets {
	if i := g.pendingIndex(producerID); i >= 0 {
		return g.Pending[i]
	}
	pending := &pendingOffsets{Producer: producerID}
	g.Pending = append(g.Pending, pending)
	return pending
}

// endPending commits or discards the pending offsets of a producer's transaction.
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

// hasPending reports whether any ongoing transaction has a pending offset for partition p.
func (g *group) hasPending(p Partition) bool {
	for _, pending := range g.Pending {
		if _, found := pending.Offsets.search(p); found {
			return true
		}
	}
	return false
}

// CommitOffsets stores a consumer group's offsets. A consumer that is not a member uses generation
// -1, and may commit only while the group is empty or as part of a transaction.
type CommitOffsets struct {
	Membership
	Offsets []Offset
	// Transaction is an optional transactional ID. If it is set, the offsets take effect only when
	// the transaction commits.
	Transaction string
	Producer    Producer
	Implicit    bool // add the group to the transaction without AddToTransaction (KIP-890)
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

// checkTransaction rejects offsets that arrive after their transaction has ended, as Produce does
// for batches.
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

// checkMembership rejects commits from a zombie: a member that stalled for so long that its
// partitions were reassigned. The check also applies to transactional commits; otherwise, both the
// old and the new owner could commit results for the same records (KIP-447).
func (c CommitOffsets) checkMembership(m *Machine) Code {
	if c.Group == "" && c.transactional() {
		return InvalidGroupID
	}
	g, _, code := m.findCurrentMember(c.Membership)
	if c.Generation < 0 {
		if g == nil || g.Phase == Empty {
			return noError // a consumer with manually assigned partitions; no member is affected
		}
		if c.transactional() && c.Member == "" && c.Instance == "" {
			return noError // producers that predate KIP-447 do not identify their consumer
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
		// The member does not know its new partitions yet. During PreparingRebalance, by contrast,
		// it still owns its old partitions and should commit before rejoining.
		return RebalanceInProgress
	}
	return noError
}

// checkOffsets returns the valid offsets, and an error code for each offset in the command.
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

// FetchOffsets returns a group's committed offsets for the given partitions, or all of its offsets
// if All is set.
type FetchOffsets struct {
	query
	Group      string
	All        bool
	Partitions []Partition
	// Stable makes the command return UnstableOffsetCommit for any offset that an ongoing
	// transaction may change. Otherwise, a partition's new owner could reprocess records whose
	// results the old owner is about to commit (KIP-447).
	Stable bool
}

// Committed is the result of [FetchOffsets] for one partition. The offset is -1 if none has been
// committed.
type Committed struct {
	Code Code
	Offset
}

func (c FetchOffsets) apply(m *Machine) []Committed {
	g := m.Groups.get(c.Group)
	if g == nil {
		g = new(group) // treat an unknown group as having no offsets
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
