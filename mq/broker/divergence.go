package broker

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"quorumlab/internal/server/upgrade"
	"quorumlab/internal/text/shell"
	"quorumlab/internal/wal"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// A server's greeting has its history (history.go). Servers whose histories contradict each other are
// strangers (peers.go), so they exchange no votes, entries, snapshots or testimonies. A server that a
// majority contradicts exits. It doesn't repair itself, because it may have the only copy of the right data.
//
// Histories have only committed commands. So those of a healthy cluster never contradict each other,
// however old they are.

// historyFiles are two copies of savedHistory. A server needs them for its first greeting, because it
// applies its log only when it learns what is committed.
var historyFiles = []string{"history-1", "history-2"}

type savedHistory struct {
	history
	Committed raft.Index `json:"committed,omitempty"`
}

func (s *savedHistory) isValid() bool { return !s.isEmpty() }

// histories is the part of a member that knows which commands its data comes from.
type histories struct {
	applied hashedMachine
	saved   savedHistory
	checked checkpoint // the last leader in applied when that was compared with saved
}

// history returns the longest history that this server has had.
func (m *member) history() *history {
	if m.applied.history.End.Commands > m.saved.End.Commands {
		return &m.applied.history
	}
	return &m.saved.history
}

// historySession is the session of firstCommand. As with founder, only the first proposal is applied.
const historySession rsm.ClientID = 4

// proposeHistory lets a leader begin the history, once all members understand it.
func (m *member) proposeHistory() {
	c := m.credentials
	if m.history().isEmpty() && m.leader == m.env.ID() && c.ID != "" && c.Level >= upgrade.Release05 {
		m.env.Send(m.leader, rsm.Request{Client: historySession, Sequence: 1, Command: firstCommand(c.ID)})
	}
}

// loadHistory reads the longer copy. The next saveHistory repairs a damaged one.
func (m *member) loadHistory(files []string) {
	for _, file := range historyFiles {
		var found savedHistory
		if m.readCopy(files, file, &found) && found.End.Commands > m.saved.End.Commands {
			m.saved = found
		}
	}
}

// observeHistory saves the history at once if it has a new leader. Otherwise that can wait for a timer.
func (m *member) observeHistory() {
	leader := m.applied.history.lastLeader()
	if leader == m.checked {
		return
	}
	m.checked = leader
	if m.upgrading && m.saved.isEmpty() {
		m.TakeSnapshot() // it replaces the files that have no label
	}
	m.saveHistory()
}

// saveHistory stores the history if it has grown, and tells the peers.
func (m *member) saveHistory() {
	applied := m.applied.history
	if applied.contradicts(m.saved.history) {
		m.env.Exit(fmt.Errorf("the log of server %d differs from the commands that it has applied before; %s. "+
			"If all servers say this, remove their files %s instead", m.env.ID(), moveAsideAdvice(m.config.Dir), historyFiles))
		return
	}
	if applied.End.Commands <= m.saved.End.Commands {
		return
	}
	m.saved.history = applied
	if p, ok := m.protocol.(*raft.Server); ok {
		m.saved.Committed = p.CommitIndex()
	}
	content, _ := json.Marshal(m.saved) // it fails only for other types
	for _, file := range historyFiles {
		_ = m.disk.Replace(file, wal.WithChecksum(content)) // a shorter history is still true, and the log reports a failing disk
	}
	m.disk.Sync()
	m.greet()
}

// missesCommitted reports whether a message is from a candidate of Raft whose log is shorter than the
// committed one. Raft itself refuses it, unless its last entries are from before a restore and have a
// higher term. No history shows those entries if they were never applied.
func (m *member) missesCommitted(message node.Message) bool {
	var last raft.Index
	switch request := message.(type) {
	case raft.PreVote:
		last = request.LastLogIndex
	case raft.RequestVote:
		last = request.LastLogIndex
	default:
		return false
	}
	p, ok := m.protocol.(*raft.Server)
	return ok && last < min(max(m.saved.Committed, p.CommitIndex()), p.LastIndex())
}

// otherHistory is the mismatch of a peer that has diverged.
const otherHistory = "it has another history; one of the two folders is from before a restore"

// divergedMembers returns the running members whose histories contradict that of this server.
func (m *member) divergedMembers() []node.ID {
	return slices.DeleteFunc(m.expectedMembers(), func(id node.ID) bool {
		p := m.incompatible[id]
		return p == nil || !p.diverged || m.env.Now()-p.lastSeen > peerTimeout
	})
}

// isDisputed reports whether a member has another history, and no majority has worked with that of this server.
func (m *member) isDisputed() bool { return !m.machine.current && len(m.divergedMembers()) > 0 }

var errDisputed = errors.New("the servers have different histories, and no majority has confirmed that of this one; see its log")

// expectedMembers returns the members in order. A server that has lost its data has only its flags.
func (m *member) expectedMembers() []node.ID {
	if m.lost() {
		return slices.Sorted(maps.Keys(m.config.Peers))
	}
	return slices.Compact(slices.Sorted(slices.Values(m.members())))
}

// checkDivergence exits if a majority shares another history. A damaged server doesn't count: it may have
// got its history from a single peer, and it couldn't help to repair this server.
func (m *member) checkDivergence(other history) {
	sharing := slices.DeleteFunc(m.divergedMembers(), func(id node.ID) bool {
		p := m.incompatible[id]
		return p.Damaged || other.contradicts(p.History)
	})
	if len(sharing) > len(m.expectedMembers())/2 {
		m.env.Exit(fmt.Errorf("server %d has another history than the servers %v, because its folder or theirs are from before a restore; "+
			"%s. If its data is the right one, %s", m.env.ID(), sharing, moveAsideAdvice(m.config.Dir), copyAdvice))
	}
}

// moveAsideAdvice chooses a name that is free, because mv would move the folder into an existing one.
func moveAsideAdvice(dir string) string {
	aside := dir + ".old"
	for n := 2; exists(aside); n++ {
		aside = fmt.Sprint(dir, ".old", n)
	}
	return fmt.Sprintf("move its folder away, as with \"%s\", and start again; it then gets the data of the others", shell.Line("mv", dir, aside))
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
