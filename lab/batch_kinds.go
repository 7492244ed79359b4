package lab

import (
	"cmp"
	"slices"
)

// FailureKind has all failures of one kind.
type FailureKind struct {
	Verdict string `json:"verdict"`
	Class
	Rate
	// Seeds are the lowest ones, at most ten.
	Seeds []uint64 `json:"seeds"`
	// Smallest is the run with the fewest faults.
	Smallest Summary `json:"smallest"`
}

func (k FailureKind) String() string {
	if k.Judge == "" {
		return k.Verdict
	}
	return k.Class.String()
}

// failureKinds groups failures. It is sorted by name.
type failureKinds []FailureKind

// add adds a failed run to its kind.
func (all *failureKinds) add(s Summary) {
	kind := FailureKind{Verdict: s.Verdict, Class: Class{Judge: Judge(s.Judge), Invariant: s.Invariant}, Smallest: s}
	i, known := slices.BinarySearchFunc(*all, kind, func(a, b FailureKind) int {
		return cmp.Or(cmp.Compare(a.Verdict, b.Verdict), cmp.Compare(a.Judge, b.Judge), cmp.Compare(a.Invariant, b.Invariant))
	})
	if !known {
		*all = slices.Insert(*all, i, kind)
	}
	k := &(*all)[i]
	k.Times++
	k.Seeds = insertSorted(k.Seeds, s.Seed)
	k.Seeds = k.Seeds[:min(len(k.Seeds), maxFailures)]
	if cmp.Or(cmp.Compare(len(s.Faults), len(k.Smallest.Faults)), cmp.Compare(s.VirtualSeconds, k.Smallest.VirtualSeconds), cmp.Compare(s.Seed, k.Smallest.Seed)) < 0 {
		k.Smallest = s
	}
}
