package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/queue/topics/records"
	"quorumlab/internal/server/budget"
)

// decodedBytes returns about the memory that a request needs beyond its length. Most long requests are lists.
// A dozen bytes there become a struct, a command and a part of the response.
func decodedBytes(key kmsg.Key, length int) int {
	switch key {
	case kmsg.Produce, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.SASLAuthenticate: // mostly bytes that stay as they are
		return 0
	}
	return 32 * length
}

// listingBytes is about the memory for a response that describes topics.MaxPartitions.
const listingBytes = 2 << 20

// isListing reports whether the response to a short request grows with the number of topics, groups or
// producers.
func isListing(key kmsg.Key) bool {
	switch key {
	case kmsg.Metadata, kmsg.DescribeConfigs, kmsg.DescribeLogDirs,
		kmsg.OffsetFetch, kmsg.DescribeGroups, kmsg.ListGroups,
		kmsg.DescribeProducers, kmsg.DescribeTransactions, kmsg.ListTransactions:
		return true
	}
	return false
}

// handleWithinBudget is answer, once there is memory.
func (c *connection) handleWithinBudget(r request) kmsg.Response {
	if isListing(kmsg.Key(r.Key())) {
		c.response = c.share.Work.Reserve() // so producers don't wait for their metadata behind consumers
		if c.await(&c.response, listingBytes) != nil {
			return nil
		}
	}
	return c.handle(r)
}

// await waits for memory. If that fails, it closes the connection, so that no wrong response is sent.
func (c *connection) await(memory *budget.Reservation, bytes int) error {
	err := memory.Await(bytes)
	if err != nil {
		c.close()
	}
	return err
}

// eachRecord opens a batch, once there is memory for its records.
func (c *connection) eachRecord(b topics.Batch, do func(records.Record)) error {
	memory := c.share.Work.Reserve()
	defer memory.Release()
	reserve := func(bytes int) error { return c.await(&memory, bytes) }
	return b.EachRecord(records.Codecs{Reserve: reserve}, do)
}

// findBatch asks for a batch, which then counts in a reservation. If the batch is too long for the memory
// that is free, findBatch drops it, and asks again when there is enough.
func (c *connection) findBatch(find topics.FindOffset, memory *budget.Reservation) topics.FoundOffset {
	for bytes := maxLoggedFetchBytes; c.await(memory, bytes) == nil; {
		found := execute(c, find)
		bytes = len(found.Batch)
		if memory.TryGrow(bytes) {
			return found
		}
	}
	return topics.FoundOffset{}
}

// requestMemory is what an account counts for a request.
type requestMemory struct {
	account *budget.Account
	bytes   int
}

func (m requestMemory) release() { m.account.Release(m.bytes) }

// isLongPoll reports whether a request may wait for other clients.
func isLongPoll(key kmsg.Key) bool {
	return key == kmsg.Fetch || key == kmsg.JoinGroup || key == kmsg.SyncGroup
}
