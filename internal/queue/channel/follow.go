package channel

import (
	"slices"
	"time"

	"quorumlab/mq"
	"quorumlab/rsm"
)

// A reader of a log follows partitions. Like a consumer's credit, that lets the leader send each record as soon
// as it is stored. Both ends keep a cursor for each partition: the mq.Fetch for the records that may still be sent.

type cursors []mq.Fetch

func (cs cursors) find(c mq.Fetch) int {
	return slices.IndexFunc(cs, func(other mq.Fetch) bool { return other.Log == c.Log && other.Partition == c.Partition })
}

// extend adds a cursor, or lets the one of its partition read up to the same offset.
func (cs *cursors) extend(c mq.Fetch) {
	i := cs.find(c)
	if i < 0 {
		*cs = append(*cs, c)
		return
	}
	old := &(*cs)[i]
	old.Max = max(old.Max, int(c.Offset)+c.Max-int(old.Offset))
}

// advance moves a cursor behind the records of an answer. After an error it gets no more.
func advance(c *mq.Fetch, response []byte) (mq.Fetched, error) {
	fetched, err := c.Result(response)
	c.Offset += uint64(len(fetched.Records))
	c.Max -= len(fetched.Records)
	if err != nil {
		c.Max = 0
	}
	return fetched, err
}

// Follow asks for the records of a partition before Offset+Max, as they are stored. The first call for a
// partition says where to begin, and later ones move the end.
func (c *Client) Follow(records mq.Fetch) {
	c.cursors.extend(records)
	c.add(follow, records)
}

// Unfollow forgets all partitions. The next Follow has to wait for the answer to a later command, because
// records may still be under way.
func (c *Client) Unfollow() {
	c.cursors = nil
	c.add(unfollow, nil)
}

// isWaiting reports whether the service may push something.
func (c *Client) isWaiting() bool { return c.consumer.Max > 0 || len(c.cursors) > 0 }

// receiveRecords passes on the records of a push.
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

// pushRecords sends the readers of logs what they wait for.
func (m *Machine) pushRecords() {
	for _, e := range m.endpoints {
		for i := range e.cursors {
			for c := &e.cursors[i]; c.Max > 0 && m.canFetch(*c); {
				request := *c
				request.Max = min(request.Max, mq.MaxBatch)
				response := m.applyInner(encode(request))
				e.emit(0, appendBytes(appendNumbers(appendBytes(nil, encode(request)), uint64(m.queue.Now())), response))
				_, _ = advance(c, response) // the reader gets the error
			}
		}
	}
}

// canFetch reports whether a fetch would return a record or an error.
func (m *Machine) canFetch(c mq.Fetch) bool {
	c.Max = 1
	fetched, err := c.Result(m.queue.Read(mq.Encode(c)))
	return err != nil || len(fetched.Records) > 0
}
