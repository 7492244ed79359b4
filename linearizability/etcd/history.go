package etcd

// History contains the operations of the clients of an etcd cluster. It is compact, so
// that a million operations fit into memory: texts have numbers, and lists share arrays.
type History struct {
	operations     []operation
	steps          []step
	conditions     []condition
	results        []result
	pairs          []pair
	watches        []watch
	watchResponses []watchResponse
	events         []event
	hasIsCreate    bool     // whether events tell that a key is new, which old reports don't
	texts          []string // keys, ends of ranges, and values
	files          []string
	dropped        string // the first thing that was not read, although it could change the verdict
	line           int    // that is being read
	ids            map[string]int32
}

// operation is a request with its response.
type operation struct {
	call, ret int64
	revision  int64 // of the response, or 0 if there is none
	argument  int64 // the revision of a range or a compaction, or the number of a lease
	line      int32
	client    int32
	file      int32
	kind      kind
	failed    bool // whether a transaction took its second branch
	rejection rejection
	unknown   bool // whether the response is unknown
	persisted bool // whether it took effect nevertheless
	// These are parts of the arrays of the history.
	conditions, then, otherwise, results span
}

type span struct{ first, end int32 }

type kind uint8

const (
	other kind = iota // has no effect on keys
	read              // a range, as the only step
	txn
	grant
	revoke
	compact
)

// rejection is a definite error, after which a request has no effect.
type rejection uint8

const (
	accepted rejection = iota
	compacted
	future
	otherRejection
)

// step is an operation within a transaction.
type step struct {
	kind       stepKind
	keysOnly   bool
	key, value int32 // value is the end of a range, or 0
	limit      int32
	lease      int64
}

type stepKind uint8

const (
	get stepKind = iota
	put
	remove
)

// condition compares a key's version if that is set, and otherwise its revision.
type condition struct {
	key               int32
	revision, version int64
}

// result is the response to a step.
type result struct {
	pairs    span
	count    int64
	deleted  bool
	multiple bool // more than one key was deleted
}

// pair is a key with its value in a response. Version is 0 in old reports.
type pair struct {
	key, value        int32
	revision, version int64
}

// Len returns the number of operations.
func (h *History) Len() int { return len(h.operations) }

// Unknown returns the number of operations of unknown outcome.
func (h *History) Unknown() int {
	count := 0
	for i := range h.operations {
		if h.operations[i].unknown {
			count++
		}
	}
	return count
}
