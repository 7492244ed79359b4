package broker

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"time"

	"quorumlab/internal/blob"
	"quorumlab/mq"
	"quorumlab/rsm"
)

// queueMachine is what the protocols use of the queue's state machine.
type queueMachine interface {
	rsm.StateMachine
	rsm.Stamper
	Now() time.Duration
	SnapshotBlobs() blob.List
	RestoreBlobs(blob.List) error
}

// hashedMachine adds the history to the replicated state. All replicas must begin it at the same command,
// so it stays empty until they apply firstCommand. Until then, snapshots are those of older releases.
type hashedMachine struct {
	queueMachine
	history history
}

// firstCommand begins the history of a cluster, and leaves the queue as it is. No client can send it,
// because members wrap their commands in a batch.
func firstCommand(clusterID string) []byte {
	return mq.Encode(mq.FindValues{Filter: historyFilter, After: clusterID})
}

const historyFilter = "cluster-history"

func isFirstCommand(command []byte) bool {
	const maxLength = 128 // so that long batches aren't decoded twice
	if len(command) > maxLength {
		return false
	}
	decoded, _ := mq.Decode(command)
	find, ok := decoded.(mq.FindValues)
	return ok && find.Filter == historyFilter
}

// termOf returns the term with which the timestamp of a command begins, or zero if it is malformed.
func termOf(command []byte) uint64 {
	if len(command) < 8 {
		return 0
	}
	return binary.LittleEndian.Uint64(command)
}

func (m *hashedMachine) Apply(command []byte) []byte {
	response := m.queueMachine.Apply(command)
	if !m.history.isEmpty() || isFirstCommand(command) {
		m.history.add(termOf(command), command, m.Now())
	}
	return response
}

// historyMarker begins a snapshot with a history. The length of the history follows, then the history, and
// the queue's snapshot. That one begins with its version, which is never zero.
const historyMarker = 0

func (m *hashedMachine) SnapshotBlobs() blob.List {
	queue := m.queueMachine.SnapshotBlobs()
	if m.history.isEmpty() {
		return queue
	}
	text, _ := json.Marshal(m.history) // it fails only for other types
	head := binary.AppendUvarint([]byte{historyMarker}, uint64(len(text)))
	return append(blob.List{blob.New(append(head, text...))}, queue...)
}

func (m *hashedMachine) RestoreBlobs(snapshot blob.List) error {
	var restored history
	if snapshot.Len() > 0 && snapshot.Slice(0, 1)[0] == historyMarker {
		queue, ok := snapshot.Cut(func(prefix []byte) (left int, ok bool) {
			d := rsm.NewDecoder(prefix[1:])
			err := json.Unmarshal(d.Bytes(), &restored)
			return len(d.Rest()), err == nil
		})
		if !ok {
			return errors.New("the history in the snapshot is malformed")
		}
		snapshot = queue
	}
	if err := m.queueMachine.RestoreBlobs(snapshot); err != nil {
		return err
	}
	m.history = restored
	return nil
}

func (m *hashedMachine) Snapshot() []byte { return m.SnapshotBlobs().Whole() }

func (m *hashedMachine) Restore(snapshot []byte) error { return m.RestoreBlobs(blob.Of(snapshot)) }
