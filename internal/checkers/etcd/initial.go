package etcd

import "fmt"

// If the store held data before the history began, each key is unknown until an operation
// overwrites it or a response reveals its state. Every such response constrains the later ones.

// exclusion is an immutable list of conditions, so that the undo log can share it.
type exclusion struct {
	revision, version int64 // as in condition; both are 0 if the key is known to have existed
	next              *exclusion
}

func (e *exclusion) contains(revision, version int64) bool {
	for ; e != nil; e = e.next {
		if e.revision == revision && e.version == version {
			return true
		}
	}
	return false
}

// mayHave reports whether an unknown key may have the given modification revision. A revision of 0
// means that the key does not exist.
func (s *state) mayHave(key int32, revision int64) bool {
	return revision >= 0 && revision <= s.first && !s.keys[key].excluded.contains(revision, 0)
}

// mayHaveVersion reports whether the key may currently have the given version.
func (e *entry) mayHaveVersion(version int64) bool {
	if !e.relative {
		return version == e.version
	}
	return version >= e.version && !e.excluded.contains(0, version-e.version)
}

// exclude records that the key did not have the given revision or version when the history began.
func (e *entry) exclude(revision, version int64) {
	e.excluded = &exclusion{revision, version, e.excluded}
}

// guess reports whether to assume that a condition held, or that a key existed, when a write with
// an unknown outcome depends on initial data. Each call consumes one bit of s.guesses, and the
// search tries every combination.
func (s *state) guess() bool {
	s.guessed = true
	s.guessCount++
	return s.guesses>>(s.guessCount-1)&1 == 0
}

// reveal is like set, but records knowledge about a key rather than a modification.
func (s *state) reveal(key int32, e entry) {
	s.set(key, e)
	s.undo[len(s.undo)-1].learned = true
}

// learnFromConditions records what the result of o's conditions reveals about the initial data, and
// reports whether that result is possible. A failure reveals nothing if multiple conditions could
// have caused it.
func (s *state) learnFromConditions(o *operation, failed bool) bool {
	var uncertain []condition
	for _, c := range s.conditions[o.conditions.first:o.conditions.end] {
		if _, known := s.evaluate(c); !known {
			uncertain = append(uncertain, c)
		}
	}
	if failed && len(uncertain) > 1 {
		return true
	}
	for _, c := range uncertain {
		if holds, known := s.evaluate(c); known { // an earlier condition concerned the same key
			if !holds {
				return false
			}
			continue
		}
		e := s.keys[c.key]
		switch {
		case failed && c.version != 0:
			e.exclude(0, c.version-e.version)
		case failed:
			e.exclude(c.revision, 0)
		case c.version != 0:
			e.version, e.relative = c.version, false
			e.exclude(0, 0)
		case c.revision == 0:
			e = entry{}
		default:
			e.revision, e.unknown, e.hidden = c.revision, false, true
			e.exclude(0, 0)
		}
		s.reveal(c.key, e)
	}
	return true
}

// learnFromPair records the parts of a key's state that p reveals. It ignores the parts that
// contradict earlier responses, which state.compare then reports.
func (s *state) learnFromPair(p pair, keysOnly bool) {
	e := s.keys[p.key]
	if e.unknown && s.mayHave(p.key, p.revision) {
		e.revision, e.unknown, e.hidden = p.revision, false, true
		e.exclude(0, 0)
	}
	if e.hidden && !keysOnly {
		e.value, e.hidden = p.value, false
	}
	if e.relative && p.version > 0 && e.mayHaveVersion(p.version) {
		e.version, e.relative = p.version, false
	}
	if e != s.keys[p.key] {
		s.reveal(p.key, e)
	}
}

// learnFromEvents records what the watch events for the next revision reveal about the previous
// state of their keys.
func (s *state) learnFromEvents(events []observation) {
	for _, event := range events {
		if event.before > 0 {
			previous := s.pairs[event.before-1]
			previous.key = event.key
			s.learnFromPair(previous, false)
		}
		e := s.keys[event.key]
		if !e.unknown || !s.hasIsCreate || event.removed {
			continue
		}
		if event.isCreate && s.mayHave(event.key, 0) {
			e = entry{}
		} else {
			e.exclude(0, 0)
		}
		s.reveal(event.key, e)
	}
}

// learn uses the response to a range request to fill in the state of keys that predate the history.
// It returns a description of any contradiction with earlier conditions, or "".
func (s *state) learn(step *step, pairs []pair, count int64) string {
	for _, p := range pairs {
		s.learnFromPair(p, step.keysOnly)
	}
	first, end := s.rank[step.key], s.rank[step.key]+1
	switch {
	case step.limit > 0 && len(pairs) >= int(step.limit) && count > int64(len(pairs)):
		end = s.rank[pairs[len(pairs)-1].key]
	case s.texts[step.value] == "\x00":
		end = int32(len(s.sorted))
	case step.value != 0:
		end = s.rank[step.value]
	}
	for _, key := range s.sorted[first:max(first, end)] {
		if !s.keys[key].unknown {
			continue
		}
		if !s.mayHave(key, 0) {
			return fmt.Sprintf("its result for key %s contradicts an earlier condition", s.texts[key])
		}
		s.reveal(key, entry{})
	}
	return ""
}
