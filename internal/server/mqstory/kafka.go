package mqstory

import (
	"encoding/binary"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/records"
)

// Kafka returns a decoder for the Kafka protocol versions that identify topics by name. A record
// counts as delivered when the client library receives it, which may be long before the application
// does.
func Kafka() Decoder { return &kafkaDecoder{requests: map[uint64]kmsg.Request{}} }

type kafkaDecoder struct {
	requests map[uint64]kmsg.Request // pending requests, keyed by correlation ID
}

func (d *kafkaDecoder) End() []Event { return nil }

func (d *kafkaDecoder) Next(toBroker bool, data []byte) (int, []Event) {
	f := fields(data)
	size := f.number(4)
	if len(data) < 4 || uint64(len(f)) < size {
		return 0, nil
	}
	if toBroker {
		return 4 + int(size), d.request(f[:size])
	}
	return 4 + int(size), d.response(f[:size])
}

func (d *kafkaDecoder) request(f fields) []Event {
	key, version, id := kmsg.Key(f.number(2)), int16(f.number(2)), f.number(4)
	if key != kmsg.Produce && key != kmsg.Fetch && key != kmsg.OffsetCommit && key != kmsg.TxnOffsetCommit && key != kmsg.EndTxn {
		return nil
	}
	f.take(max(0, int(int16(f.number(2))))) // skip the client ID
	request := key.Request()
	request.SetVersion(version)
	if request.ReadFrom(f.withoutTags(request.IsFlexible())) != nil {
		return nil
	}
	if q, ok := request.(*kmsg.ProduceRequest); !ok || q.Acks != 0 {
		d.requests[id] = request
	}
	return requestEvents(request)
}

// withoutTags returns the data that follows a header's tagged fields.
func (f fields) withoutTags(flexible bool) []byte {
	number := func() uint64 {
		n, used := binary.Uvarint(f)
		f.take(max(used, 1))
		return n
	}
	if flexible {
		for count := number(); count > 0 && len(f) > 0; count-- {
			number()
			f.take(int(min(number(), uint64(len(f)))))
		}
	}
	return f
}

// requestEvents returns the events that a request represents.
func requestEvents(request kmsg.Request) (events []Event) {
	switch q := request.(type) {
	case *kmsg.ProduceRequest:
		e := Event{Step: Published, Unanswered: q.Acks == 0}
		if q.TransactionID != nil {
			e.Transaction = *q.TransactionID
		}
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				events = appendRecords(events, e, p.Records)
			}
		}
	case *kmsg.OffsetCommitRequest:
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				events = append(events, Event{Step: Committed, Group: q.Group, Member: q.MemberID, Place: t.Topic, Partition: p.Partition, Offset: p.Offset})
			}
		}
	case *kmsg.TxnOffsetCommitRequest:
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				events = append(events, Event{Step: Committed, Group: q.Group, Place: t.Topic, Partition: p.Partition, Offset: p.Offset, Transaction: q.TransactionalID})
			}
		}
	}
	return events
}

func appendRecords(events []Event, e Event, batches []byte) []Event {
	records.Visible(batches, nil, math.MinInt64, func(r records.Record) {
		e.Body = string(r.Value)
		events = append(events, e)
	})
	return events
}

// at returns list[i], or the zero value if i is past the end.
func at[T any](list []T, i int) (element T) {
	if i < len(list) {
		return list[i]
	}
	return element
}

// response decodes a response frame. It assumes that partitions are listed in the same order as in
// the request, which is true for our server.
func (d *kafkaDecoder) response(f fields) (events []Event) {
	id := f.number(4)
	request := d.requests[id]
	delete(d.requests, id)
	if request == nil {
		return nil
	}
	response := request.ResponseKind()
	if response.ReadFrom(f.withoutTags(response.IsFlexible())) != nil {
		return nil
	}
	var codes []int16 // error codes of an offset commit
	switch a := response.(type) {
	case *kmsg.ProduceResponse:
		for i, t := range a.Topics {
			for j, p := range t.Partitions {
				e := Event{Step: Confirmed}
				if p.ErrorCode != 0 {
					e.Step = Refused
				}
				events = appendRecords(events, e, at(at(request.(*kmsg.ProduceRequest).Topics, i).Partitions, j).Records)
			}
		}
	case *kmsg.FetchResponse:
		return fetched(request.(*kmsg.FetchRequest), a)
	case *kmsg.EndTxnResponse:
		if q := request.(*kmsg.EndTxnRequest); a.ErrorCode == 0 && q.Commit {
			return []Event{{Step: Concluded, Transaction: q.TransactionalID}}
		} else if a.ErrorCode == 0 {
			return []Event{{Step: Aborted, Transaction: q.TransactionalID}}
		}
	case *kmsg.OffsetCommitResponse:
		for _, t := range a.Topics {
			for _, p := range t.Partitions {
				codes = append(codes, p.ErrorCode)
			}
		}
	case *kmsg.TxnOffsetCommitResponse:
		for _, t := range a.Topics {
			for _, p := range t.Partitions {
				codes = append(codes, p.ErrorCode)
			}
		}
	}
	if codes != nil {
		for i, e := range requestEvents(request) {
			e.Step = CommitRefused
			if at(codes, i) != 0 {
				events = append(events, e)
			}
		}
	}
	return events
}

func fetched(q *kmsg.FetchRequest, a *kmsg.FetchResponse) (events []Event) {
	for i, t := range a.Topics {
		for j, p := range t.Partitions {
			var aborted []topics.Span
			for _, x := range p.AbortedTransactions {
				aborted = append(aborted, topics.Span{Producer: x.ProducerID, First: x.FirstOffset})
			}
			records.Visible(p.RecordBatches, aborted, at(at(q.Topics, i).Partitions, j).FetchOffset, func(r records.Record) {
				events = append(events, Event{Step: Delivered, Body: string(r.Value), Place: t.Topic, Partition: p.Partition, Offset: r.Offset})
			})
		}
	}
	return events
}
