package paxos

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"quorumlab/internal/blob"
	"quorumlab/internal/wal"
	"quorumlab/node"
	"quorumlab/rsm"
)

// A snapshot replaces the commands before it. Servers don't have to keep these commands
// or apply them again after a restart, and a server that is far behind receives the
// snapshot instead. It holds the state machine, the client sessions, and the members
// for the following slots.

// snapshots is the part of a server that takes snapshots and sends them.
type snapshots struct {
	snapshot blob.List  // the newest snapshot, encoded; nil if there is none
	length   int        // of snapshot
	parts    *wal.Parts // the file that holds it
	received bool       // it came from another server

	partsWritten uint64 // commit the snapshot once this much is durable; zero if it is committed
	snapshotAt   Slot   // the last slot in it
	unsaved      int    // length of the commands applied since the last snapshot was taken
	handed       []handed
	incoming     incoming
}

// handed is a snapshot that is being sent. The server keeps it while another server
// requests chunks of it, even if there is a newer one. Otherwise, a server that is
// behind would have to start again with each new snapshot, and might never receive a
// complete one from a busy cluster.
type handed struct {
	at       Slot
	snapshot blob.List
	sentAt   time.Duration // when the last chunk was sent, on the server's clock
}

// handedTimeouts is how long the server keeps it without a request, in leader timeouts.
// A server that still needs it sends several requests in one timeout.
const handedTimeouts = 10

// incoming is a snapshot that is being received.
type incoming struct {
	at Slot
	wal.Spool
	again   bool    // the next chunk was requested again
	written uint64  // it is complete, and durable once this much is; zero before that
	from    node.ID // the server that has completed it
}

// considerSnapshot takes a snapshot if one is due after an applied request.
func (s *Server) considerSnapshot(applied rsm.Request) {
	s.unsaved += len(applied.Command)
	every, bytes := Slot(s.config.SnapshotSlots), s.config.SnapshotBytes
	// Each snapshot writes all later slots again. A server that applies a long backlog at once would
	// need quadratic time, so it takes only the last snapshot that is due in it.
	lastDue := every > 0 && s.applied%every == 0 && s.chosen < s.applied+every
	if lastDue || bytes > 0 && s.unsaved >= s.enough() {
		s.takeSnapshot()
	}
}

// takeSnapshot takes a snapshot of the applied state. Some of the commands before it
// stay in memory, for servers that are only a little behind. While the parts of the
// previous snapshot are being written, no new one is taken.
func (s *Server) takeSnapshot() {
	if s.partsWritten > 0 {
		return
	}
	snapshot := s.encodeSnapshot()
	s.unsaved = 0
	if !s.parts.HasRoom(snapshot) {
		return // the log keeps the commands
	}
	s.snapshot, s.snapshotAt = snapshot, s.applied
	s.length, s.received = s.snapshot.Len(), false
	s.forgetHanded()
	if s.saveSnapshot() {
		s.slots.discard(s.snapshotAt - s.kept())
	}
}

// TakeSnapshot starts a snapshot although none is due, to free memory or the disk. Call it within
// a call of the handler that this server is part of.
func (s *Server) TakeSnapshot() {
	defer wal.ExitIfUnreadable(s.env)
	if s.applied > s.snapshotAt {
		s.takeSnapshot()
		s.log.Flush()
	}
}

// SnapshotState returns the length of the server's snapshot, and how much of another one it has
// received so far.
func (s *Server) SnapshotState() (length, received int) {
	if s.incoming.at <= s.chosen {
		return s.length, 0
	}
	return s.length, s.incoming.Len()
}

// snapshotsInUse returns the snapshots whose files may still be read.
func (s *Server) snapshotsInUse() []blob.List {
	if s.incoming.at <= s.chosen {
		s.incoming = incoming{}
	}
	lists := []blob.List{s.snapshot, s.incoming.List()}
	for _, h := range s.handed {
		lists = append(lists, h.snapshot)
	}
	return lists
}

// keptPart is the part of the snapshot's length that commands in the slots may have.
const keptPart = 8

// longest returns the length that these commands may have, before and after a snapshot, if
// SnapshotBytes limits it. It grows with the state: a large one should be sent to few servers.
func (s *Server) longest() int {
	return max(s.config.SnapshotBytes, min(s.length/keptPart, cmp.Or(s.config.MaxLogBytes, math.MaxInt)))
}

// enough returns the length of the applied commands after which this server takes a snapshot. It
// differs between servers: if all wrote theirs at the same time, clients would have to wait.
func (s *Server) enough() int {
	bytes := min(s.longest(), max(s.config.SnapshotBytes, cmp.Or(s.config.MaxLogBytes, math.MaxInt)/4))
	return bytes * (3 + int(s.env.ID()-1)%3) / 3
}

