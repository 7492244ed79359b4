package transactions

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
)

// Level is a transactional consistency level, such as snapshot isolation. Use [ParseLevel] to
// obtain one.
type Level struct {
	name string
	// dirty allows reads of aborted or intermediate writes.
	dirty bool
	// skew specifies which cycles with anti-dependencies the level allows.
	skew skew
	// order specifies whether the level must respect process or real-time order.
	order order
	// rare reports whether the level lacks a dedicated checker; see between.
	rare bool
}

type skew uint8

const (
	skewAny      skew = iota // allow all such cycles (read committed and weaker)
	skewAdjacent             // allow only cycles with two consecutive anti-dependencies (snapshot isolation)
	skewNone                 // allow no cycles (serializable)
)

type order uint8

const (
	orderNone     order = iota
	orderProcess        // each client's transactions take effect in order
	orderRealtime       // transactions that do not overlap take effect in order
)

// levels lists the levels that have a dedicated checker, using Jepsen's names, roughly from weakest
// to strongest.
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

// aliases maps alternative level names to their canonical names. "linearizable" and "sequential"
// are included because a transaction can be viewed as a single operation on the whole database.
// View and one-copy serializability constrain only the results of reads, which is all that clients
// can observe, so they are checked as serializable.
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

// singleOperationModels lists consistency models that apply to individual operations. They forbid
// no transactional anomaly, so ParseLevel rejects them.
var singleOperationModels = []string{"causal", "pram", "monotonic-reads", "monotonic-writes", "read-your-writes", "writes-follow-reads"}

// ParseLevel returns the level with the given Jepsen name, such as "snapshot-isolation". The name
// is case-insensitive. ParseLevel returns an error if the name is not a known transactional level.
func ParseLevel(name string) (Level, error) {
	folded := strings.TrimPrefix(strings.ReplaceAll(strings.ToLower(name), "_", "-"), ":")
	if full, known := aliases[folded]; known {
		folded = full
	}
	if _, known := rare[folded]; known {
		return Level{name: folded, rare: true}, nil
	}
	if slices.Contains(singleOperationModels, folded) {
		return Level{}, fmt.Errorf("%s applies only to single operations; for transactions, use causal-cerone or strong-session-serializable", folded)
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
	return Level{}, fmt.Errorf("unknown level %q; %s", name, names.Suggest(name, all))
}

// levelOf returns the entry in levels that has the given name, or the zero Level if there is none.
func levelOf(name string) Level {
	i := slices.IndexFunc(levels, func(l Level) bool { return l.name == name })
	if i < 0 {
		return Level{}
	}
	return levels[i]
}

// String returns Jepsen's name for the level.
func (l Level) String() string { return l.name }
