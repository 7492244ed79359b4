package lab

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"quorumlab/lab/internal/builtin"
	"quorumlab/linearizability"
	"quorumlab/rsm"
)

// withoutSwaps removes compare-and-set operations from a workload. When many operations are
// concurrent, checking a history that contains compare-and-set requires a search that may not
// finish.
var withoutSwaps = operationFilter{choose: func(*rand.Rand) func(Invocation) bool {
	return func(i Invocation) bool {
		_, swaps := i.Input.(linearizability.CompareAndSwap)
		return !swaps
	}
}}

// setReadShare filters the workload so that the given fraction of operations are reads and the rest
// are writes.
func (d *draft) setReadShare(share float64) {
	d.filters = slices.DeleteFunc(d.filters, func(old operationFilter) bool { return old.isReadShare })
	d.filters = append(d.filters, operationFilter{isReadShare: true, choose: func(r *rand.Rand) func(Invocation) bool {
		read := r.Float64() < share
		return func(i Invocation) bool { return i.ReadOnly == read }
	}})
}

// operationFilter restricts a workload by rejection sampling: a client generates operations until
// it finds one that the filter accepts. This works with any workload, and gives up after a fixed
// number of attempts in case the workload never generates such an operation.
type operationFilter struct {
	isReadShare bool
	choose      func(r *rand.Rand) (wanted func(Invocation) bool)
}

// filterOperations wraps the workload's operation generator so that it produces only the operations
// that the settings allow, for example to enforce read-share.
func (d *draft) filterOperations() {
	original, filters := d.Workload.Client, d.filters
	if original == nil || filters == nil {
		return
	}
	d.Workload.Client = func() Operations {
		next := original()
		for _, filter := range filters {
			next = filter.apply(next)
		}
		return next
	}
}

func (f operationFilter) apply(next Operations) Operations {
	const maxDraws = 100
	return func(r *rand.Rand, number int) Invocation {
		wanted := f.choose(r)
		drawn := next(r, number)
		for draws := 1; draws < maxDraws && !wanted(drawn); draws++ {
			drawn = next(r, number)
		}
		return drawn
	}
}

// maxValueSize is the upper limit of the value-size setting. It bounds memory use, because every
// server stores each value both in its log and on its simulated disk.
const maxValueSize = 65_536

// setValueSize sets the minimum size in bytes of the values that clients write.
func (d *draft) setValueSize(size int) {
	if builtin.Of(&d.Workload).Kind != builtin.KeyValue {
		d.reject(errors.New("value-size: this scenario has no key-value store; choose a scenario such as steady"))
	}
	d.valueSize = size
}

// padValues wraps the workload's operation generator so that it pads written values to the
// configured size.
func (d *draft) padValues() {
	original, size := d.Workload.Client, d.valueSize
	if original == nil || size == 0 {
		return
	}
	d.Workload.Client = func() Operations {
		next := original()
		return func(r *rand.Rand, number int) Invocation { return padded(next(r, number), size) }
	}
}

func padded(i Invocation, size int) Invocation {
	pad := func(value any) string {
		text := fmt.Sprint(value)
		return text + strings.Repeat(".", max(0, size-len(text)))
	}
	switch input := i.Input.(type) {
	case linearizability.Write:
		value := pad(input.Value)
		i.Input = linearizability.Write{Value: value}
		i.Command = rsm.Put(i.Key, value)
	case linearizability.CompareAndSwap:
		old, value := pad(input.Old), pad(input.New)
		i.Input = linearizability.CompareAndSwap{Old: old, New: value}
		i.Command = rsm.CompareAndSet(i.Key, old, value)
	}
	return i
}
