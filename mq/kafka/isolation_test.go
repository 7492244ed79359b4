package kafka_test

import (
	"io"
	"log/slog"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/memnet"
	"quorumlab/internal/server/records"
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/mq/front"
	"quorumlab/mq/kafka"
	"quorumlab/node"
)

// isolatedQueue holds back all commands while it is isolated.
type isolatedQueue struct {
	*broker.Memory
	mu       sync.Mutex
	isolated bool
	held     []func()
}

func (q *isolatedQueue) Do(c mq.Command, done func([]byte, error)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.isolated {
		q.held = append(q.held, func() { q.Memory.Do(c, done) })
		return
	}
	q.Memory.Do(c, done)
}

// Leader and ReadAtLeader make the queue behave like a follower in a cluster.
func (q *isolatedQueue) Leader() (self, leader node.ID) { return 2, 1 }
func (q *isolatedQueue) ReadAtLeader(mq.Command) []byte { return nil }

func (q *isolatedQueue) setIsolated(isolated bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.isolated = isolated
	for _, submit := range q.held {
		submit()
	}
	q.held = nil
}

// TestIsolatedServerRejectsClients checks that a server without a majority does not keep new
// clients waiting, and that it accepts them again after the network partition.
func TestIsolatedServerRejectsClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := &isolatedQueue{Memory: broker.NewMemory()}
		server := &kafka.Server{Queue: queue, Log: slog.New(slog.DiscardHandler)}
		l := memnet.Listen(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9092})
		go server.Serve(l)
		defer server.Close()
		closesConnection := func() bool {
			conn, err := l.Dial()
			require.NoError(t, err)
			defer conn.Close()
			require.NoError(t, conn.SetReadDeadline(time.Now().Add(time.Second)))
			_, err = conn.Read(make([]byte, 1))
			return err == io.EOF
		}
		assert.False(t, closesConnection(), "before the partition")

		queue.setIsolated(true)
		time.Sleep(front.GatewayTimeout)
		assert.True(t, closesConnection(), "during the partition")

		queue.setIsolated(false)
		assert.False(t, closesConnection(), "after the partition")
	})
}

// dialQueue starts a server for q on an in-memory network, and connects to it.
func dialQueue(t *testing.T, q kafka.Queue) rawClient {
	server := &kafka.Server{Queue: q, Log: slog.New(slog.DiscardHandler)}
	l := memnet.Listen(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9092})
	go server.Serve(l)
	t.Cleanup(func() { _ = server.Close() })
	conn, err := l.Dial()
	require.NoError(t, err)
	c := rawClient{t, conn}
	c.roundTrip(&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}) // creates the topic
	return c
}

// sendWhileIsolated sends a request to an isolated server, and waits until that server's gateway
// has expired. The returned function heals the network partition.
func sendWhileIsolated(t *testing.T, shared *broker.Memory, request kmsg.Request) (heal func()) {
	queue := &isolatedQueue{Memory: shared}
	first := dialQueue(t, queue)
	queue.setIsolated(true)
	require.Nil(t, first.roundTrip(request), "the isolated server must close the connection")
	time.Sleep(front.GatewayTimeout)
	return func() {
		queue.setIsolated(false)
		synctest.Wait()
	}
}

// retryElsewhere is like sendWhileIsolated, but then repeats the request through c.
func retryElsewhere(t *testing.T, shared *broker.Memory, c rawClient, request kmsg.Request) (heal func()) {
	heal = sendWhileIsolated(t, shared, request)
	require.NotNil(t, c.roundTrip(request))
	return heal
}

// Before KIP-890, all of a producer's transactions have the same epoch, so the state machine cannot
// tell which of them a request is meant to end.
func TestLateCommitDoesNotEndNextTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared := broker.NewMemory()
		c := dialQueue(t, &isolatedQueue{Memory: shared})
		granted := c.roundTrip(&kmsg.InitProducerIDRequest{
			Version: 3, TransactionalID: new("x"), TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1,
		}).(*kmsg.InitProducerIDResponse)
		producer := topics.Producer{ID: granted.ProducerID, Epoch: granted.ProducerEpoch}
		write := func(sequence int32) {
			c.roundTrip(&kmsg.AddPartitionsToTxnRequest{
				TransactionalID: "x", ProducerID: producer.ID, ProducerEpoch: producer.Epoch,
				Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}},
			})
			q := produceRequest(topics.NewBatch(producer, sequence, true, 1000, topics.Record{}))
			q.TransactionID = new("x")
			require.Zero(t, c.roundTrip(q).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
		}
		end := func(commit bool) kmsg.Request {
			return &kmsg.EndTxnRequest{TransactionalID: "x", ProducerID: producer.ID, ProducerEpoch: producer.Epoch, Commit: commit}
		}

		write(0)
		heal := retryElsewhere(t, shared, c, end(true))
		write(1)
		heal()
		assert.Zero(t, c.roundTrip(end(false)).(*kmsg.EndTxnResponse).ErrorCode, "the second transaction must still be open")
	})
}

func TestLateDeletionDoesNotDeleteRecreatedTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared := broker.NewMemory()
		c := dialQueue(t, &isolatedQueue{Memory: shared})
		heal := retryElsewhere(t, shared, c, &kmsg.DeleteTopicsRequest{TopicNames: []string{"t"}})
		c.roundTrip(&kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: 1, ReplicationFactor: 1}}})
		require.Zero(t, c.produce(oneRecord()).ErrorCode)
		heal()
		assert.EqualValues(t, 1, c.produce(oneRecord()).BaseOffset, "the topic must still contain the first record")
	})
}

// Before KIP-890, a late batch from an aborted transaction can join the next transaction. The next
// transaction's batch has the same sequence number, so it would be discarded as a duplicate.
func TestLateBatchDoesNotJoinNextTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared := broker.NewMemory()
		c := dialQueue(t, &isolatedQueue{Memory: shared})
		granted := c.roundTrip(&kmsg.InitProducerIDRequest{
			Version: 3, TransactionalID: new("x"), TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1,
		}).(*kmsg.InitProducerIDResponse)
		producer := topics.Producer{ID: granted.ProducerID, Epoch: granted.ProducerEpoch}
		begin := &kmsg.AddPartitionsToTxnRequest{
			TransactionalID: "x", ProducerID: producer.ID, ProducerEpoch: producer.Epoch,
			Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}},
		}
		write := func(value string) kmsg.Request {
			q := produceRequest(topics.NewBatch(producer, 0, true, 1000, topics.Record{Value: []byte(value)}))
			q.TransactionID = new("x")
			return q
		}

		c.roundTrip(begin)
		heal := sendWhileIsolated(t, shared, write("aborted"))
		c.roundTrip(&kmsg.EndTxnRequest{TransactionalID: "x", ProducerID: producer.ID, ProducerEpoch: producer.Epoch})
		c.roundTrip(begin)
		heal()
		c.roundTrip(write("wanted"))

		fetched := c.roundTrip(&kmsg.FetchRequest{Version: 4, MaxBytes: 1000, Topics: []kmsg.FetchRequestTopic{
			{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1000}}},
		}}).(*kmsg.FetchResponse)
		var values []string
		records.Visible(fetched.Topics[0].Partitions[0].RecordBatches, nil, 0, func(r records.Record) { values = append(values, string(r.Value)) })
		assert.Equal(t, []string{"wanted"}, values)
	})
}
