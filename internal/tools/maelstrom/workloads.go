package maelstrom

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"time"
)

// workloadSpec describes one of Maelstrom's workloads.
type workloadSpec struct {
	model   string // name of the model in package check
	promise string // name of the invariant reported for a violation
	// generator returns a function that generates the run's next random operation each time it is
	// called.
	generator func(o *Options, r *rand.Rand) func(client int) operation
	// replies maps each request type to the payload field of its reply.
	replies map[string]field
	// perform, if not nil, replaces [client.perform] for workloads whose operations need custom
	// handling, such as multiple requests.
	perform func(c *client, op operation)
	// final starts a client's final reads. It is nil if the workload has none.
	final func(c *client)

	// ignoresErrors reports whether Maelstrom's client treats a definite error as an unknown
	// outcome.
	ignoresErrors bool
	// unchecked maps each anomaly that package check detects but Maelstrom does not to a sentence
	// explaining the difference.
	unchecked map[string]string
}

const unwrittenValues = "Maelstrom does not check that every value read was written by a client."

// operation is a planned client operation.
type operation struct {
	f          string // f, key and value have the same meaning as in a Jepsen history
	key, value any
	body       object // request body, without the "type" field, which is taken from f

	at     time.Duration
	client int
	number int // position in the plan, starting at 1; zero for final reads
	marks  object
}

var workloads = map[string]*workloadSpec{
	"echo": {
		model: "echo", promise: "Echo", replies: map[string]field{"echo": {"echo", `"Please echo 35"`, anything}},
		generator: func(_ *Options, r *rand.Rand) func(int) operation {
			return func(int) operation {
				text := fmt.Sprint("Please echo ", r.IntN(128))
				return operation{f: "echo", value: text, body: object{"echo": text}}
			}
		},
	},
	"unique-ids": {
		model: "unique-ids", promise: "Unique IDs", replies: map[string]field{"generate": {"id", "123", anything}},
		generator: func(*Options, *rand.Rand) func(int) operation {
			return func(int) operation { return operation{f: "generate"} }
		},
	},
	"broadcast":       setWorkload("broadcast", "message", "messages"),
	"g-set":           setWorkload("add", "element", "value"),
	"g-counter":       counterWorkload(0),
	"pn-counter":      counterWorkload(-5),
	"lin-kv":          kvWorkload,
	"txn-list-append": transactionWorkload("list-append", "append", isList, `[["r",1,[4,5]],["append",1,6]]`),
	"txn-rw-register": transactionWorkload("rw-register", "w", anything, `[["r",1,5],["w",1,6]]`),
	"kafka":           kafkaWorkload,
}

func finalRead(c *client) { c.perform(operation{f: "read", marks: object{"final?": true}}) }

func setWorkload(add, element, elements string) *workloadSpec {
	return &workloadSpec{
		model: "eventual-set", promise: "Every Node Gets Every Value", final: finalRead,
		replies:       map[string]field{"read": {elements, "[1,8,72]", isList}},
		ignoresErrors: add == "add",
		unchecked:     map[string]string{"unexpected": unwrittenValues, "future-read": unwrittenValues},
		generator: func(_ *Options, r *rand.Rand) func(int) operation {
			next := -1
			return func(int) operation {
				if r.IntN(2) == 0 {
					return operation{f: "read"}
				}
				next++
				return operation{f: add, value: next, body: object{element: next}}
			}
		},
	}
}

func counterWorkload(lowest int) *workloadSpec {
	return &workloadSpec{
		model: "eventual-counter", promise: "Counter Converges", final: finalRead, replies: map[string]field{"read": {"value", "12", isInteger}},
		ignoresErrors: true,
		unchecked:     map[string]string{"impossible-read": "Maelstrom checks only the final reads."},
		generator: func(o *Options, r *rand.Rand) func(int) operation {
			// Maelstrom's g-counter workload is its pn-counter workload with the negative additions
			// filtered out.
			readsPerAdd := 1
			if lowest == 0 {
				readsPerAdd = 2
			}
			return func(int) operation {
				if r.IntN(readsPerAdd+1) < readsPerAdd {
					return operation{f: "read"}
				}
				delta := lowest + r.IntN(5-lowest)
				return operation{f: "add", value: delta, body: object{"delta": delta}}
			}
		},
	}
}

// keyPool holds the active keys. As in Elle, each key is chosen twice as often as the previous key,
// and is replaced after a fixed number of writes.
type keyPool struct {
	r                 *rand.Rand
	keys, writes      []int
	maxWrites, unused int
}

func newKeyPool(o *Options, r *rand.Rand) *keyPool {
	p := &keyPool{r: r, writes: make([]int, o.KeyCount), maxWrites: o.MaxWritesPerKey}
	for ; p.unused < o.KeyCount; p.unused++ {
		p.keys = append(p.keys, p.unused)
	}
	return p
}

func (p *keyPool) choose() int {
	i := len(p.keys) - 1
	for i > 0 && p.r.IntN(2) == 0 {
		i--
	}
	return i
}

// write chooses a key, and returns it with a value that has never been written to that key.
func (p *keyPool) write() (key, value int) {
	i := p.choose()
	if p.writes[i] == p.maxWrites {
		p.keys[i], p.writes[i] = p.unused, 0
		p.unused++
	}
	p.writes[i]++
	return p.keys[i], p.writes[i]
}

func transactionWorkload(model, write string, isValue func(json.RawMessage) bool, example string) *workloadSpec {
	return &workloadSpec{
		model: model, promise: "Isolation", replies: map[string]field{"txn": {"txn", example, listOf(stepOf(write, isValue))}},
		unchecked: map[string]string{"garbage-read": unwrittenValues},
		generator: func(o *Options, r *rand.Rand) func(int) operation {
			pool := newKeyPool(o, r)
			return func(int) operation {
				steps := make([][3]any, 1+r.IntN(o.MaxTxnLength))
				for i := range steps {
					if r.IntN(2) == 0 {
						steps[i] = [3]any{"r", pool.keys[pool.choose()], nil}
					} else {
						key, value := pool.write()
						steps[i] = [3]any{write, key, value}
					}
				}
				return operation{f: "txn", value: steps, body: object{"txn": steps}}
			}
		},
	}
}
