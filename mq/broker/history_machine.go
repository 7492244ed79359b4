package broker

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"time"

	"quorumlab/internal/consensus/blob"
	"quorumlab/mq"
	"quorumlab/rsm"
)

// queueMachine is the subset of the queue's state machine that the consensus protocols use.
type queueMachine interface {
	rsm.StateMachine
	rsm.Stamper
	Now() time.Duration
	SnapshotBlobs() blob.List
	RestoreBlobs(blob.List) error
}

// hashedMachine adds the command history to the replicated state. All replicas must start the
// history at the same command, so it stays empty until they apply firstCommand. Until then,
// snapshots use the format of older releases.
type hashedMachine struct {
	queueMachine
	history history
}

// firstCommand returns the command that starts a cluster's history. The command does not modify the
// queue. Clients cannot forge it, because members wrap all client commands in a batch.
func firstCommand(clusterID string) []byte {
	return mq.Encode(mq.FindValues{Filter: historyFilter, After: clusterID})
}

const historyFilter = "cluster-history"

func isFirstCommand(command []byte) bool {
	const maxLength = 128 // avoids decoding large batches twice
	if len(command) > maxLength {
		return false
	}
	decoded, _ := mq.Decode(command)
	find, ok := decoded.(mq.FindValues)
	return ok && find.Filter == historyFilter
}

// termOf returns the term from the timestamp at the start of a command, or zero if the command is
// malformed.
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

// historyMarker is the first byte of a snapshot that includes a history. It is followed by the
// history's length, the history, and the queue's snapshot. The marker is unambiguous because a
// queue snapshot starts with a non-zero version.
const historyMarker = 0

func (m *hashedMachine) SnapshotBlobs() blob.List {
	queue := m.queueMachine.SnapshotBlobs()
	if m.history.isEmpty() {
		return queue
	}
	text, _ := json.Marshal(m.history) // marshalling this type cannot fail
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
			return errors.New("malformed command history in snapshot")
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
