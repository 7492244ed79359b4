package clients

import (
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var seeds = flag.Int("seeds", 40, "how many sequences of requests to compare with kfake")

// TestLikeKfake sends the same random requests to Quorumlab and to kfake, and compares the
// responses. The walks avoid the following known differences. In each case, Quorumlab follows
// the Kafka class named in the last column:
//
//	case                                 Kafka and Quorumlab     kfake                class
//	Heartbeat to an unknown group        UNKNOWN_MEMBER_ID       GROUP_ID_NOT_FOUND   GroupMetadataManager
//	JoinGroup after the leader left      one member leads        every member leads   ClassicGroup
//	OffsetFetch for an unknown group     offset -1               GROUP_ID_NOT_FOUND   OffsetMetadataManager
//	UNSTABLE_OFFSET_COMMIT               per partition           per group            OffsetMetadataManager
//	a commit after a pending commit      is kept                 is overwritten       OffsetMetadataManager
//	TxnOffsetCommit by a non-member      UNKNOWN_MEMBER_ID       ILLEGAL_GENERATION   ClassicGroup
//	a write with an old epoch            INVALID_PRODUCER_EPOCH  other errors too     AddPartitionsToTxnManager
//	EndTxn without a transaction         INVALID_TXN_STATE       often succeeds       TransactionCoordinator
//	CreatePartitions, same count         INVALID_PARTITIONS      succeeds             ReplicationControlManager
//	a space in a topic name              is rejected             is accepted          Topic
//	DeleteRecords before the log start   succeeds                OFFSET_OUT_OF_RANGE  Partition
//	last stable offset before log start  never happens           can happen           UnifiedLog
//
// In one case, kfake matches Kafka and Quorumlab does not. With KIP-890, Kafka and kfake add a
// partition or group to the transaction even if they then reject the write. The producer has
// to abort, so the only visible difference is an extra marker.
func TestLikeKfake(t *testing.T) {
	ours := newCluster(t)
	theirs, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	defer theirs.Close()
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			name := fmt.Sprint("seed", seed)
			a, b := newWalk(t, ours.addresses[ours.leader()], name, seed), newWalk(t, theirs.ListenAddrs()[0], name, seed)
			var before []string
			for range 80 {
				got, want := a.step(), b.step()
				if got != want {
					t.Fatalf("after\n%s\nQuorumlab: %s\nkfake:     %s", strings.Join(before, "\n"), got, want)
				}
				before = append(before, got)
			}
		})
	}
}

// walk is a random sequence of requests to one broker. Each step returns a description of its
// request and response that omits any values that the broker is free to choose.
type walk struct {
	t       *testing.T
	r       *rand.Rand
	address string
	name    string // the topic name, group name and transactional ID prefix
	conn    *connection

	kip890    bool
	producers [3]producer
	sent      []sentBatch
	ends      [3]int64
	starts    [3]int64
	grown     bool
	steps     int64

	members  []*member
	phase    string
	arrivals int
}

func newWalk(t *testing.T, address, name string, seed int) *walk {
	w := &walk{t: t, r: rand.New(rand.NewPCG(uint64(seed), 0)), address: address, name: name, kip890: seed%2 == 0}
	w.conn = w.dial()
	q := &kmsg.CreateTopicsRequest{Version: 6, TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 2, ReplicationFactor: 1}}}
	require.Zero(t, w.request(q).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
	w.createGroup()
	for i := range w.producers {
		w.producers[i] = producer{id: -1, epoch: -1}
		if i > 0 {
			w.producers[i].transaction = new(fmt.Sprint(name, "-", i))
		}
	}
	return w
}

