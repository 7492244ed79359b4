package etcd

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
)

// entry is the state of one key. Its revision is 0 if the key does not exist.
type entry struct {
	value                    int32
	revision, version, lease int64
	// unknown means that the store held data before the history began, and that no response has
	// revealed this key's state yet.
	unknown bool
	hidden  bool // whether the key is known to exist, but no response has revealed its value
	// relative means that version counts only the writes since the history began, because no
	// response has revealed the key's initial version.
	relative bool
	// excluded lists the conditions that did not hold for the key when the history began.
	excluded *exclusion
}

// isAbsent reports whether the key is known not to exist.
func (e *entry) isAbsent() bool { return e.revision == 0 && !e.unknown }

// state models the contents of an etcd store at one revision.
type state struct {
	*History
	revision int64
	keys     []entry // indexed by string ID
	sorted   []int32 // all string IDs, in lexicographic order
	rank     []int32 // index of each string ID in sorted
	live     []int32 // sorted ranks of the keys that currently exist
	open     bool    // whether the store held data before the history began
	undo     []change
	leases   map[int64]lease
	revoked  []effect
	granted  []effect // grants with unknown outcomes that the writes so far have required
	// reached lists the responses that first showed the store to have reached each revision. It is
	// sorted by both revision and return time.
	reached []bound
	first   int64 // the revision at which the history begins
	// guessed records that the effect of an operation has depended on unknown initial data, so that
	// a mismatch does not prove a violation.
	guessed bool
	// guesses holds the assumptions to make about that data for the current write; see state.guess.
	guesses, guessCount int
}

type change struct {
	key     int32
	before  entry
	learned bool // whether a response revealed the key's initial state, without modifying the key
}

func newState(h *History, revision int64, reached []bound) *state {
	open := revision > 1
	s := &state{History: h, revision: revision, first: revision, reached: reached, leases: h.findLeases(), open: open, keys: make([]entry, len(h.texts)), sorted: make([]int32, len(h.texts)), rank: make([]int32, len(h.texts))}
	for i := range s.sorted {
		s.sorted[i], s.keys[i] = int32(i), entry{unknown: open, relative: open}
	}
	slices.SortFunc(s.sorted, func(a, b int32) int { return strings.Compare(h.texts[a], h.texts[b]) })
	for i, key := range s.sorted {
		s.rank[key] = int32(i)
	}
	return s
}

func (s *state) set(key int32, after entry) {
	s.undo = append(s.undo, change{key: key, before: s.keys[key]})
	s.replace(key, after)
}

func (s *state) replace(key int32, after entry) {
	if exists := after.revision > 0; exists != (s.keys[key].revision > 0) {
		index, _ := slices.BinarySearch(s.live, s.rank[key])
		if exists {
			s.live = slices.Insert(s.live, index, s.rank[key])
		} else {
			s.live = slices.Delete(s.live, index, index+1)
		}
	}
	s.keys[key] = after
}

// rollback restores an earlier revision by undoing changes until the undo log has the given length.
func (s *state) rollback(changes int, revision int64) {
	for len(s.undo) > changes {
		last := s.undo[len(s.undo)-1]
		s.undo = s.undo[:len(s.undo)-1]
		s.replace(last.key, last.before)
	}
	s.revision = revision
	s.revoked, s.granted = upTo(s.revoked, revision), upTo(s.granted, revision)
}

// run applies o to the state and reports whether it modified the store. If o's response is known
// and does not match the state, run also returns a description of the mismatch.
func (s *state) run(o *operation) (changed bool, wrong string) {
	switch o.kind {
	case revoke:
		// A lease that predates the history may be attached to any key that does.
		if s.open && len(s.leases[o.argument].grants) == 0 {
			s.guessed = true
		}
		for _, rank := range slices.Clone(s.live) {
			if key := s.sorted[rank]; s.keys[key].lease == o.argument && o.argument != 0 {
				s.set(key, entry{})
				changed = true
			}
		}
		if changed && o.revision <= 0 {
			s.revoked = append(s.revoked, effect{o, s.revision + 1})
		}
	case txn:
		failed, certain := s.fails(o)
		if !o.unknown && failed != o.failed && certain {
			return false, fmt.Sprintf("it reported that its conditions %s, but they %s at revision %d", holds(!o.failed), holds(!failed), s.revision)
		}
		if !certain {
			failed = o.failed
			if o.unknown {
				failed = !s.guess()
			}
			if !s.learnFromConditions(o, failed) {
				return false, "it reported that its conditions held, but they contradict each other"
			}
		}
		branch := o.then
		if failed {
			branch = o.otherwise
		}
		changed, wrong = s.follow(o, branch)
	case read:
		if o.argument == 0 || o.argument == s.revision {
			_, wrong = s.follow(o, o.then)
		}
	}
	if changed {
		s.revision++
	}
	return changed, wrong
}

func holds(yes bool) string {
	if yes {
		return "held"
	}
	return "did not hold"
}

// fails reports whether any of transaction o's conditions is known to be false. If not, the result
// is certain only if all of the conditions are known to be true.
func (s *state) fails(o *operation) (failed, certain bool) {
	certain = true
	for _, c := range s.conditions[o.conditions.first:o.conditions.end] {
		holds, known := s.evaluate(c)
		if known && !holds {
			return true, true
		}
		certain = certain && known
	}
	return false, certain
}

