package channel

import (
	"slices"
	"time"

	"quorumlab/mq"
	"quorumlab/rsm"
)

// cursors holds a log reader's position in each partition that it follows, so that the leader can
// push new records as soon as they are stored. A cursor is an mq.Fetch for the range of records
// that may still be pushed. The client and the service each keep a copy.

type cursors []mq.Fetch

func (cs cursors) find(c mq.Fetch) int {
	return slices.IndexFunc(cs, func(other mq.Fetch) bool { return other.Log == c.Log && other.Partition == c.Partition })
}

// extend adds the range of records that c selects to the ranges that a reader follows. If the
// reader already follows c's partition, extend only moves the end of the existing range forward.
func (cs *cursors) extend(c mq.Fetch) {
	i := cs.find(c)
	if i < 0 {
		*cs = append(*cs, c)
		return
	}
	old := &(*cs)[i]
	old.Max = max(old.Max, int(c.Offset)+c.Max-int(old.Offset))
}

// advance decodes a fetch response and moves the cursor past its records. After an error, the
// cursor accepts no more records.
func advance(c *mq.Fetch, response []byte) (mq.Fetched, error) {
	fetched, err := c.Result(response)
	c.Offset += uint64(len(fetched.Records))
	c.Max -= len(fetched.Records)
	if err != nil {
		c.Max = 0
	}
	return fetched, err
}

// Follow asks the service to push a partition's records as they are stored, up to but not including
// offset Offset+Max. The first call for a partition sets the starting offset, and later calls only
// extend the end.
func (c *Client) Follow(records mq.Fetch) {
	c.cursors.extend(records)
	c.add(follow, records)
}

// Unfollow stops following all partitions. Records may still be in flight, so the caller must wait
// for the response to a later command before calling Follow again.
func (c *Client) Unfollow() {
	c.cursors = nil
	c.add(unfollow, nil)
}

// isWaiting reports whether the client is expecting pushes, because it has unused credit or follows
// a partition.
func (c *Client) isWaiting() bool { return c.consumer.Max > 0 || len(c.cursors) > 0 }

// receiveRecords decodes a push of log records and passes them to the owner.
func (c *Client) receiveRecords(push []byte) {
	d := rsm.NewDecoder(push)
	request, _ := decode(d.Bytes()).(mq.Fetch)
	at, response := time.Duration(d.Number()), d.Bytes()
	if i := c.cursors.find(request); i >= 0 {
		c.recorder.Fetched(request, response, at)
		fetched, err := advance(&c.cursors[i], response)
		c.events.Fetched(request.Partition, fetched, err)
	}
}

// pushRecords emits any new records in the partitions that clients are following.
func (m *Machine) pushRecords() {
	for _, e := range m.endpoints {
		for i := range e.cursors {
			for c := &e.cursors[i]; c.Max > 0 && m.canFetch(*c); {
				request := *c
				request.Max = min(request.Max, mq.MaxBatch)
				response := m.applyInner(encode(request))
				e.emit(0, appendBytes(appendNumbers(appendBytes(nil, encode(request)), uint64(m.queue.Now())), response))
				_, _ = advance(c, response) // the client receives the error in the response
			}
		}
	}
}

// canFetch reports whether executing c would return at least one record or an error.
func (m *Machine) canFetch(c mq.Fetch) bool {
	c.Max = 1
	fetched, err := c.Result(m.queue.Read(mq.Encode(c)))
	return err != nil || len(fetched.Records) > 0
}
