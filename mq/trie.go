package mq

import "strings"

// trie is an index of the patterns of a Topic or MQTT exchange, with an edge for each word.
// Routing follows only the edges that match a key, so other bindings cost nothing. The trie
// is not part of the state: it is built from the bindings.
type trie struct {
	separator byte
	one       string // the wildcard for one word; # stands for any number
	root      trieNode

	// Memory for match, reused for the next key.
	current, next []*trieNode
	step          uint64 // counts the words of all keys
}

// trieNode stands for the words on the path to it.
type trieNode struct {
	words     map[string]*trieNode
	one, many *trieNode       // after a wildcard
	repeats   bool            // the last word is #
	targets   ordered[target] // of the bindings whose pattern ends here, sorted by name
	reached   uint64          // the last step in which match got here
}

// newTrie returns nil for a type of exchange that has no wildcards.
func newTrie(kind ExchangeType) *trie {
	switch kind {
	case Topic:
		return &trie{separator: '.', one: "*"}
	case MQTT:
		return &trie{separator: '/', one: "+"}
	}
	return nil
}

// child returns the node after a word of a pattern, or nil.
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

// search finds a target of the node.
func (n *trieNode) search(t target) (position, bool) {
	return n.targets.search(func(other target) int { return compareTargets(other, t) })
}

// add adds a binding, unless the trie has its pattern and target.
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

// remove removes a binding that the trie has.
func (t *trie) remove(b boundTarget) {
	t.removeBelow(&t.root, wordsOf(b.pattern, t.separator), b.target)
}

// removeBelow reports whether the node is no longer needed.
func (t *trie) removeBelow(n *trieNode, w words, deleted target) bool {
	if w.done {
		p, _ := n.search(deleted)
		n.targets.remove(p)
	} else if word := w.next(); t.removeBelow(t.child(n, word), w, deleted) {
		t.setChild(n, word, nil)
	}
	return n.targets.length == 0 && len(n.words) == 0 && n.one == nil && n.many == nil
}

// match appends the targets of all patterns that match a key. It runs the trie as a
// nondeterministic automaton. A node is visited at most once for each word, so patterns such
// as #.a.#.a.# need no backtracking.
func (t *trie) match(targets []target, key string) []target {
	t.step++
	t.next = t.next[:0]
	w := wordsOf(key, t.separator)
	if t.separator == '/' && strings.HasPrefix(key, "$") { // no wildcard matches its first level (MQTT 5 §4.7.2)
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

// reach adds a node, which may be nil, to those after the current word. A # also matches no
// word at all.
func (t *trie) reach(n *trieNode) {
	for ; n != nil && n.reached != t.step; n = n.many {
		n.reached = t.step
		t.next = append(t.next, n)
	}
}

// words iterates over the words between separators. The empty text has no words.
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
