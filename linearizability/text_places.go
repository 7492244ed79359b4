package linearizability

// textIndex maps the string that an operation sends or returns to an index. For example, it links a
// Dequeue to the Enqueue of the value that it returned. Each operation has at most one such string.
type textIndex struct {
	numbers *Compact
	dense   []int32 // for each entry in the Compact's string table, the index plus one, or zero if unset
	indexes map[string]int32
}

// newTextIndex returns an empty textIndex with capacity for size strings.
func (p objectHistory) newTextIndex(size int) textIndex {
	if c, is := p.whole.(*Compact); is && c.texts.rows.len < 16*size {
		return textIndex{numbers: c, dense: make([]int32, c.texts.rows.len)}
	}
	return textIndex{indexes: make(map[string]int32, size)}
}

// of returns the index stored for operation i's string, and reports whether there is one.
func (t *textIndex) of(p objectHistory, i int32) (place int32, known bool) {
	if t.numbers == nil {
		place, known = t.indexes[textOf(p.at(i))]
		return place, known
	}
	place = t.dense[t.numbers.textOf(p.indexes[i])] - 1
	return place, place >= 0
}

func (t *textIndex) put(p objectHistory, i int32, place int32) {
	if t.numbers == nil {
		t.indexes[textOf(p.at(i))] = place
		return
	}
	t.dense[t.numbers.textOf(p.indexes[i])] = place + 1
}

// textOf returns the string that op sends or returns, or "" if there is none.
func textOf(op Operation) string {
	if sent, sends := text(op.Input); sends {
		return sent
	}
	returned, _ := op.Output.(string)
	return returned
}
