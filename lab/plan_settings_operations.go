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

// withoutSwaps removes compare-and-set from a workload. With many concurrent operations, checking
// it needs a search that may never end.
var withoutSwaps = operationFilter{choose: func(*rand.Rand) func(Invocation) bool {
	return func(i Invocation) bool {
		_, swaps := i.Input.(linearizability.CompareAndSwap)
		return !swaps
	}
}}

// setReadShare makes a fraction of the operations reads, and the others writes.
func (d *draft) setReadShare(share float64) {
	d.filters = slices.DeleteFunc(d.filters, func(old operationFilter) bool { return old.isReadShare })
	d.filters = append(d.filters, operationFilter{isReadShare: true, choose: func(r *rand.Rand) func(Invocation) bool {
		read := r.Float64() < share
		return func(i Invocation) bool { return i.ReadOnly == read }
	}})
}

// operationFilter makes clients draw each operation again until it is one that they want. This
// works with any workload, and gives up if the workload has no such operations.
type operationFilter struct {
	isReadShare bool
	choose      func(r *rand.Rand) (wanted func(Invocation) bool)
}

// filterOperations gives the workload its filters.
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

// maxValueSize keeps a run in memory: each server has each value in its log and on its disk.
const maxValueSize = 65_536

// setValueSize makes each value that a client writes at least so many bytes long.
func (d *draft) setValueSize(size int) {
	if builtin.Of(&d.Workload).Kind != builtin.KeyValue {
		d.reject(errors.New("value-size: this scenario has no key-value store; choose one such as steady"))
	}
	d.valueSize = size
}

// padValues gives the workload the size of its values.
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
