package clients

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type producer struct {
	transaction *string // nil for an idempotent producer without transactions
	id          int64
	epoch       int16
	previous    int16 // the previous epoch, which may not be epoch-1 because brokers can skip epochs
	sequences   [3]int32

	written, pending [3]bool // per partition, whether the open transaction has written records or committed offsets
	ongoing          bool
	last             *kmsg.EndTxnRequest // the last successful EndTxn since InitProducerId
}

func (p *producer) end(last *kmsg.EndTxnRequest) {
	p.written, p.pending, p.ongoing, p.last = [3]bool{}, [3]bool{}, false, last
}

// mayFail reports whether the walk may send an invalid write to the partition. This is allowed
// only if the write cannot add the partition to a transaction (see TestLikeKfake).
func (p *producer) mayFail(partition int32) bool { return p.transaction == nil || p.written[partition] }

type sentBatch struct {
	*kmsg.ProduceRequest
	by        *producer
	partition int32
}

func (p *producer) grant(id int64, epoch int16) {
	if id != p.id || epoch != p.epoch {
		p.previous, p.id, p.epoch, p.sequences = p.epoch, id, epoch, [3]int32{}
	}
}

// version returns the request version for the walk's transaction protocol: original or KIP-890.
func (w *walk) version(old, kip890 int16) int16 {
	if w.kip890 {
		return kip890
	}
	return old
}

// chooseEpoch returns the producer's current epoch or, occasionally and only if mayFail is set,
// its previous epoch.
func (w *walk) chooseEpoch(p *producer, mayFail bool) (epoch int16, name string) {
	if w.sometimes(6) && p.previous >= 0 && mayFail {
		return p.previous, fmt.Sprint("P", w.producerIndex(p.id), " with its previous epoch")
	}
	return p.epoch, fmt.Sprint("P", w.producerIndex(p.id))
}

func (w *walk) initProducer(p *producer) string {
	q := &kmsg.InitProducerIDRequest{Version: 4, TransactionalID: p.transaction, TransactionTimeoutMillis: 600_000, ProducerID: -1, ProducerEpoch: -1}
	if w.sometimes(2) {
		q.ProducerID, q.ProducerEpoch = p.id, p.epoch
	}
	a := w.request(q).(*kmsg.InitProducerIDResponse)
	if a.ErrorCode == 0 {
		p.grant(a.ProducerID, a.ProducerEpoch)
		p.end(nil)
	}
	return fmt.Sprint("InitProducerId P", w.producerIndex(p.id), " continues=", q.ProducerID >= 0, ": ", codeName(a.ErrorCode))
}

func (w *walk) produce() string {
	p, partition, count := &w.producers[w.r.IntN(len(w.producers))], w.partition(), 1+w.r.Int32N(3)
	if p.id < 0 {
		return w.initProducer(p)
	}
	epoch, text := w.chooseEpoch(p, p.mayFail(partition))
	b := kmsg.RecordBatch{Magic: 2, ProducerID: p.id, ProducerEpoch: epoch, FirstSequence: p.sequences[partition]}
	q := &kmsg.ProduceRequest{Version: w.version(11, 12), Acks: -1, TimeoutMillis: 60_000, TransactionID: p.transaction}
	switch {
	case w.sometimes(8):
		b.ProducerID, b.ProducerEpoch, b.FirstSequence, q.TransactionID, text = -1, -1, -1, nil, "no producer"
	case b.FirstSequence > 0 && p.mayFail(partition) && w.sometimes(6):
		b.FirstSequence += 5
	}
	if q.TransactionID != nil {
		b.Attributes = 0x10
		if !w.kip890 && !w.sometimes(8) {
			a := w.request(&kmsg.AddPartitionsToTxnRequest{
				Version: 3, TransactionalID: *p.transaction, ProducerID: p.id, ProducerEpoch: epoch,
				Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: w.name, Partitions: []int32{partition}}},
			})
			text += " (AddPartitionsToTxn: " + codeName(a.(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode) + ")"
		}
	}
	q.Topics = []kmsg.ProduceRequestTopic{{Topic: w.name, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: w.fill(b, count)}}}}
	r := w.request(q).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	if r.ErrorCode == 0 {
		if w.sent, w.ends[partition] = append(w.sent, sentBatch{q, p, partition}), r.BaseOffset+int64(count); b.ProducerID >= 0 && epoch == p.epoch {
			p.sequences[partition], p.written[partition], p.ongoing = b.FirstSequence+count, true, true
		}
	}
	return fmt.Sprint("Produce ", count, " to ", partition, " by ", text, " from ", b.FirstSequence, ": ", outcome(r.ErrorCode, r.BaseOffset, r.LogStartOffset))
}

// future is a timestamp later than that of any transaction marker, which brokers take from
// their own clocks. Kafka rejects records that are more than an hour in the future.
var future = time.Now().Add(50 * time.Minute).UnixMilli()

