package mq_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/consensus/blob"
	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
)

// withFanOut returns a service with a fanout exchange x that is bound to queues "0", "1" and so on.
func withFanOut(t *testing.T, queues int) *service {
	s := newService()
	s.must(t, mq.DeclareExchange{Exchange: "x", Type: mq.Fanout})
	for i := range queues {
		s.must(t, mq.DeclareQueue{Queue: fmt.Sprint(i)}, mq.Bind{Exchange: "x", Queue: fmt.Sprint(i)})
	}
	return s
}

func TestBroadcastAllocatesLittlePerQueue(t *testing.T) {
	const queues = 500
	for _, waiting := range []int{0, 250} {
		s := withFanOut(t, queues)
		for range waiting {
			s.must(t, mq.Publish{Exchange: "x", Messages: [][]byte{nil}})
		}
		s.SnapshotBlobs()
		s.SnapshotBlobs() // the second snapshot freezes the segments
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		published := get(t, s, mq.Publish{Exchange: "x", Messages: [][]byte{make([]byte, 30_000)}})
		runtime.ReadMemStats(&after)
		require.EqualValues(t, queues, published.Copies)
		require.Less(t, (after.TotalAlloc-before.TotalAlloc)/queues, uint64(4<<10), "backlog of %d messages", waiting)
	}
}

func TestFanOutCopiesCountTowardsBatchLimit(t *testing.T) {
	for _, skipFull := range []bool{false, true} {
		checkBatchLimit(t, mq.Publish{Exchange: "x", Messages: make([][]byte, 2), SkipFull: skipFull})
	}
}

// checkBatchLimit checks the limit of a batch that contains a publish of twenty copies.
func checkBatchLimit(t *testing.T, twenty mq.Publish) {
	s := withFanOut(t, 10)
	var fenced mq.Fenced
	fenced.Batch.Add(twenty)
	var b mq.Batch
	for _, c := range []mq.Command{twenty, mq.Publish{Exchange: "unknown"}, fenced, mq.Purge{Queue: "0"}} {
		b.Add(c)
	}
	before := s.Snapshot()
	for copies, commands := range map[int]int{1: 1, 20: 1, 21: 3, 40: 3, 41: 4} {
		require.Len(t, s.Limit(b, copies).Commands(), commands, "%d copies", copies)
	}
	require.Equal(t, before, s.Snapshot())
}

// pieceFile is an in-memory file that holds one snapshot piece. Reading it after removal panics.
type pieceFile struct{ content []byte }

func (f *pieceFile) AppendRange(b []byte, offset, length int) []byte {
	return append(b, f.content[offset:offset+length]...)
}

// writePieces moves a snapshot's pieces to files, and removes the previous snapshot's files that
// are no longer in use.
func writePieces(snapshot blob.List, last map[blob.File]bool) (files map[blob.File]bool) {
	for _, piece := range snapshot {
		if file, _ := piece.Location(); file == nil {
			piece.MoveTo(&pieceFile{piece.Bytes()}, 0)
		}
	}
	files = make(map[blob.File]bool)
	snapshot.EachFile(func(f blob.File) { files[f] = true })
	for f := range last {
		if !files[f] {
			f.(*pieceFile).content = nil
		}
	}
	return files
}

// A machine that takes frequent snapshots, which freeze its segments, must behave like one that
// takes none. Some of the snapshots are never written, as happens when the disk is full.
func TestFreezingSegmentsPreservesBehaviour(t *testing.T) {
	for seed := range testflags.Amount[uint64](5, 100) {
		random := rand.New(rand.NewPCG(seed, 0))
		plain, frozen := withFanOut(t, 1), withFanOut(t, 1)
		both := func(c mq.Command) []byte {
			want := plain.do(c)
			require.True(t, bytes.Equal(want, frozen.do(c)), "seed %d: %T", seed, c)
			return want
		}
		both(mq.DeclareQueue{Queue: "1", Options: mq.QueueOptions{MaxPriority: 2, DeadLetters: "0"}})
		both(mq.Bind{Exchange: "x", Queue: "1"})
		var files map[blob.File]bool
		for range 1500 {
			switch n := random.IntN(100); {
			case n < 10:
				files = writePieces(frozen.SnapshotBlobs(), files)
			case n < 20:
				frozen.SnapshotBlobs().EachFile(func(blob.File) {})
			case n < 22:
				plain.wait(10 * time.Second)
				frozen.wait(10 * time.Second)
			default:
				useQueues(random, both)
			}
		}
		require.True(t, bytes.Equal(plain.Snapshot(), frozen.Snapshot()), "seed %d", seed)
	}
}

// useQueues performs a random action: a publish, a purge, or a receive that settles some of
// its messages.
func useQueues(random *rand.Rand, do func(mq.Command) []byte) {
	queue := fmt.Sprint(random.IntN(2))
	switch n := random.IntN(300); {
	case n == 0:
		do(mq.Purge{Queue: queue})
	case n < 250:
		length := []int{0, 10, 10, 256, 257, 1000, 1000, 32 << 10}[random.IntN(8)]
		body := bytes.Repeat([]byte{byte(n)}, length)
		do(mq.Publish{Exchange: "x", Key: queue, Priority: uint8(n % 3), Messages: [][]byte{body}})
	default:
		receive := mq.Receive{Queue: queue, Max: 1 + random.IntN(20)}
		received, _ := receive.Result(do(receive))
		for _, d := range received.Deliveries {
			leases := []mq.Lease{d.Lease}
			endings := []mq.Command{
				mq.Acknowledge{Queue: queue, Leases: leases},
				mq.Reject{Queue: queue, Leases: leases},
				mq.Return{Queue: queue, Leases: leases},
				mq.Statistics{Queue: queue}, // leave the lease to expire
			}
			do(endings[random.IntN(len(endings))])
		}
	}
}
