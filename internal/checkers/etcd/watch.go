package etcd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/checkers/notation"
)

// watch is a subscription to changes to a key, or to all keys with a given prefix.
type watch struct {
	line, file  int32
	key         int32
	prefix      bool
	revision    int64 // requested start revision, or 0 to start at the next revision
	responses   span
	first, last int64 // range of revisions in which no event may be missing
}

// watchResponse is one message in a watch's response stream.
type watchResponse struct {
	events   span
	revision int64
	time     int64
	progress bool // whether this is a progress notification: all events up to revision have been sent
}

// event is a watch event, which reports a put or delete of one key.
type event struct {
	key, value        int32
	revision          int64
	removed, isCreate bool
	before            int32 // index of the previous value in History.pairs plus 1, or 0 if absent
}

// request parses the request that created the watch.
func (w *watch) request(h *History, s *notation.Scanner) {
	s.Object(func(name []byte) {
		switch string(name) {
		case "Key":
			w.key = h.text(s)
		case "Revision":
			w.revision = s.Int()
		case "WithPrefix":
			w.prefix = string(s.Raw()) == "true"
		case "WithProgressNotify", "WithPrevKV": // progress notifications and previous values are always checked if present
			s.Raw()
		default:
			h.skip(s, name)
		}
	})
}

func (w *watch) watchResponses(h *History, s *notation.Scanner) {
	w.responses.first = int32(len(h.watchResponses))
	s.List(func() {
		n := watchResponse{events: span{int32(len(h.events)), int32(len(h.events))}}
		s.Object(func(name []byte) {
			switch string(name) {
			case "Events":
				s.List(func() { h.events = append(h.events, h.event(s)) })
				n.events.end = int32(len(h.events))
			case "IsProgressNotify":
				n.progress = string(s.Raw()) == "true"
			case "Revision":
				n.revision = s.Int()
			case "Time":
				n.time = s.Int()
			default:
				s.Raw()
			}
		})
		h.watchResponses = append(h.watchResponses, n)
	})
	w.responses.end = int32(len(h.watchResponses))
}

func (h *History) event(s *notation.Scanner) (e event) {
	s.Object(func(name []byte) {
		switch string(name) {
		case "Type":
			switch kind := string(s.Word()); kind {
			case "put-operation":
			case "delete-operation":
				e.removed = true
			default:
				s.Err = fmt.Errorf("field Type: invalid value %q; want put-operation or delete-operation", kind)
			}
		case "Key":
			e.key = h.text(s)
		case "Value":
			e.value = h.value(s)
		case "Revision":
			e.revision = s.Int()
		case "IsCreate":
			e.isCreate = string(s.Raw()) == "true"
			h.hasIsCreate = true
		case "PrevValue":
			if p, given := h.pair(s); given {
				h.pairs = append(h.pairs, p)
				e.before = int32(len(h.pairs))
			}
		default:
			s.Raw()
		}
	})
	return e
}

// wants reports whether watch w covers the given key.
func (h *History) wants(w *watch, key int32) bool {
	return w.key == key || w.prefix && strings.HasPrefix(h.texts[key], h.texts[w.key])
}

// checkWatches verifies the guarantees that apply to each watch in isolation. Events must match the
// request, arrive in revision order and not be duplicated. All events of one revision must arrive
// in the same response, and no event may follow a progress notification that covers its revision.
func (c *checker) checkWatches() string {
	for i := range c.watches {
		w := &c.watches[i]
		blame := func(format string, values ...any) string {
			return c.watchName(w) + " " + fmt.Sprintf(format, values...) + "."
		}
		latest, progress := int64(0), int64(0)
		keys := make(map[int32]bool) // keys already seen at the latest revision
		w.first = w.revision
		for _, n := range c.watchResponses[w.responses.first:w.responses.end] {
			if n.progress {
				if n.revision < max(latest, progress) {
					return blame("received a progress notification for revision %d after it had already reached revision %d", n.revision, max(latest, progress))
				}
				progress = n.revision
				if w.first == 0 {
					w.first = progress + 1
				}
				continue
			}
			before := latest
			for _, e := range c.events[n.events.first:n.events.end] {
				what := c.change(&e)
				switch {
				case !c.wants(w, e.key):
					return blame("received the %s at revision %d, which is outside the watched keys", what, e.revision)
				case e.revision < w.revision:
					return blame("received the %s at revision %d, although it started at revision %d", what, e.revision, w.revision)
				case e.revision <= progress:
					return blame("received the %s at revision %d after a progress notification for revision %d", what, e.revision, progress)
				case e.revision < latest:
					return blame("received the %s at revision %d after revision %d; events must arrive in revision order", what, e.revision, latest)
				case e.revision == latest && keys[e.key]:
					return blame("received the change to %s at revision %d twice", c.texts[e.key], e.revision)
				case e.revision == before:
					return blame("received the %s at revision %d in a separate response; all events of one revision must arrive together", what, e.revision)
				case e.revision > latest:
					clear(keys)
				}
				latest, keys[e.key] = e.revision, true
				if w.first == 0 {
					w.first = latest
				}
			}
		}
		w.last = max(latest, progress)
	}
	return ""
}

