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

// kafkaWorkload has clients that send records, and poll the keys that are assigned to them. They commit
// what they have polled, and begin a new key at its committed offset.
var kafkaWorkload = &workloadSpec{
	model: "kafka", promise: "Ordered And Lossless Log", generator: kafkaOperations, perform: (*client).performOnLog, final: (*client).readLogs,
	replies: map[string]field{
		"send":                   {"offset", "1000", isOffset},
		"poll":                   {"msgs", `{"k1":[[1000,9],[1001,5]]}`, objectOf(listOf(isRecord))},
		"list_committed_offsets": {"offsets", `{"k1":1000}`, objectOf(isInteger)},
	},
	unchecked: map[string]string{"unexpected": unwrittenValues, "future-read": unwrittenValues},
}

// records are pairs of an offset and a value, by key.
type records map[string][][]json.RawMessage

// consumer has the positions of a client in the keys that are assigned to it.
type consumer map[string]*position

type position struct {
	next      int64 // where the next poll begins
	committed bool  // a poll and its commit have succeeded
	rejected  *call // a later poll, whose commit has failed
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
		pollsNoKey := n%4 == 0 && !o.releasedMix // as Maelstrom's clients do before their first assign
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
			_ = json.Unmarshal(r.value, &committed) // it fits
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

// poll polls, and commits what it got.
func (c *client) poll(op operation, then func(poll *call)) {
	call := c.begin(op)
	c.send("poll", object{"offsets": c.consumer.offsets()}, nil, func(r reply) {
		polled, last := records{}, make(map[string]int64)
		_ = json.Unmarshal(r.value, &polled) // it fits, or there is none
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

// readLogs makes one client of each node read all logs from the beginning.
func (c *client) readLogs() {
	if c.number > len(c.nodes) {
		c.next()
		return
	}
	c.readKeys(slices.Sorted(maps.Keys(c.logs.highest)), finalReadTimeout)
}

// finalReadTimeout is how long a client tries to reach the last records of some keys, as in Maelstrom.
const finalReadTimeout = 10 * time.Second

// readKeys reads a few keys at a time, so that no poll takes long. Polls may be stale, so it tries for a
// while to reach the last acknowledged records. If it can't, it doesn't wait for those of the other keys.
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
