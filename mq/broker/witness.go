package broker

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"quorumlab/internal/wal"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
)

// A server whose folder is gone, or is an old backup, can't see that by itself. So servers tell each
// other how many records of their logs are durable, and remember it. After a start, a server ignores
// the protocol's messages of another one until that one has said what it remembers. If that is more than
// the log has, the server has lost data. In a new cluster, no server remembers anything.
//
// The server may also have forgotten its votes. It stops its protocol and asks all other members, as in
// the recovery of Viewstamped Replication (Liskov and Cowling, "Viewstamped Replication Revisited",
// 2012, §4.3). Each vote was for a candidate that is among them, and each value that counts is with
// one of them. So the highest term, ballot and slot of their answers cover all it has forgotten. The
// protocol starts again with these, and repairs its log as after other damage.

// testimony is what a server adds to its identity. Servers of release 0.2 add none.
type testimony struct {
	Loss    wal.Loss // the most that the asking server can have forgotten, as far as this one knows
	Members []node.ID
	Lost    bool     // this server has forgotten its own votes, so only Loss.Records is valid
	Clock   *reading // a candidate has it before it gets a vote
}

// witnesses is the part of a member that learns from the others whether it has lost data.
type witnesses struct {
	records   uint64               // of the log when the server started
	responses map[node.ID]identity // the newest of each server
	awaited   []node.ID            // those that the recovery last waited for
}

// seenName is the name of the number of records that a server has reported.
func seenName(id node.ID) string { return fmt.Sprint("seen-", id) }

// reportFor returns the number of durable records to tell a server. That one must first have said what
// it remembers from before the start.
//
// A damaged server reports nothing until the cluster works. The operator may still put the right folder
// back, which would otherwise look too short.
func (m *member) reportFor(id node.ID) uint64 {
	if _, responded := m.responses[id]; !responded || m.awaitsLeader() {
		return 0
	}
	return m.durable()
}

// awaitsLeader reports whether this server is damaged, and no leader has answered it yet. A leader's
// number doesn't show that, because in Paxos it may be only a guess.
func (m *member) awaitsLeader() bool { return m.damaged && !m.machine.current }

func (m *member) durable() uint64 { return m.disk.Number(wal.EndName(m.config.Protocol)) }

// noteRecords remembers the length of a peer's log. A server that has yet to adopt the peer's ID doesn't,
// because it may end up in another cluster.
func (m *member) noteRecords(from node.ID, records uint64) {
	if p := m.peers[from]; p == nil || p.ID == "" || m.credentials.ID != "" {
		m.disk.Raise(seenName(from), records)
	}
}

// testify answers identify.
func (m *member) testify(to node.ID) {
	t := &testimony{Loss: wal.Loss{Records: m.disk.Number(seenName(to))}, Members: m.members(), Clock: m.machine.read()}
	switch p := m.protocol.(type) {
	case *raft.Server:
		t.Loss.Round = uint64(p.Term())
	case *paxos.Server:
		s := p.State() // a proposer's own ballot is not among its promises until phase 1 ends
		t.Loss.Round, t.Loss.Slot = uint64(max(s.Promised, s.Ballot)), uint64(max(s.Last, s.Chosen, s.RepairThrough))
	default:
		t.Lost = true
	}
	m.env.Send(to, identity{m.config.Cluster, m.config.Protocol, slices.Max(append(m.members(), 0)), t})
}

// queryWitnesses asks the servers whose answer is needed.
func (m *member) queryWitnesses() {
	for _, id := range slices.Sorted(maps.Keys(m.knownServers)) {
		if _, responded := m.responses[id]; id != m.env.ID() && (!responded || m.lost()) {
			m.env.Send(id, identify{})
		}
	}
}

// trusts reports whether the protocol may get the messages of a server. Otherwise it asks that server.
func (m *member) trusts(id node.ID) bool {
	if _, responded := m.responses[id]; responded || id == m.env.ID() {
		return true
	}
	m.env.Send(id, identify{})
	return false
}

