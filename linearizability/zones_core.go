package linearizability

// A counterexample for a register consists of a set of values, each with its write. It is sound to
// remove any other value along with its reads, provided that no remaining CompareAndSwap expects
// that value. Thus, if a swap wrote a value in the counterexample, we must also include the swap's
// old value, and so on back to the start of the chain.

// chainTo returns the write of the value with cluster index c. If that write is a CompareAndSwap,
// it also returns the write of the replaced value, and so on back along the chain.
func (z *zones) chainTo(c int32) []int32 {
	var writers []int32
	for range z.clusters {
		writer := z.clusters[c].writer
		if writer == none {
			break
		}
		writers = append(writers, writer)
		swap, isSwap := z.at(writer).Input.(CompareAndSwap)
		if !isSwap {
			break
		}
		old, known := z.byValue[mapKey(swap.Old)]
		if !known {
			break
		}
		c = old
	}
	return writers
}

// evidence returns the operations that prove that the value with cluster index c was written. These
// are its write and, if the write has an unknown outcome, either a read of the value or the
// evidence for the CompareAndSwap that replaced it.
func (z *zones) evidence(c int32) []int32 {
	var shown []int32
	for ; c != none; c = z.clusters[c].next {
		writer := z.clusters[c].writer
		if writer == none {
			break
		}
		shown = append(shown, writer)
		if z.when(writer).Outcome == OutcomeOK {
			break
		}
		if z.clusters[c].count > 0 {
			shown = append(shown, z.clusters[c].reads.calls)
			break
		}
	}
	return shown
}

// cycleOf returns the CompareAndSwap operations that lead from the value with cluster index c back
// to the same value, with the evidence that each took effect.
func (z *zones) cycleOf(c int32) []int32 {
	shown := z.evidence(c)
	for at := z.clusters[c].next; at != c; at = z.clusters[at].next {
		shown = append(shown, z.evidence(at)...)
	}
	return shown
}

// witnesses returns the operations that a counterexample needs to show the time constraints on b, a
// chain of values with their writes and reads: the operations with the earliest return and the
// latest call, and the writes that lead to them.
func (z *zones) witnesses(b block) []int32 {
	shown := []int32{b.returns, b.calls}
	last := b.first
	for c := b.first; c != none; c = z.clusters[c].next {
		for _, i := range shown[:2] {
			if z.readOf[i] == c || z.clusters[c].writer == i {
				last = c
			}
		}
	}
	shown = append(shown, z.chainTo(last)...)
	return append(shown, z.evidence(last)...)
}