func (w *walk) step() string {
	w.steps++
	return pick(w.r, w.produce, w.produce, w.produce, w.produce, w.repeat, w.fetch, w.fetch, w.listOffsets, w.administer, w.endTransaction, w.endTransaction,
		w.rebalance, w.rebalance, w.rebalance, w.probeGroup, w.commit, w.commit, w.fetchOffsets)()
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func (w *walk) sometimes(oneIn int) bool { return w.r.IntN(oneIn) == 0 }

// partition returns a random partition. Partition 2 exists only after CreatePartitions.
func (w *walk) partition() int32 { return pick[int32](w.r, 0, 0, 0, 0, 0, 1, 1, 1, 1, 2) }

func codeName(code int16) string {
	if code == 0 {
		return "ok"
	}
	return kerr.TypedErrorForCode(code).Message
}

// connection is a raw Kafka connection, with no version negotiation and no retries.
type connection struct {
	net.Conn
	t       *testing.T
	pending kmsg.Request
}

func (w *walk) dial() *connection {
	c, err := net.Dial("tcp", w.address)
	require.NoError(w.t, err)
	w.t.Cleanup(func() { c.Close() })
	require.NoError(w.t, c.SetDeadline(time.Now().Add(waitTimeout)))
	return &connection{Conn: c, t: w.t}
}

func (c *connection) send(q kmsg.Request) {
	_, err := c.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("walk")).AppendRequest(nil, q, 1))
	require.NoError(c.t, err)
	c.pending = q
}

func (c *connection) receive() kmsg.Response {
	var length int32
	require.NoError(c.t, binary.Read(c, binary.BigEndian, &length), "%T", c.pending)
	frame := make([]byte, length)
	_, err := io.ReadFull(c, frame)
	require.NoError(c.t, err)
	a := c.pending.ResponseKind()
	if frame = frame[4:]; a.IsFlexible() {
		frame = frame[1:]
	}
	require.NoError(c.t, a.ReadFrom(frame))
	c.pending = nil
	return a
}

func (w *walk) request(q kmsg.Request) kmsg.Response {
	w.conn.send(q)
	return w.conn.receive()
}

func (w *walk) administer() string {
	switch p := w.partition(); w.r.IntN(4) {
	case 0:
		count := pick[int32](w.r, 1, 3)
		if w.grown {
			count = 2
		}
		w.grown = w.grown || count == 3
		a := w.request(&kmsg.CreatePartitionsRequest{Version: 3, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: w.name, Count: count}}})
		return fmt.Sprint("CreatePartitions ", count, ": ", codeName(a.(*kmsg.CreatePartitionsResponse).Topics[0].ErrorCode))
	case 1:
		topic := kmsg.CreateTopicsRequestTopic{Topic: w.name + pick(w.r, "", "-b"), NumPartitions: pick[int32](w.r, 0, 1, 1, -1), ReplicationFactor: 1}
		a := w.request(&kmsg.CreateTopicsRequest{Version: 6, Topics: []kmsg.CreateTopicsRequestTopic{topic}, ValidateOnly: w.sometimes(2)})
		return fmt.Sprint("CreateTopics ", topic.Topic, " ", topic.NumPartitions, ": ", codeName(a.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode))
	case 2:
		a := w.request(&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{w.name + "-b"}})
		return "DeleteTopics: " + codeName(a.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode)
	default:
		offset := pick(w.r, -1, w.starts[p]+1, w.starts[p]+2, w.starts[p]+4, w.ends[p]+50)
		a := w.request(&kmsg.DeleteRecordsRequest{Version: 2, Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: w.name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: p, Offset: offset}}}}})
		r := a.(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0]
		w.starts[p] = max(w.starts[p], r.LowWatermark)
		return fmt.Sprint("DeleteRecords ", p, " ", offset, ": ", outcome(r.ErrorCode, r.LowWatermark))
	}
}

// outcome returns the name of the error code or, if the code is zero, the formatted values.
func outcome(code int16, values ...any) string {
	if code != 0 {
		return codeName(code)
	}
	return fmt.Sprintf("%v", values)
}

// producerIndex returns the index of the producer with the given ID, or -1 if there is none.
func (w *walk) producerIndex(id int64) int {
	return slices.IndexFunc(w.producers[:], func(p producer) bool { return id >= 0 && p.id == id })
}
