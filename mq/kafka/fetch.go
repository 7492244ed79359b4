package kafka

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
	"quorumlab/mq"
)

// The most bytes in a response, apart from a long first batch. An answer that comes through the
// log is stored by all servers.
const (
	maxFetchBytes       = 4 << 20
	maxLoggedFetchBytes = 1 << 20
)

// fetch has no sessions (KIP-227), so clients name all their partitions each time.
func (c *connection) fetch(q *kmsg.FetchRequest, a *kmsg.FetchResponse) {
	if q.SessionID != 0 && q.SessionEpoch > 0 {
		a.ErrorCode = int16(topics.FetchSessionIDNotFound)
		return
	}
	f := topics.Fetch{Committed: q.IsolationLevel == 1, MaxBytes: q.MaxBytes}
	var outs []*kmsg.FetchResponseTopicPartition
	a.Topics = make([]kmsg.FetchResponseTopic, len(q.Topics))
	for i, t := range q.Topics {
		a.Topics[i] = kmsg.FetchResponseTopic{Topic: t.Topic, Partitions: make([]kmsg.FetchResponseTopicPartition, len(t.Partitions))}
		for j, p := range t.Partitions {
			if p.CurrentLeaderEpoch > onlyEpoch {
				a.Topics[i].Partitions[j] = unknownEpoch(p.Partition)
				q.MaxWaitMillis = 0 // an error is answered at once
				continue
			}
			f.From = append(f.From, topics.Position{Partition: topics.Partition{Topic: t.Topic, Index: p.Partition}, Offset: p.FetchOffset, MaxBytes: p.PartitionMaxBytes})
			outs = append(outs, &a.Topics[i].Partitions[j])
		}
	}
	// The client doesn't know of our own limit. So the partitions take turns, or the last ones could starve.
	if q.MaxBytes > maxLoggedFetchBytes && len(outs) > 0 {
		c.nextFetch = (c.nextFetch + 1) % len(outs)
		f.From, outs = slices.Concat(f.From[c.nextFetch:], f.From[:c.nextFetch]), slices.Concat(outs[c.nextFetch:], outs[:c.nextFetch])
	}
	for i, r := range c.poll(f, q) {
		out := outs[i]
		out.Default()
		out.Partition, out.ErrorCode = f.From[i].Index, int16(r.Code)
		out.LogStartOffset = r.Start
		out.LastStableOffset = r.Stable
		out.HighWatermark = r.End
		out.RecordBatches = r.Batches
		if r.Batches == nil {
			out.RecordBatches = []byte{} // librdkafka rejects null
		}
		if f.Committed {
			out.AbortedTransactions = make([]kmsg.FetchResponseTopicPartitionAbortedTransaction, len(r.Aborted))
		}
		for j, span := range r.Aborted {
			out.AbortedTransactions[j].ProducerID, out.AbortedTransactions[j].FirstOffset = span.Producer, span.First
		}
	}
}

func unknownEpoch(partition int32) kmsg.FetchResponseTopicPartition {
	out := kmsg.NewFetchResponseTopicPartition()
	out.Partition = partition
	out.ErrorCode = int16(topics.UnknownLeaderEpoch)
	out.HighWatermark = -1
	out.RecordBatches = []byte{}
	return out
}

// poll reads until there is enough, or the client's time is over.
func (c *connection) poll(f topics.Fetch, q *kmsg.FetchRequest) []topics.Fetched {
	deadline := time.Now().Add(min(milliseconds(q.MaxWaitMillis), idleTimeout))
	var w *watcher
	for {
		fetched, bytes := c.readWithinBudget(f)
		final := slices.ContainsFunc(fetched, func(r topics.Fetched) bool { return r.Code != 0 || r.More })
		if final || bytes >= int(q.MinBytes) || len(fetched) == 0 || !time.Now().Before(deadline) {
			return fetched
		}
		c.response.Release()
		switch {
		case w == nil: // and read again, because a batch may have come in between
			w = c.watch(topicWatches(f)...)
			defer w.stop()
		case !w.wait(time.Until(deadline)):
			return nil
		}
	}
}

func topicWatches(f topics.Fetch) (names []string) {
	for _, from := range f.From {
		names = append(names, topics.TopicWatch(from.Topic))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// readWithinBudget is readBatches, once there is memory for the response. It also returns the length of the
// batches. Most consumers have little to read, so a short read comes first if memory is scarce.
func (c *connection) readWithinBudget(f topics.Fetch) (fetched []topics.Fetched, bytes int) {
	limit := fetchLimit(f)
	for taken := c.share.FirstAnswer(limit); c.await(&c.response, taken) == nil; taken = max(limit, bytes) {
		f.MaxBytes = int32(min(taken, limit))
		fetched = c.readBatches(f)
		bytes = 0
		complete := true
		for _, r := range fetched {
			bytes += len(r.Batches)
			complete = complete && !r.More
		}
		if (complete || max(taken, bytes) >= limit) && c.response.TryGrow(bytes) { // the first batch may have any length
			return fetched, bytes
		}
	}
	return nil, 0
}

// fetchLimit returns the most bytes that a fetch gets, apart from a long first batch.
func fetchLimit(f topics.Fetch) int {
	var sum int64
	for _, from := range f.From {
		sum += int64(max(0, from.MaxBytes))
	}
	return int(min(sum, int64(max(0, f.MaxBytes)), maxFetchBytes))
}

// readBatches reads this server's own state if it leads. An error could mean that the state is old,
// and would make the client reset its position. So the log has to confirm it.
func (c *connection) readBatches(f topics.Fetch) []topics.Fetched {
	if r, ok := c.gateway.Queue.(replica); ok {
		if response := r.ReadAtLeader(mq.Topics{Command: topics.Encode(f)}); response != nil {
			fetched, err := decodeResponse(f, response)
			if err == nil && !slices.ContainsFunc(fetched, func(r topics.Fetched) bool { return r.Code != 0 }) {
				return fetched
			}
		}
	}
	f.MaxBytes = min(f.MaxBytes, maxLoggedFetchBytes)
	return execute(c, f)
}