func (c *checker) change(e *event) string {
	if e.removed {
		return "deletion of " + c.texts[e.key]
	}
	return fmt.Sprintf("write of %s = %s", c.texts[e.key], c.texts[e.value])
}

func (c *checker) watchName(w *watch) string {
	keys := c.texts[w.key]
	if w.prefix {
		keys = "keys with prefix " + keys
		if w.key == 0 {
			keys = "all keys"
		}
	}
	return fmt.Sprintf("The watch for %s on %s", keys, c.location(w.line, w.file))
}

// observation is an event together with the watch that received it.
type observation struct {
	event
	watch int32
	time  int64 // time at which the client received the event
}

// observe collects the events from all watches into c.observed, sorted by revision.
func (c *checker) observe() {
	for i := range c.watches {
		for _, n := range c.watchResponses[c.watches[i].responses.first:c.watches[i].responses.end] {
			for _, e := range c.events[n.events.first:n.events.end] {
				c.observed = append(c.observed, observation{e, int32(i), n.time})
			}
		}
	}
	slices.SortStableFunc(c.observed, func(a, b observation) int { return cmp.Compare(a.revision, b.revision) })
}

// observedAt returns the watch events for the given revision.
func (c *checker) observedAt(revision int64) []observation {
	first, _ := slices.BinarySearchFunc(c.observed, revision, func(o observation, r int64) int { return cmp.Compare(o.revision, r) })
	end := first
	for end < len(c.observed) && c.observed[end].revision == revision {
		end++
	}
	return c.observed[first:end]
}

// watchers compares the changes made at a revision with the watch events that clients received, and
// describes the first mismatch. The guessed result reports whether the mismatch may be due to a
// wrong guess about which write produced an earlier revision.
func (c *checker) watchers(revision int64) (wrong string, guessed bool) {
	if len(c.watches) == 0 {
		return "", false
	}
	events := c.observedAt(revision)
	changes := c.undo[c.began:]
	for _, e := range events {
		blame := func(format string, values ...any) string {
			return fmt.Sprintf("%s received the %s at revision %d, but ", c.watchName(&c.watches[e.watch]), c.change(&e.event), revision) + fmt.Sprintf(format, values...) + "."
		}
		i := slices.IndexFunc(changes, func(change change) bool { return change.key == e.key && !change.learned })
		if i < 0 {
			return blame("%s wrote that revision and did not change the key", lower(c.name(c.writer))), false
		}
		before, after := &changes[i].before, &c.keys[e.key]
		switch {
		case e.removed != (after.revision == 0) || !e.removed && e.value != after.value:
			return blame("%s wrote that revision", lower(c.name(c.writer))), false
		case e.time > 0 && e.time < c.operations[c.writer].call:
			return blame("%s had not been called yet", lower(c.name(c.writer))), false
		case c.hasIsCreate && !e.removed && e.isCreate != before.isAbsent():
			if e.isCreate {
				return blame("IsCreate was true although the key already existed"), true
			}
			return blame("IsCreate was false although the key did not exist"), true
		case e.before > 0 && before.unknown:
			return blame("the event's previous value was from revision %d, which contradicts earlier responses", c.pairs[e.before-1].revision), true
		case e.before > 0 && (c.pairs[e.before-1].revision != before.revision || c.pairs[e.before-1].value != before.value):
			p := c.pairs[e.before-1]
			return blame("the event's previous value was %s from revision %d instead of %s from revision %d", c.texts[p.value], p.revision, c.texts[before.value], before.revision), true
		case e.before > 0 && c.pairs[e.before-1].version > 0 && !before.mayHaveVersion(c.pairs[e.before-1].version):
			if before.relative {
				return blame("the event's previous value had version %d, which contradicts earlier responses", c.pairs[e.before-1].version), true
			}
			return blame("the event's previous value had version %d instead of %d", c.pairs[e.before-1].version, before.version), true
		}
	}
	for _, change := range changes {
		if change.learned || change.before.isAbsent() && c.keys[change.key].isAbsent() {
			continue
		}
		for i := range c.watches {
			w := &c.watches[i]
			if revision >= w.first && revision <= w.last && c.wants(w, change.key) &&
				!slices.ContainsFunc(events, func(e observation) bool { return e.watch == int32(i) && e.key == change.key }) {
				return fmt.Sprintf("%s received later revisions but missed revision %d, at which %s changed %s.", c.watchName(w), revision, lower(c.name(c.writer)), c.texts[change.key]), false
			}
		}
	}
	return "", false
}
