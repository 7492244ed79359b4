package maelstrom

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"quorumlab/linearizability"
)

// kafkaWorkload is the workload in which clients send records and poll their assigned keys. A
// client commits the offsets that it has polled, and starts reading a newly assigned key at that
// key's committed offset.
var kafkaWorkload = &workloadSpec{
	model: "kafka", promise: "Ordered And Lossless Log", generator: kafkaOperations, perform: (*client).performOnLog, final: (*client).readLogs,
	replies: map[string]field{
		"send":                   {"offset", "1000", isOffset},
		"poll":                   {"msgs", `{"k1":[[1000,9],[1001,5]]}`, objectOf(listOf(isRecord))},
		"list_committed_offsets": {"offsets", `{"k1":1000}`, objectOf(isInteger)},
	},
	unchecked: map[string]string{"unexpected": unwrittenValues, "future-read": unwrittenValues},
}

// records maps each key to a list of [offset, value] pairs.
type records map[string][][]json.RawMessage

// consumer holds a client's position in each of its assigned keys.
type consumer map[string]*position

type position struct {
	next      int64 // offset at which the next poll starts
	committed bool  // a poll and its commit have both succeeded
	rejected  *call // a subsequent poll whose commit failed
}

func (c consumer) offsets() map[string]int64 {
	offsets := make(map[string]int64)
	for key, p := range c {
		offsets[key] = p.next
	}
	return offsets
}

func kafkaOperations(o *Options, r *rand.Rand) func(int) operation {
	pool, assigned := newKeyPool(o, r), make(map[int]bool)
	return func(client int) operation {
		n := r.IntN(200)
		pollsNoKey := n%4 == 0 // Maelstrom's clients also poll before their first assignment
		switch {
		case n == 0:
			assigned[client] = false
			return operation{f: "crash"}
		case n <= 16 || !assigned[client] && !pollsNoKey:
			var keys []string
			for range 1 + r.IntN(4) {
				keys = append(keys, strconv.Itoa(pool.keys[pool.choose()]))
			}
			slices.Sort(keys)
			assigned[client] = true
			return operation{f: "assign", value: slices.Compact(keys)}
		case n%2 == 0:
			return operation{f: "poll", value: [][]any{{"poll"}}}
		}
		key, value := pool.write()
		return operation{f: "send", value: [][]any{{"send", strconv.Itoa(key), value}}, body: object{"key": strconv.Itoa(key), "msg": value}}
	}
}

func (c *client) performOnLog(op operation) {
	switch op.f {
	case "crash":
		c.end(c.begin(op), reply{outcome: linearizability.OutcomeUnknown}, nil)
		c.consumer = consumer{}
		c.next()
	case "assign":
		c.assign(op)
	case "poll":
		c.poll(op, func(*call) { c.next() })
	case "send":
		c.produce(op)
	}
}

func (c *client) produce(op operation) {
	call, key := c.begin(op), op.body["key"].(string)
	record := func(r reply) {
		if r.outcome == linearizability.OutcomeOK {
			c.logs.noteSend(key, integer(r.value), call)
		}
		c.end(call, r, [][]any{{"send", key, []any{r.value, op.body["msg"]}}})
	}
	c.send("send", op.body, record, func(reply) { c.next() })
}

func (c *client) assign(op operation) {
	call, keys := c.begin(op), op.value.([]string)
	c.send("list_committed_offsets", object{"keys": keys}, nil, func(r reply) {
		if r.outcome != linearizability.OutcomeOK {
			r.outcome = linearizability.OutcomeFailed
		} else {
			var committed map[string]int64
			_ = json.Unmarshal(r.value, &committed) // the reply has already been validated
			old := c.consumer
			c.consumer = consumer{}
			for _, key := range keys {
				c.logs.noteListed(key, committed[key], call)
				c.consumer[key] = old[key]
				if old[key] == nil {
					c.consumer[key] = &position{next: max(committed[key], 0)}
				}
			}
		}
		c.end(call, r, keys)
		c.next()
	})
}

// poll fetches records for the client's assigned keys, and then commits their offsets.
func (c *client) poll(op operation, then func(poll *call)) {
	call := c.begin(op)
	c.send("poll", object{"offsets": c.consumer.offsets()}, nil, func(r reply) {
		polled, last := records{}, make(map[string]int64)
		_ = json.Unmarshal(r.value, &polled) // the value is either valid or absent
		maps.DeleteFunc(polled, func(_ string, pairs [][]json.RawMessage) bool { return len(pairs) == 0 })
		for key, pairs := range polled {
			last[key] = integer(pairs[len(pairs)-1][0])
			if c.consumer[key] == nil {
				c.consumer[key] = &position{}
			}
			c.consumer[key].next = last[key] + 1
			c.logs.committed[key] = max(c.logs.committed[key], last[key]+1)
		}
		c.end(call, r, [][]any{{"poll", polled}})
		if len(last) == 0 {
			then(call)
			return
		}
		c.send("commit_offsets", object{"offsets": last}, nil, func(r reply) {
			c.noteCommit(call, slices.Sorted(maps.Keys(last)), r)
			then(call)
		})
	})
}

// readLogs performs the final reads, in which one client per node reads every log from the
// beginning.
func (c *client) readLogs() {
	if c.number > len(c.nodes) {
		c.next()
		return
	}
	c.readKeys(slices.Sorted(maps.Keys(c.logs.highest)), finalReadTimeout)
}

// finalReadTimeout is how long a client keeps polling for the last records of a batch of keys. It
// matches Maelstrom's timeout.
const finalReadTimeout = 10 * time.Second

// readKeys reads the given logs to the end, a few keys at a time to keep each poll short. Polls may
// be stale, so it retries until it reaches the last acknowledged records or the timeout expires.
// After one timeout, it does not wait for the remaining keys.
func (c *client) readKeys(keys []string, timeout time.Duration) {
	const keysAtOnce = 8
	if len(keys) == 0 {
		c.next()
		return
	}
	batch, rest := keys[:min(keysAtOnce, len(keys))], keys[min(keysAtOnce, len(keys)):]
	deadline := c.Now() + timeout
	c.process, c.consumer = c.newProcess(), consumer{}
	for _, key := range batch {
		c.consumer[key] = &position{}
	}
	rewind := c.begin(operation{f: "assign", value: batch, marks: object{"seek-to-beginning?": true}})
	c.end(rewind, reply{outcome: linearizability.OutcomeOK}, batch)
	var again func()
	pause, furthest := 5*time.Millisecond, make(map[string]int64)
	again = func() {
		c.poll(operation{f: "poll", value: [][]any{{"poll"}}}, func(poll *call) {
			advanced, behind := false, false
			for _, key := range batch {
				next := c.consumer[key].next
				advanced = advanced || next > furthest[key] && furthest[key] <= c.logs.highest[key]
				behind = behind || next <= c.logs.highest[key]
				furthest[key] = max(furthest[key], next)
			}
			switch {
			case !behind:
				c.readKeys(rest, timeout)
			case advanced:
				again()
			case c.Now() > deadline && poll.succeeded():
				c.readKeys(rest, 0)
			case c.Now() > deadline:
				c.next()
			default:
				pause = min(2*pause, time.Second)
				c.after(pause, again)
			}
		})
	}
	again()
}
