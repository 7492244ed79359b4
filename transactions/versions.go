package transactions

import (
	"fmt"
	"slices"

	"quorumlab/internal/checkers/position"
	"quorumlab/linearizability"
)

// version is one value written to a key, or the key's initial empty state.
type version struct {
	key      int32
	before   int32 // previous version in the key's lookup chain
	value    string
	writer   int32 // the transaction that wrote this version, or none
	step     int32 // index of the write among the writer's steps
	last     bool  // whether this is the writer's final write to the key
	position int32 // 1-based position in the list, or 0 if no read observed it
}

// none is the writer recorded for an initial version, or for a value that no transaction wrote.
const none = -1

// observation records that a committed transaction read a version that it did not write itself.
type observation struct{ reader, version int32 }

// index records which transactions wrote and read each version of each key.
type index struct {
	h        History
	level    Level
	keys     map[string]int32
	names    []string // name of each key
	initial  []int32  // initial version of each key
	given    []int32  // for each key, the version written by the Initial transaction, or none
	lists    []bool   // whether each key is a list
	forked   []bool   // for each list key, whether its reads disagree about the order
	byKey    groups   // the versions of each key
	versions []version
	lookup   lookup
	// order holds, for each list key, the sequence of versions that reads have revealed, excluding
	// the initial version.
	order [][]int32
	// committed marks the transactions that must have committed: those with outcome ok, and those
	// with an unknown outcome whose write a committed transaction read. At levels that allow dirty
	// reads, such a read does not prove a commit.
	committed []bool
	// presumes treats a read of a transaction's write as proof of its commit even at levels that
	// allow dirty reads. If presumes is false, readsUnknown records whether any such read occurred.
	presumes, readsUnknown bool
	// ignoresTies omits the process edges between transactions that have equal times.
	ignoresTies bool

	observations []observation
	anomalies    []Anomaly
}

// newIndex validates and indexes a history. Errors identify the 1-based position of the transaction
// and the invalid field.
func newIndex(h History, l Level, presumes bool) (*index, error) {
	steps, writes := 0, 0
	for t := range h {
		for i := range h[t].Steps {
			steps++
			if h[t].Steps[i].Kind.writes() {
				writes++
			}
		}
	}
	x := &index{
		h: h, level: l, presumes: presumes, keys: make(map[string]int32), committed: make([]bool, len(h)), observations: make([]observation, 0, steps-writes),
		// leave room for each key's initial version
		lookup: lookup{others: make(map[versionKey]int32)}, versions: make([]version, 0, writes+writes/8),
	}
	for t := range h {
		if err := h[t].validate(); err != nil {
			return nil, position.Errorf("%v: %w", position.Transaction(t), err)
		}
		if err := x.write(int32(t)); err != nil {
			return nil, position.Errorf("%v: %w", position.Transaction(t), err)
		}
	}
	x.order, x.forked = make([][]int32, len(x.initial)), make([]bool, len(x.initial))
	var pending []int32
	for t := range h {
		if h[t].Outcome == linearizability.OutcomeOK {
			x.committed[t] = true
			pending = append(pending, int32(t))
		}
	}
	for i := 0; i < len(pending); i++ { // pending grows during the loop, as reads prove that more transactions committed
		pending = x.read(pending[i], pending)
	}
	if l.dirty {
		x.followLongestReads()
	}
	x.byKey = group(len(x.versions), len(x.initial), func(i int) (int32, int32) { return x.versions[i].key, int32(i) })
	return x, nil
}

// key returns the index of s's key, registering the key if it is new. It returns an error if the
// key is used as both a list and a register.
func (ix *index) key(s *Step) (int32, error) {
	k, known := ix.keys[s.Key]
	if !known {
		k = int32(len(ix.initial))
		ix.keys[s.Key] = k
		ix.names = append(ix.names, s.Key)
		ix.lookup.chains = append(ix.lookup.chains, chain{})
		ix.initial = append(ix.initial, int32(len(ix.versions)))
		ix.versions = append(ix.versions, version{key: k, writer: none, last: true})
		ix.given = append(ix.given, none)
		ix.lists = append(ix.lists, s.Kind.lists())
	}
	if ix.lists[k] != s.Kind.lists() {
		return 0, fmt.Errorf("steps: key %s is used as both a list and a register", s.Key)
	}
	return k, nil
}