// kept returns how many slots up to the snapshot stay in memory.
func (s *Server) kept() Slot {
	keep := min(s.snapshotAt, Slot(s.config.SnapshotKeep))
	if s.config.SnapshotBytes == 0 {
		return keep
	}
	room := s.longest()
	for n := range min(keep, s.snapshotAt-s.slots.base) {
		if room -= len(s.slots.at(s.snapshotAt - n).Request.Command); room < 0 {
			return n
		}
	}
	return keep
}

// saveSnapshot writes the snapshot. If it has several parts, it is committed once they
// are durable. Those of a received one already are.
func (s *Server) saveSnapshot() bool {
	if !s.written(s.parts.Write(s.snapshot)) {
		return false
	}
	if !s.snapshot.Single() && !s.received {
		s.partsWritten = s.log.Written()
		return true
	}
	return s.commitSnapshot()
}

// partsDurable commits or installs a snapshot once its parts are durable.
func (s *Server) partsDurable() {
	if s.partsWritten > 0 && s.log.Covers(s.partsWritten) {
		s.commitSnapshot()
	}
	if s.incoming.written > 0 && s.log.Covers(s.incoming.written) {
		if s.incoming.at > s.chosen && s.role != leading {
			s.finishIncoming()
		}
		s.incoming = incoming{}
	}
	s.written(s.parts.Tidy(s.snapshotsInUse))
}

// commitSnapshot makes the new snapshot the valid one. It starts a new segment of the
// log with everything that is not in the snapshot, and drops the older segments.
// Package wal removes them when both are durable. If the snapshot still has parts to write, it
// writes some of them instead.
func (s *Server) commitSnapshot() bool {
	done, err := s.parts.Commit()
	if !s.written(err) {
		return false
	}
	if !done {
		s.partsWritten = s.log.Written()
		return true
	}
	s.partsWritten = 0
	// The log must say where a received snapshot begins. For the server's own, it has all values.
	if !s.received && s.config.SnapshotBytes > 0 && !s.log.WorthCompacting(s.slots.bytes(s.snapshotAt+1, s.slots.last())) {
		return true
	}
	s.log.Cut()
	first := s.log.Appended() + 1
	if !s.write(appendBegins(s.record[:0], s.snapshotAt)) {
		return false
	}
	if s.damaged && !s.write(appendDamaged(s.record[:0], s.through)) {
		return false
	}
	for _, p := range s.slots.after(s.snapshotAt) {
		record := appendAccepted(s.record[:0], p.Ballot, s.acceptedIn(p.Slot), s.chosen, p.Slot, []rsm.Request{p.Request})
		if p.Ballot == 0 {
			if p.Slot > s.chosen {
				continue // a learned value after a slot that was lost since; it can be learned again
			}
			record = appendLearned(s.record[:0], p.Slot, []rsm.Request{p.Request})
		}
		if !s.write(record) {
			return false
		}
	}
	s.log.Drop(first)
	return true
}

func (s *Server) encodeSnapshot() blob.List {
	b := binary.AppendUvarint(nil, uint64(len(s.config.Cluster)))
	b = append(b, s.config.Cluster...)
	b = binary.AppendUvarint(b, uint64(s.applied))
	b = binary.AppendUvarint(b, s.digest)
	b = binary.AppendUvarint(b, uint64(len(s.memberships)))
	for _, m := range s.memberships {
		b = binary.AppendUvarint(b, uint64(m.From))
		b = binary.AppendUvarint(b, m.ID)
		b = binary.AppendUvarint(b, uint64(len(m.Servers)))
		for _, id := range m.Servers {
			b = binary.AppendUvarint(b, uint64(id))
		}
	}
	state := s.executor.SnapshotBlobs(s.parts.OnDisk())
	if len(state) == 1 {
		return blob.Of(state[0].AppendTo(b))
	}
	return append(blob.Of(b), state...)
}

// readServers decodes the servers of a membership.
func readServers(d *rsm.Decoder) (servers []node.ID) {
	for n := d.Number(); n > 0 && !d.Failed(); n-- {
		servers = append(servers, d.ID())
	}
	return servers
}

var errSnapshot = fmt.Errorf("paxos: %w: malformed snapshot", ErrCorrupt)

// snapshotHead is what a snapshot holds before the state.
type snapshotHead struct {
	cluster     string
	at          Slot
	digest      uint64
	memberships []membership
}

func (s *Server) decodeHead(d *rsm.Decoder) snapshotHead {
	h := snapshotHead{cluster: string(d.Bytes()), at: readSlot(d), digest: d.Number()}
	for n := d.Number(); n > 0 && !d.Failed(); n-- {
		m := Membership{From: Slot(d.Number()), ID: d.Number(), Servers: readServers(d)}
		if s.config.validateServers(m.Servers) != nil {
			d.Fail()
		}
		h.memberships = append(h.memberships, membership{Membership: m})
	}
	return h
}