// fill adds records to a batch, and encodes it.
func (w *walk) fill(b kmsg.RecordBatch, count int32) []byte {
	b.NumRecords, b.LastOffsetDelta, b.FirstTimestamp = count, count-1, future+w.r.Int64N(100)
	for i := range count {
		r := kmsg.Record{OffsetDelta: i, TimestampDelta64: int64(i), Value: fmt.Append(nil, w.steps)}
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		b.Records, b.MaxTimestamp = r.AppendTo(b.Records), b.FirstTimestamp+int64(i)
	}
	b.Length = int32(len(b.AppendTo(nil)) - 12)
	encoded := b.AppendTo(nil)
	binary.BigEndian.PutUint32(encoded[17:], crc32.Checksum(encoded[21:], crc32.MakeTable(crc32.Castagnoli)))
	return encoded
}

// repeat resends a recent batch.
func (w *walk) repeat() string {
	if len(w.sent) == 0 {
		return w.produce()
	}
	back := w.r.IntN(min(len(w.sent), 12))
	b := w.sent[len(w.sent)-1-back]
	if !b.by.mayFail(b.partition) {
		return w.produce()
	}
	r := w.request(b.ProduceRequest).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	return fmt.Sprint("Produce again, ", back, " back: ", outcome(r.ErrorCode, r.BaseOffset))
}

func (w *walk) endTransaction() string {
	p := &w.producers[1+w.r.IntN(2)]
	if p.id < 0 || w.sometimes(8) {
		return w.initProducer(p)
	}
	epoch, text := w.chooseEpoch(p, p.ongoing)
	q := &kmsg.EndTxnRequest{Version: w.version(3, 5), TransactionalID: *p.transaction, ProducerID: p.id, ProducerEpoch: epoch, Commit: w.sometimes(2)}
	switch {
	case p.ongoing:
	case p.last != nil:
		q, text = p.last, text+" again"
	default:
		return w.produce()
	}
	a := w.request(q).(*kmsg.EndTxnResponse)
	if a.ErrorCode == 0 {
		p.end(q)
	}
	if a.ErrorCode == 0 && w.kip890 {
		text += fmt.Sprint(", new epoch=", a.ProducerEpoch != p.epoch)
		p.grant(a.ProducerID, a.ProducerEpoch)
	}
	return fmt.Sprint("EndTxn commit=", q.Commit, " by ", text, ": ", codeName(a.ErrorCode))
}

func (w *walk) fetch() string {
	q, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.PartitionMaxBytes = w.partition(), pick[int32](w.r, 1, 200, 1<<20)
	p.FetchOffset = w.r.Int64N(w.ends[p.Partition] + 3)
	q.Version, q.IsolationLevel, q.Topics = pick[int16](w.r, 5, 11, 12), int8(w.r.IntN(2)), []kmsg.FetchRequestTopic{{Topic: w.name, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	r := w.request(q).(*kmsg.FetchResponse).Topics[0].Partitions[0]
	var batches []string
	for rest := r.RecordBatches; len(rest) > 0; {
		var b kmsg.RecordBatch
		require.NoError(w.t, b.ReadFrom(rest))
		// A broker may list more aborted transactions than necessary, so we compare the batches
		// that a consumer would treat as aborted instead of the lists.
		i := slices.IndexFunc(r.AbortedTransactions, func(x kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
			return x.ProducerID == b.ProducerID && x.FirstOffset <= b.FirstOffset
		})
		var first kmsg.Record
		require.NoError(w.t, first.ReadFrom(b.Records))
		if b.Attributes&0x20 == 0 {
			batches = append(batches, fmt.Sprintf("%d+%d:%s aborted=%v", b.FirstOffset, b.NumRecords, first.Value, i >= 0))
		} else if batches = append(batches, fmt.Sprintf("%d:marker %x of P%d", b.FirstOffset, first.Key, w.producerIndex(b.ProducerID))); i >= 0 {
			r.AbortedTransactions = slices.Delete(r.AbortedTransactions, i, i+1)
		}
		rest = rest[12+b.Length:]
	}
	return fmt.Sprint("Fetch ", p.Partition, " at ", p.FetchOffset, " isolation=", q.IsolationLevel, " bytes=", p.PartitionMaxBytes, ": ",
		outcome(r.ErrorCode, r.LogStartOffset, max(r.LogStartOffset, r.LastStableOffset), r.HighWatermark, batches))
}

func (w *walk) listOffsets() string {
	p := kmsg.ListOffsetsRequestTopicPartition{Partition: w.partition(), CurrentLeaderEpoch: -1, Timestamp: pick(w.r, -1, -2, future+w.r.Int64N(110))}
	q := &kmsg.ListOffsetsRequest{Version: 6, ReplicaID: -1, IsolationLevel: int8(w.r.IntN(2)), Topics: []kmsg.ListOffsetsRequestTopic{{Topic: w.name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}}
	r := w.request(q).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
	if p.Timestamp == -1 {
		r.Offset = max(r.Offset, w.starts[p.Partition])
	}
	return fmt.Sprint("ListOffsets ", p.Partition, " at ", p.Timestamp, " isolation=", q.IsolationLevel, ": ", outcome(r.ErrorCode, r.Offset, r.Timestamp))
}
