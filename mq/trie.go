package mq

import "strings"

// trie indexes the binding patterns of a Topic or MQTT exchange, with one edge per word. Routing
// follows only the edges that match the key, so unrelated bindings add no cost. The trie is derived
// from the bindings and is not part of the replicated state.
type trie struct {
	separator byte
	one       string // single-word wildcard; the multi-word wildcard is always #
	root      trieNode

	// Scratch space for match, reused from one key to the next.
	current, next []*trieNode
	step          uint64 // incremented for each word matched, across all keys
}

// trieNode represents the pattern prefix formed by the words on the path from the root.
type trieNode struct {
	words     map[string]*trieNode
	one, many *trieNode       // children for the single-word and multi-word wildcards
	repeats   bool            // whether the edge to this node is #
	targets   ordered[target] // targets of the patterns that end here, sorted by name
	reached   uint64          // value of trie.step when match last visited this node, to avoid duplicate visits
}

// newTrie returns an empty trie, or nil if the exchange type has no wildcards.
func newTrie(kind ExchangeType) *trie {
	switch kind {
	case Topic:
		return &trie{separator: '.', one: "*"}
	case MQTT:
		return &trie{separator: '/', one: "+"}
	}
	return nil
}

// child returns n's child for a pattern word, or nil if there is none.
func (t *trie) child(n *trieNode, word string) *trieNode {
	switch word {
	case t.one:
		return n.one
	case "#":
		return n.many
	}
	return n.words[word]
}

// setChild adds an edge, or removes it if child is nil.
func (t *trie) setChild(n *trieNode, word string, child *trieNode) {
	switch {
	case word == t.one:
		n.one = child
	case word == "#":
		n.many = child
	case child == nil:
		delete(n.words, word)
	case n.words == nil:
		n.words = map[string]*trieNode{word: child}
	default:
		n.words[word] = child
	}
}

// search looks up t in the node's targets.
func (n *trieNode) search(t target) (position, bool) {
	return n.targets.search(func(other target) int { return compareTargets(other, t) })
}

// add inserts a binding, unless the trie already contains the same pattern and target.
func (t *trie) add(b boundTarget) {
	n := &t.root
	for w := wordsOf(b.pattern, t.separator); !w.done; {
		word := w.next()
		child := t.child(n, word)
		if child == nil {
			child = &trieNode{repeats: word == "#"}
			t.setChild(n, word, child)
		}
		n = child
	}
	if p, found := n.search(b.target); !found {
		n.targets.insert(p, b.target)
	}
}

// remove removes a binding, which must be in the trie.
func (t *trie) remove(b boundTarget) {
	t.removeBelow(&t.root, wordsOf(b.pattern, t.separator), b.target)
}

// removeBelow removes a target from the node reached from n by the words in w, pruning empty nodes.
// It reports whether n is now empty.
func (t *trie) removeBelow(n *trieNode, w words, deleted target) bool {
	if w.done {
		p, _ := n.search(deleted)
		n.targets.remove(p)
	} else if word := w.next(); t.removeBelow(t.child(n, word), w, deleted) {
		t.setChild(n, word, nil)
	}
	return n.targets.length == 0 && len(n.words) == 0 && n.one == nil && n.many == nil
}

// match appends the targets of all patterns that match key. It simulates the trie as a
// nondeterministic finite automaton, visiting each node at most once per word, so patterns such as
// #.a.#.a.# need no backtracking.
func (t *trie) match(targets []target, key string) []target {
	t.step++
	t.next = t.next[:0]
	w := wordsOf(key, t.separator)
	// Wildcards do not match a first level that starts with $ (MQTT 5 §4.7.2).
	if t.separator == '/' && strings.HasPrefix(key, "$") {
		t.reach(t.root.words[w.next()])
	} else {
		t.reach(&t.root)
	}
	for !w.done && len(t.next) > 0 {
		word := w.next()
		t.step++
		t.current, t.next = t.next, t.current[:0]
		for _, n := range t.current {
			t.reach(n.words[word])
			t.reach(n.one)
			if n.repeats {
				t.reach(n)
			}
		}
	}
	for _, n := range t.next {
		targets = n.targets.appendTo(targets)
	}
	return targets
}

// reach adds n, which may be nil, to the set of nodes that are active after the current word. It
// also follows any # edges from n, because # can match zero words.
func (t *trie) reach(n *trieNode) {
	for ; n != nil && n.reached != t.step; n = n.many {
		n.reached = t.step
		t.next = append(t.next, n)
	}
}

// words iterates over the words in a string, split at separator. An empty string has no words.
type words struct {
	rest      string
	separator byte
	done      bool
}

func wordsOf(text string, separator byte) words { return words{text, separator, text == ""} }

func (w *words) next() (word string) {
	i := strings.IndexByte(w.rest, w.separator)
	if i < 0 {
		w.done = true
		return w.rest
	}
	word, w.rest = w.rest[:i], w.rest[i+1:]
	return word
}
