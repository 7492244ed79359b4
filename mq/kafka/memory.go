package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/records"
)

// decodedBytes estimates the memory needed to process a request, in addition to its encoded size.
// Most large requests are lists, in which a dozen bytes expand into a struct, a command and an
// entry in the response.
func decodedBytes(key kmsg.Key, length int) int {
	switch key {
	case kmsg.Produce, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.SASLAuthenticate: // these consist mostly of opaque bytes
		return 0
	}
	return 32 * length
}

// listingBytes is the approximate memory needed for a response that describes topics.MaxPartitions
// partitions.
const listingBytes = 2 << 20

// isListing reports whether a small request with the given API key can produce a response that
// grows with the number of topics, groups or producers.
func isListing(key kmsg.Key) bool {
	switch key {
	case kmsg.Metadata, kmsg.DescribeConfigs, kmsg.DescribeLogDirs,
		kmsg.OffsetFetch, kmsg.DescribeGroups, kmsg.ListGroups,
		kmsg.DescribeProducers, kmsg.DescribeTransactions, kmsg.ListTransactions:
		return true
	}
	return false
}

// handleWithinBudget is like handle, but first reserves memory if the response may be large.
func (c *connection) handleWithinBudget(r request) kmsg.Response {
	if isListing(kmsg.Key(r.Key())) {
		// use the Work account, so that producers' metadata requests do not wait for memory behind
		// consumers' fetches
		c.response = c.share.Work.Reserve()
		if c.await(&c.response, listingBytes) != nil {
			return nil
		}
	}
	return c.handle(r)
}

// await blocks until the memory can be reserved. On failure it closes the connection, so that an
// incorrect response is never sent.
func (c *connection) await(memory *budget.Reservation, bytes int) error {
	err := memory.Await(bytes)
	if err != nil {
		c.close()
	}
	return err
}

// eachRecord calls do for each record in a batch, reserving memory to decompress the batch if
// necessary.
func (c *connection) eachRecord(b topics.Batch, do func(records.Record)) error {
	memory := c.share.Work.Reserve()
	defer memory.Release()
	reserve := func(bytes int) error { return c.await(&memory, bytes) }
	return b.EachRecord(records.Codecs{Reserve: reserve}, do)
}

// findBatch looks up a batch and charges it to the given reservation. If the batch does not fit in
// the available memory, findBatch discards it, waits for enough memory, and retries.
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

// requestMemory records the memory that is charged to an account for one request.
type requestMemory struct {
	account *budget.Account
	bytes   int
}

func (m requestMemory) release() { m.account.Release(m.bytes) }

// isLongPoll reports whether a request with the given API key may block while it waits for other
// clients.
func isLongPoll(key kmsg.Key) bool {
	return key == kmsg.Fetch || key == kmsg.JoinGroup || key == kmsg.SyncGroup
}
