package linearizability

import (
	"hash/maphash"
	"strings"
)

// textTable interns strings and numbers them from 0. Each string belongs to an owner, an integer
// that acts as a namespace. For millions of strings, the table uses a quarter of the memory of a
// map, and the garbage collector does not need to scan it.
type textTable struct {
	slots []textSlot      // open-addressing hash table; the length is a power of two
	texts strings.Builder // all strings, concatenated
	rows  list[textRow]
	seed  maphash.Seed
	found int32 // the most recent result of recall
}

func newTextTable() textTable {
	return textTable{slots: make([]textSlot, 1<<10), seed: maphash.MakeSeed()}
}

// textSlot is a hash table entry. It caches the hash, because comparing against a row costs a cache
// miss.
type textSlot struct {
	hash   uint32
	number int32 // row index plus one, or zero if the slot is empty
}

type textRow struct {
	owner int32
	end   int // end offset of the row's string in textTable.texts
}

// number returns the index of the given owner and string, adding them if necessary, and reports
// whether they were added.
func (t *textTable) number(owner int32, text []byte) (number int32, fresh bool) {
	at, hash := t.find(owner, text)
	if n := t.slots[at].number; n != 0 {
		return n - 1, false
	}
	t.texts.Grow(len(text)) // Grow doubles the capacity when it is exhausted, which reduces copying
	t.texts.Write(text)
	t.rows.add(textRow{owner, t.texts.Len()})
	t.slots[at] = textSlot{hash, int32(t.rows.len)}
	if 4*t.rows.len > 3*len(t.slots) {
		t.grow()
	}
	return int32(t.rows.len - 1), true
}

// recall is like number, but is optimised for strings in responses. Queues and logs return values
// in roughly the order in which they received them, so recall first checks the rows just after its
// previous result, which are likely to be in the CPU cache.
func (t *textTable) recall(owner int32, text []byte) int32 {
	const near = 8
	for i := t.found + 1; i <= t.found+near && int(i) < t.rows.len; i++ {
		if t.rows.at(i).owner == owner && t.text(i) == string(text) {
			t.found = i
			return i
		}
	}
	t.found, _ = t.number(owner, text)
	return t.found
}

// find returns the hash table slot that holds text in the namespace owner, or the empty slot where
// it belongs, along with the hash. The first namespace to contain a string uses the string's plain
// hash, and later ones mix their number into the hash.
func (t *textTable) find(owner int32, text []byte) (at int, hash uint32) {
	hash = t.hash(text)
	at = t.probe(hash, text)
	if n := t.slots[at].number; n != 0 && t.rows.at(n-1).owner != owner {
		hash ^= uint32(owner+2) * 0x9e3779b1 // owner+2 is never zero, because the smallest owner is none (-1)
		at = t.probe(hash, text)
	}
	return at, hash
}

// hash maps strings that differ only in their last byte to adjacent slots. Recorded values are
// usually numbered sequentially, so consecutive lookups tend to hit the CPU cache.
func (t *textTable) hash(text []byte) uint32 {
	if len(text) == 0 {
		return 0
	}
	last := len(text) - 1
	return uint32(maphash.Bytes(t.seed, text[:last])) + uint32(text[last])
}

// probe returns the slot that matches both hash and text, or the empty slot where they belong.
func (t *textTable) probe(hash uint32, text []byte) int {
	at := int(hash) & (len(t.slots) - 1)
	for t.slots[at].number != 0 {
		if s := t.slots[at]; s.hash == hash && t.text(s.number-1) == string(text) {
			break
		}
		at = (at + 1) & (len(t.slots) - 1)
	}
	return at
}

func (t *textTable) text(i int32) string {
	start := 0
	if i > 0 {
		start = t.rows.at(i - 1).end
	}
	return t.texts.String()[start:t.rows.at(i).end]
}

// grow doubles the number of slots.
func (t *textTable) grow() {
	old := t.slots
	t.slots = make([]textSlot, 2*len(old))
	for _, s := range old {
		if s.number == 0 {
			continue
		}
		at := int(s.hash) & (len(t.slots) - 1)
		for t.slots[at].number != 0 {
			at = (at + 1) & (len(t.slots) - 1)
		}
		t.slots[at] = s
	}
}