// restore replaces the server's state by that of a snapshot.
func (s *Server) restore(encoded blob.List) error {
	var h snapshotHead
	state, ok := encoded.Cut(func(prefix []byte) (left int, ok bool) {
		d := rsm.NewDecoder(prefix)
		h = s.decodeHead(d)
		return len(d.Rest()), !d.Failed()
	})
	if !ok || len(h.memberships) == 0 {
		return errSnapshot
	}
	if !wal.SameCluster(h.cluster, s.config.Cluster) {
		return &ClusterError{What: "the snapshot", Server: s.config.Cluster, Other: h.cluster}
	}
	if err := s.executor.RestoreBlobs(state); err != nil {
		return err
	}
	s.chosen = h.at
	s.applied = h.at
	s.digest = h.digest
	s.memberships = h.memberships
	s.snapshot = encoded
	s.length = encoded.Len()
	s.snapshotAt = h.at
	s.slots.discard(h.at)
	return nil
}

// forgetHanded drops snapshots that no server requests any more.
func (s *Server) forgetHanded() {
	s.handed = slices.DeleteFunc(s.handed, func(h handed) bool {
		since := s.env.Now() - h.sentAt
		return since < 0 || since > handedTimeouts*s.config.LeaderTimeoutMax
	})
}

// snapshotOf returns the snapshot of all slots up to the given one, to send it. It
// returns nil if the server doesn't have it.
func (s *Server) snapshotOf(at Slot) *handed {
	i := slices.IndexFunc(s.handed, func(h handed) bool { return h.at == at })
	if i < 0 {
		if at != s.snapshotAt {
			return nil
		}
		i = len(s.handed)
		s.handed = append(s.handed, handed{at: at, snapshot: s.snapshot})
	}
	return &s.handed[i]
}

// sendChunk sends the part of a snapshot from an offset on.
func (s *Server) sendChunk(to node.ID, h *handed, offset int) {
	h.sentAt = s.env.Now()
	end := min(offset+s.config.SnapshotChunkBytes, h.snapshot.Len())
	if offset < end {
		s.env.Send(to, SnapshotChunk{At: h.at, Offset: offset, Data: h.snapshot.Slice(offset, end), Total: h.snapshot.Len()})
	}
}

// receiveSnapshotRequest sends the next chunk. If this server doesn't have that
// snapshot, it sends something else that helps.
func (s *Server) receiveSnapshotRequest(from node.ID, m SnapshotRequest) {
	h := s.snapshotOf(m.At)
	if h == nil {
		s.receiveCatchUpRequest(from, CatchUpRequest{First: m.First})
		return
	}
	s.sendChunk(from, h, m.Offset)
}

// receiveSnapshotChunk assembles a snapshot. The receiver requests one chunk after the
// other, so that it doesn't overload a slow link. While it waits for a chunk, it
// ignores other snapshots. Otherwise, two servers that repeat their offers could keep
// either snapshot from being completed.
func (s *Server) receiveSnapshotChunk(from node.ID, m SnapshotChunk) {
	if m.At <= s.chosen || s.role == leading && s.config.Reconfiguration == ByWindow {
		return
	}
	if s.role == leading {
		s.becomeFollower(0) // its configuration may have ended: see stopped
	}
	underWay := s.catchingUp && s.asked != from && s.incoming.at > s.chosen
	if m.At != s.incoming.at && m.Offset == 0 && !underWay {
		s.incoming = incoming{at: m.At}
	}
	if m.At != s.incoming.at || m.Offset != s.incoming.Len() {
		return // a duplicate
	}
	s.incoming.again, s.incoming.from = false, from
	last := m.Offset+len(m.Data) >= m.Total
	if !s.written(s.parts.Collect(&s.incoming.Spool, m.Data, last)) {
		return
	}
	if !last {
		s.catchingUp = false
		s.askCatchUp(from)
		return
	}
	if s.incoming.List().Single() {
		s.finishIncoming()
		return
	}
	// The log must say at once that the snapshot is used, and then one sync must make both durable.
	s.incoming.written = s.log.Written()
}

// finishIncoming installs a complete snapshot.
func (s *Server) finishIncoming() {
	in := s.incoming
	s.incoming = incoming{}
	s.install(in.List())
	s.caughtUp(in.from, in.at)
}

// install replaces the state by that of a received snapshot.
func (s *Server) install(encoded blob.List) {
	since := s.since()
	if err := s.restore(encoded); err != nil {
		s.env.Exit(err) // the network doesn't change messages, so the cluster is misconfigured
		return
	}
	s.received = true
	if s.since() != since {
		s.voidStopped()
	}
	if !s.saveSnapshot() {
		return
	}
	s.env.Note(SnapshotInstalled)
	s.membershipsChanged()
}