// evaluate reports whether condition c holds. The result may not be known if the key predates the
// history.
func (s *state) evaluate(c condition) (holds, known bool) {
	e := &s.keys[c.key]
	switch {
	case c.version != 0 && e.relative:
		return false, !e.mayHaveVersion(c.version)
	case c.version != 0:
		return e.version == c.version, true
	case e.unknown:
		return false, !s.mayHave(c.key, c.revision)
	}
	return e.revision == c.revision, true
}

// follow executes the steps in one branch of o, and compares their results with o's response.
func (s *state) follow(o *operation, branch span) (changed bool, wrong string) {
	answers := s.results[o.results.first:o.results.end]
	if !o.unknown && len(answers) != int(branch.end-branch.first) {
		return false, fmt.Sprintf("it contains %s for %s", names.Count(len(answers), "result"), names.Count(int(branch.end-branch.first), "step"))
	}
	steps := s.steps[branch.first:branch.end]
	for i, step := range steps {
		var answer *result
		if !o.unknown {
			answer = &answers[i]
			if answer.multiple || step.kind != remove && answer.deleted || step.kind != get && (answer.count != 0 || answer.pairs.first != answer.pairs.end) {
				return changed, fmt.Sprintf("its result for key %s does not match the requested operation", s.texts[step.key])
			}
		}
		e := s.keys[step.key]
		switch step.kind {
		case put:
			if step.lease != 0 {
				wrong = s.checkLease(o, step.lease)
				if wrong != "" {
					return changed, wrong
				}
			}
			s.set(step.key, entry{value: step.value, revision: s.revision + 1, version: e.version + 1, lease: step.lease, relative: e.relative, excluded: e.excluded})
			changed = true
		case remove:
			exists := e.revision > 0
			switch {
			case !e.unknown:
			case !s.mayHave(step.key, 0):
				exists = true
			case answer != nil:
				exists = answer.deleted
			default:
				// The search applies a write without a response only to explain a revision, so the key
				// must have existed unless another step changed the store.
				exists = len(steps) == 1 || s.guess()
			}
			if answer != nil && answer.deleted != exists {
				key := s.texts[step.key]
				if exists {
					return changed, fmt.Sprintf("it did not delete key %s, which existed at revision %d", key, s.revision)
				}
				return changed, fmt.Sprintf("it deleted key %s, which did not exist at revision %d", key, s.revision)
			}
			if exists {
				s.set(step.key, entry{})
				changed = true
			} else if e.unknown {
				s.reveal(step.key, entry{})
			}
		case get:
			if answer != nil {
				wrong = s.compare(&step, answer)
				if wrong != "" {
					return changed, wrong
				}
			}
		}
	}
	return changed, ""
}

// compare checks the response to a range request against the current state. It returns a
// description of the first difference, or "".
func (s *state) compare(step *step, answer *result) string {
	pairs := s.pairs[answer.pairs.first:answer.pairs.end]
	if s.open {
		if wrong := s.learn(step, pairs, answer.count); wrong != "" {
			return wrong
		}
	}
	first, _ := slices.BinarySearch(s.live, s.rank[step.key])
	end := first
	if step.value != 0 {
		end = len(s.live)
		if s.texts[step.value] != "\x00" { // a range end of "\x00" selects all subsequent keys
			end, _ = slices.BinarySearch(s.live, s.rank[step.value])
		}
		end = max(first, end)
	} else if s.keys[step.key].revision > 0 {
		end++
	}
	expected := s.live[first:end]
	if step.limit > 0 && len(expected) > int(step.limit) {
		expected = expected[:step.limit]
	}
	for i, p := range pairs {
		if i >= len(expected) || s.sorted[expected[i]] != p.key {
			if e := &s.keys[p.key]; e.revision == 0 {
				return fmt.Sprintf("it returned %s = %s from revision %d, but the key did not exist at revision %d", s.texts[p.key], s.texts[p.value], p.revision, s.revision)
			}
			if i >= len(expected) {
				return fmt.Sprintf("it returned %s, which was not requested", s.texts[p.key])
			}
			return fmt.Sprintf("it returned %s but omitted %s, which sorts first", s.texts[p.key], s.texts[s.sorted[expected[i]]])
		}
		e := &s.keys[p.key]
		if step.keysOnly && step.value != 0 && p.value != 0 {
			return fmt.Sprintf("it returned the value of %s in a keys-only request", s.texts[p.key])
		}
		if e.revision != p.revision || e.value != p.value && !step.keysOnly || p.version > 0 && !e.mayHaveVersion(p.version) {
			if e.revision == p.revision && (e.value == p.value || step.keysOnly) {
				if e.relative {
					return fmt.Sprintf("it returned version %d of %s, which contradicts earlier responses", p.version, s.texts[p.key])
				}
				return fmt.Sprintf("it returned version %d of %s instead of %d", p.version, s.texts[p.key], e.version)
			}
			return fmt.Sprintf("it returned %s = %s from revision %d, but at revision %d the value was %s from revision %d",
				s.texts[p.key], s.texts[p.value], p.revision, s.revision, s.texts[e.value], e.revision)
		}
	}
	if len(pairs) < len(expected) {
		key := s.sorted[expected[len(pairs)]]
		return fmt.Sprintf("it omitted %s, whose value was %s at revision %d", s.texts[key], s.texts[s.keys[key].value], s.revision)
	}
	if cut := s.open && step.limit > 0 && len(pairs) == int(step.limit); answer.count < int64(end-first) || answer.count > int64(end-first) && !cut {
		return fmt.Sprintf("it counted %s instead of %d", names.Count(int(answer.count), "key"), end-first)
	}
	return ""
}