// write records the versions that transaction t writes.
func (ix *index) write(t int32) error {
	steps := ix.h[t].Steps
	for i := range steps {
		s := &steps[i]
		k, err := ix.key(s)
		if err != nil {
			return err
		}
		if !s.Kind.writes() {
			continue
		}
		if before, twice := ix.find(k, s.Value); twice {
			return position.Errorf("steps: value %s is written to key %s twice, first in %v; use unique values so that each read identifies its write",
				s.Value, s.Key, position.Transaction(int(ix.versions[before].writer)))
		}
		v := ix.addVersion(version{key: k, value: s.Value, writer: t, step: int32(i), last: ix.isLast(t, i)})
		if ix.h[t].Initial && ix.h[t].Outcome == linearizability.OutcomeOK {
			ix.given[k] = v
		}
	}
	return nil
}

// isLast reports whether the given step is transaction t's final write to that step's key.
func (ix *index) isLast(t int32, step int) bool {
	steps := ix.h[t].Steps
	return !slices.ContainsFunc(steps[step+1:], func(s Step) bool { return s.Kind.writes() && s.Key == steps[step].Key })
}

// read records the versions that committed transaction t read, and reports the anomalies that a
// single read can reveal. It returns pending, extended with any transactions that these reads prove
// to have committed.
func (ix *index) read(t int32, pending []int32) []int32 {
	steps, first := ix.h[t].Steps, len(ix.observations)
	for i := range steps {
		s := &steps[i]
		if s.Kind.writes() || ix.lacksResponse(t, s) {
			continue
		}
		k := ix.keys[s.Key]
		seen := ix.initial[k]
		for _, v := range ix.seen(t, k, s) {
			seen = v
			w := ix.versions[v].writer
			switch {
			case w == none || ix.committed[w] || ix.h[w].Outcome != linearizability.OutcomeUnknown:
			case ix.level.dirty && !ix.presumes:
				ix.readsUnknown = true
			default:
				ix.committed[w] = true
				pending = append(pending, w)
			}
		}
		if n, order := len(s.Seen), ix.order[k]; ix.lists[k] && n > 0 {
			if n <= len(order) && ix.versions[order[n-1]].value == s.Seen[n-1] {
				seen = order[n-1] // common case, which avoids a lookup
			} else if last, known := ix.find(k, s.Seen[n-1]); known {
				seen = last
			}
		}
		ix.checkOwn(t, i)
		ix.checkInitial(t, k, s)
		if v := ix.versions[seen]; v.writer != t && !slices.Contains(ix.observations[first:], observation{t, seen}) {
			ix.observations = append(ix.observations, observation{t, seen})
			if !v.last && ix.committed[v.writer] {
				ix.report("G1b", fmt.Sprintf("T1 read the intermediate value %s that T2 wrote to key %s before modifying the key again", v.value, s.Key), t, v.writer)
			}
		}
	}
	return pending
}

// lacksResponse reports whether s is a read whose result the client never received.
func (ix *index) lacksResponse(t int32, s *Step) bool {
	return !s.Kind.writes() && len(s.Seen) == 0 && ix.h[t].Outcome == linearizability.OutcomeUnknown
}

// seen returns the versions that read s observed. For a list, it omits the prefix that earlier
// reads have already established, and extends the known version order.
func (ix *index) seen(t, k int32, s *Step) []int32 {
	order := ix.order[k]
	same := 0
	for same < min(len(order), len(s.Seen)) && ix.versions[order[same]].value == s.Seen[same] {
		same++
	}
	if same == len(s.Seen) && ix.lists[k] {
		return nil
	}
	var fresh []int32
	for _, value := range s.Seen[same:] {
		v, known := ix.find(k, value)
		if !known {
			ix.report("garbage-read", fmt.Sprintf("T1 read %s from key %s, but no transaction wrote that value", value, s.Key), t)
			// Record the unwritten value, so that later reads of the list remain consistent with
			// this one.
			v = ix.addVersion(version{key: k, value: value, writer: none, last: true})
		} else if w := ix.versions[v].writer; w != none && ix.h[w].Outcome == linearizability.OutcomeFailed {
			ix.report("G1a", fmt.Sprintf("T1 read %s from key %s, but T2, which wrote that value, aborted", value, s.Key), t, w)
		}
		fresh = append(fresh, v)
	}
	if !ix.lists[k] {
		return fresh
	}
	if twice, found := ix.duplicate(fresh, same); found {
		ix.report("duplicate-elements", fmt.Sprintf("T1 read key %s = [%s], which contains %s twice", s.Key, short(s.Seen), twice), t)
		return fresh
	}
	if same < len(order) {
		ix.forked[k] = true
		ix.report("incompatible-order", fmt.Sprintf("T1 read key %s = [%s], but another transaction read %s as element %d",
			s.Key, short(s.Seen), ix.versions[order[same]].value, same+1), t)
		return fresh
	}
	for _, v := range fresh {
		if earlier, missing := ix.missingAppend(v); missing {
			ix.report("incompatible-order", fmt.Sprintf("T1 read key %s = [%s], but T2 appended %s before %s", s.Key, short(s.Seen), earlier, ix.versions[v].value), t, ix.versions[v].writer)
		}
		order = append(order, v)
		ix.versions[v].position = int32(len(order))
	}
	ix.order[k] = order
	return fresh
}

