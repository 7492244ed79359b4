package etcd

// History holds the client operations recorded against an etcd cluster. Strings are interned and
// lists share backing arrays, so that a million operations fit in memory. The zero value is an
// empty history.
type History struct {
	operations     []operation
	steps          []step
	conditions     []condition
	results        []result
	pairs          []pair
	watches        []watch
	watchResponses []watchResponse
	events         []event
	hasIsCreate    bool     // whether watch events include IsCreate, which older reports omit
	texts          []string // interned keys, range ends and values
	files          []string
	dropped        string // first unsupported input that could affect the verdict, or ""
	line           int    // line number of the record being parsed
	ids            map[string]int32
}

// operation is a request together with its response.
type operation struct {
	call, ret int64
	revision  int64 // revision in the response, or 0 if there is none
	argument  int64 // requested revision of a range or compaction, or the lease ID
	line      int32
	client    int32
	file      int32
	kind      kind
	failed    bool // whether a transaction took its failure branch
	rejection rejection
	unknown   bool // whether the response is unknown
	persisted bool // whether the request is known to have taken effect despite an unknown response
	// These spans index into the History's shared conditions, steps and results arrays.
	conditions, then, otherwise, results span
}

// branch returns the steps that o executed according to its response.
func (o *operation) branch() span {
	if o.failed {
		return o.otherwise
	}
	return o.then
}

type span struct{ first, end int32 }

type kind uint8

const (
	other kind = iota // a request that does not affect any key
	read              // a standalone range request
	txn
	grant
	revoke
	compact
)

// rejection classifies a definite error response, which means that the request had no effect.
type rejection uint8

const (
	accepted rejection = iota
	compacted
	future
	otherRejection
)

// step is a single range, put or delete within a transaction.
type step struct {
	kind       stepKind
	keysOnly   bool
	key, value int32 // for a range, value is the range end, or 0 for a single key
	limit      int32
	lease      int64
}

type stepKind uint8

const (
	get stepKind = iota
	put
	remove
)

// condition is a transaction's comparison on one key. It compares the key's version if version is
// non-zero, and its modification revision otherwise.
type condition struct {
	key               int32
	revision, version int64
}

// result is the response to one step of a transaction.
type result struct {
	pairs    span
	count    int64
	deleted  bool
	multiple bool // whether more than one key was deleted
}

// pair is a key-value pair in a response. The version is 0 in older reports, which omit it.
type pair struct {
	key, value        int32
	revision, version int64
}

// Len returns the number of operations.
func (h *History) Len() int { return len(h.operations) }

// Unknown returns the number of operations whose outcome is unknown.
func (h *History) Unknown() int {
	count := 0
	for i := range h.operations {
		if h.operations[i].unknown {
			count++
		}
	}
	return count
}