func (m *member) receiveIdentity(from node.ID, response identity) {
	_, again := m.responses[from]
	m.responses[from] = response
	if response.Testimony != nil {
		m.machine.receive(from, response.Testimony.Clock)
	}
	if t := response.Testimony; !again && t != nil && t.Loss.Records > m.records {
		m.log.Error("another server remembers a longer log of this one", "server", from, "records", m.records, "expected", t.Loss.Records)
		m.beginRecovery()
	}
	switch {
	case !m.lost():
		m.adopt(from)
		m.env.Send(from, watching{Records: m.reportFor(from)})
	case m.sentNoGreeting(from) && (response.Protocol != m.config.Protocol || !wal.SameCluster(response.Cluster, m.config.Cluster)):
		m.env.Exit(fmt.Errorf("this server has lost its data, and server %d belongs to the %s cluster %q; %s", from, response.Protocol, response.Cluster, replaceAdvice))
	default:
		m.continueRecovery()
	}
}

const replaceAdvice = "replace this server with one that has a new number and an empty folder"

// beginRecovery stops the protocol.
func (m *member) beginRecovery() {
	if len(m.knownServers) < 2 {
		m.env.Exit(errors.New("this server has lost its data, and there is no other one to bring it back; restore a backup"))
		return
	}
	m.protocol = suspended{}
	for t := range retryTimer {
		m.env.StopTimer(t)
	}
	if err := m.env.Disk().Replace(wal.LostFile, nil); err != nil { // after a restart, the witness may be down
		m.env.Exit(err)
	}
	m.env.Disk().Sync()
}

// continueRecovery starts the protocol again if all other members have answered.
func (m *member) continueRecovery() {
	if m.allAreNew() { // the witness had the folder of an earlier cluster, which has been removed since
		m.startProtocol()
		_ = m.env.Disk().Remove(wal.LostFile) // it fails only if the protocol has exited
		m.env.Disk().Sync()
		return
	}
	var loss wal.Loss
	var members []node.ID
	for _, response := range m.responses {
		if t := response.Testimony; t != nil {
			loss = wal.Loss{Round: max(loss.Round, t.Loss.Round), Slot: max(loss.Slot, t.Loss.Slot), Records: max(loss.Records, t.Loss.Records)}
			members = append(members, t.Members...)
		}
	}
	if len(members) == 0 { // no server that has answered can help
		members = slices.Collect(maps.Keys(m.knownServers))
	}
	slices.Sort(members)
	awaited := slices.DeleteFunc(slices.Compact(members), func(id node.ID) bool {
		t := m.responses[id].Testimony
		return id == m.env.ID() || t != nil && !t.Lost
	})
	if len(awaited) > 0 {
		if !slices.Equal(awaited, m.awaited) {
			m.log.Warn("the repair waits for servers that have their data and this release", "servers", awaited)
		}
		m.awaited = awaited
		return
	}
	m.records, m.awaited = max(m.records, loss.Records), nil
	m.greet()
	if err := m.endRecovery(loss); err != nil {
		m.env.Exit(err)
	}
}

// allAreNew reports whether no server has ever had data or an ID.
func (m *member) allAreNew() bool {
	isNew := func(g greeting) bool { return g.Empty && g.ID == "" && !g.Legacy }
	for id := range m.knownServers {
		if p := m.peers[id]; id != m.env.ID() && (p == nil || !isNew(p.greeting)) {
			return false
		}
	}
	return isNew(m.greeting)
}

// endRecovery starts the protocol with a loss. The changes of the disk become durable in their order,
// so LostFile stays until the protocol has saved its new vote.
func (m *member) endRecovery(loss wal.Loss) error {
	disk, log := m.disk, m.config.Protocol
	damaged, _ := wal.CheckCopies(disk, voteFiles[log])
	for _, file := range damaged {
		if err := disk.Remove(file); err != nil {
			return err
		}
	}
	if err := wal.MarkLoss(disk, log, loss); err != nil {
		return err
	}
	m.startProtocol()
	_ = disk.Remove(wal.LostFile) // it fails only if the protocol has exited
	disk.Sync()
	return nil
}

// lost reports whether the server waits for the answers of the others.
func (m *member) lost() bool { return m.protocol == suspended{} }

// suspended takes the place of the protocol meanwhile.
type suspended struct{}

func (suspended) Start()                        {}
func (suspended) Receive(node.ID, node.Message) {}
func (suspended) Timeout(node.Timer)            {}
func (suspended) Synced(node.Sync, error)       {}
func (suspended) Disconnected(node.ID)          {}
func (suspended) TakeSnapshot()                 {}
func (suspended) Leads() (uint64, bool)         { return 0, false }
func (suspended) Leader() node.ID               { return 0 }
func (suspended) SnapshotState() (int, int)     { return 0, 0 }
func (suspended) Damaged() bool                 { return true }
