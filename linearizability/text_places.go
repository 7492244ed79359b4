package linearizability

// textIndex stores a place for each text that operations of a part send or return, such as the
// value of an Enqueue and of the Dequeue that returns it. An operation has at most one text.
type textIndex struct {
	numbers *Compact
	dense   []int32 // by number of the text in numbers: the place plus one, or zero
	indexes map[string]int32
}

// newTextIndex returns an empty textIndex with room for a number of texts.
func (p part) newTextIndex(size int) textIndex {
	if c, is := p.whole.(*Compact); is && c.texts.rows.len < 16*size {
		return textIndex{numbers: c, dense: make([]int32, c.texts.rows.len)}
	}
	return textIndex{indexes: make(map[string]int32, size)}
}

// of returns the place of the text of operation i, if it has one.
func (t *textIndex) of(p part, i int32) (place int32, known bool) {
	if t.numbers == nil {
		place, known = t.indexes[textOf(p.at(i))]
		return place, known
	}
	place = t.dense[t.numbers.textOf(p.indexes[i])] - 1
	return place, place >= 0
}

func (t *textIndex) put(p part, i int32, place int32) {
	if t.numbers == nil {
		t.indexes[textOf(p.at(i))] = place
		return
	}
	t.dense[t.numbers.textOf(p.indexes[i])] = place + 1
}

// textOf returns the text that an operation sends or returns.
func textOf(op Operation) string {
	if sent, sends := text(op.Input); sends {
		return sent
	}
	returned, _ := op.Output.(string)
	return returned
}