// duplicate returns a value that appears twice in a list read, if there is one. The list consists
// of a prefix of length known, which matches earlier reads, followed by the versions in fresh.
func (ix *index) duplicate(fresh []int32, known int) (value string, found bool) {
	sorted := fresh
	if len(fresh) > 1 {
		sorted = slices.Clone(fresh)
		slices.Sort(sorted)
	}
	for i, v := range sorted {
		position := int(ix.versions[v].position)
		if position > 0 && position <= known || i > 0 && sorted[i-1] == v {
			return ix.versions[v].value, true
		}
	}
	return "", false
}

// missingAppend returns the value that v's writer appended to the same list just before v, and
// reports whether that value is missing from the list's known order.
func (ix *index) missingAppend(v int32) (value string, missing bool) {
	version := &ix.versions[v]
	if version.writer == none {
		return "", false
	}
	for _, s := range slices.Backward(ix.h[version.writer].Steps[:version.step]) {
		if s.Kind == Append && s.Key == ix.names[version.key] {
			earlier, _ := ix.find(version.key, s.Value)
			return s.Value, ix.versions[earlier].position == 0
		}
	}
	return "", false
}

// checkOwn checks that a read is consistent with its own transaction's earlier steps on the same
// key, and does not observe the transaction's later writes.
func (ix *index) checkOwn(t int32, step int) {
	steps := ix.h[t].Steps
	s := &steps[step]
	var own []string // values that the transaction has written since it last read the key
	before := step - 1
	for ; before >= 0; before-- {
		b := &steps[before]
		if b.Key != s.Key || ix.lacksResponse(t, b) {
			continue
		}
		if !b.Kind.writes() {
			break
		}
		own = append(own, b.Value)
		if b.Kind == Write {
			break
		}
	}
	slices.Reverse(own)
	fits := true
	switch {
	case before < 0: // the earlier steps on this key, if any, are all appends
		fits = len(own) <= len(s.Seen) && slices.Equal(own, s.Seen[len(s.Seen)-len(own):])
	case steps[before].Kind == Write:
		fits = slices.Equal(s.Seen, own)
	default:
		old := steps[before].Seen
		fits = len(s.Seen) == len(old)+len(own) && slices.Equal(s.Seen[:len(old)], old) && slices.Equal(s.Seen[len(old):], own)
	}
	if !fits {
		ix.report("internal", fmt.Sprintf("T1 %v, which contradicts its own earlier steps", s), t)
	}
	for i := step + 1; i < len(steps); i++ {
		if steps[i].Kind.writes() && steps[i].Key == s.Key && slices.Contains(s.Seen, steps[i].Value) {
			ix.report("future-read", fmt.Sprintf("T1 read %s from key %s before writing that value itself", steps[i].Value, s.Key), t)
		}
	}
}

// report records an anomaly, unless the level allows it or an anomaly with the same name has
// already been recorded.
func (ix *index) report(name, reason string, transactions ...int32) {
	if ix.level.allows(name) || slices.ContainsFunc(ix.anomalies, func(a Anomaly) bool { return a.Name == name }) {
		return
	}
	a := Anomaly{Name: name, Reasons: []string{reason}}
	for _, t := range transactions {
		a.Transactions = append(a.Transactions, int(t))
	}
	ix.anomalies = append(ix.anomalies, a)
}

// short joins values with spaces, keeping only the last few elements of a long list.
func short(values []string) string {
	const maxElements = 10
	text := ""
	if len(values) > maxElements {
		text, values = "... ", values[len(values)-maxElements:]
	}
	for i, v := range values {
		if i > 0 {
			text += " "
		}
		text += v
	}
	return text
}
