package transactions

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
)

// Level is a consistency model for transactions.
type Level struct {
	name string
	// dirty allows reads of what other transactions have aborted or not finished.
	dirty bool
	// skew says which cycles with anti-dependencies are allowed.
	skew skew
	// order is the order of transactions that must be kept.
	order order
	// rare means that the level has no checker of its own, see between.
	rare bool
}

type skew uint8

const (
	skewAny      skew = iota // read committed and weaker: all
	skewAdjacent             // snapshot isolation: those with two in a row
	skewNone                 // serializable
)

type order uint8

const (
	orderNone     order = iota
	orderProcess        // of each client
	orderRealtime       // of transactions that don't overlap
)

// levels has the names that Jepsen uses, from weak to strong.
var levels = []Level{
	{"read-uncommitted", true, skewAny, orderNone, false},
	{"read-committed", false, skewAny, orderNone, false},
	{"snapshot-isolation", false, skewAdjacent, orderNone, false},
	{"repeatable-read", false, skewNone, orderNone, false},
	{"serializable", false, skewNone, orderNone, false},
	{"strong-session-read-uncommitted", true, skewAny, orderProcess, false},
	{"strong-session-read-committed", false, skewAny, orderProcess, false},
	{"strong-session-snapshot-isolation", false, skewAdjacent, orderProcess, false},
	{"strong-session-serializable", false, skewNone, orderProcess, false},
	{"strong-read-uncommitted", true, skewAny, orderRealtime, false},
	{"strong-read-committed", false, skewAny, orderRealtime, false},
	{"strong-snapshot-isolation", false, skewAdjacent, orderRealtime, false},
	{"strict-serializable", false, skewNone, orderRealtime, false},
}

// aliases are other names of levels. Transactions on all data are operations on one
// object, so two conditions for operations are levels too. "View" and "one-copy" mean that
// only the reads count, which is all that clients see.
var aliases = map[string]string{
	"pl-1": "read-uncommitted", "pl-2": "read-committed", "pl-si": "snapshot-isolation", "pl-2.99": "repeatable-read",
	"pl-3": "serializable", "conflict-serializable": "serializable", "view-serializable": "serializable", "1sr": "serializable",
	"pl-ss": "strict-serializable", "strong-serializable": "strict-serializable", "linearizable": "strict-serializable",
	"sequential": "strong-session-serializable", "session-serializable": "strong-session-serializable",
	"strong-session-pl-1": "strong-session-read-uncommitted", "strong-session-pl-2": "strong-session-read-committed",
	"strong-pl-1": "strong-read-uncommitted", "strong-pl-2": "strong-read-committed",
	"pl-2+": "consistent-view", "pl-fcv": "forward-consistent-view", "pl-3u": "update-serializable", "pl-cs": "cursor-stability",
	"pl-2l": "monotonic-view", "pl-msr": "monotonic-snapshot-read",
}

// singleOperationModels are conditions for single operations, which forbid no anomaly of
// transactions.
var singleOperationModels = []string{"causal", "pram", "monotonic-reads", "monotonic-writes", "read-your-writes", "writes-follow-reads"}

// ParseLevel returns the level with one of Jepsen's names, such as "snapshot-isolation".
func ParseLevel(name string) (Level, error) {
	folded := strings.TrimPrefix(strings.ReplaceAll(strings.ToLower(name), "_", "-"), ":")
	if full, known := aliases[folded]; known {
		folded = full
	}
	if _, known := rare[folded]; known {
		return Level{name: folded, rare: true}, nil
	}
	if slices.Contains(singleOperationModels, folded) {
		return Level{}, fmt.Errorf("%s is a condition for single operations; for transactions, type causal-cerone or strong-session-serializable", folded)
	}
	if l := levelOf(folded); l.name != "" {
		return l, nil
	}
	all := make([]string, len(levels))
	for i, l := range levels {
		all[i] = l.name
	}
	all = slices.AppendSeq(all, maps.Keys(rare))
	slices.Sort(all[len(levels):])
	return Level{}, fmt.Errorf("%q is unknown; %s", name, names.Suggest(name, all))
}

// levelOf returns the level with a checker of its own that has a name, or the zero Level.
func levelOf(name string) Level {
	i := slices.IndexFunc(levels, func(l Level) bool { return l.name == name })
	if i < 0 {
		return Level{}
	}
	return levels[i]
}

// String returns Jepsen's name.
func (l Level) String() string { return l.name }
