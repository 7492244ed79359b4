package lab

import (
	"reflect"
	"slices"
	"time"

	"quorumlab/sim"
)

// sizes are the fields of a swarm that set the size of a run. Other passes reduce them.
var sizes = []string{"servers", "clients", "openRate", "keys", "think", "duration", "recovery", "publishers",
	"driftBound"} // a promise about the drawn clocks

// settings simplifies a swarm's configuration. It sets fields to zero, all at once if possible.
// New fields are included automatically.
func (s *shrinker) settings() {
	if s.best.Config == nil {
		return
	}
	s.begin("settings")
	s.try(func(f *Replay) { // the faults are already in the schedule
		eachField(f.Config, func(_ string, v reflect.Value) {
			if _, ok := v.Interface().(Often); ok {
				v.SetZero()
			}
		})
	})
	var fields []string
	eachField(s.best.Config, func(name string, v reflect.Value) {
		if !slices.Contains(sizes, name) && !isSimplest(v) {
			fields = append(fields, name)
		}
	})
	if len(fields) == 0 {
		return
	}
	all := s.best.clone()
	for _, name := range fields {
		simplify(all.Config, name)
	}
	if s.first(all.fromSeeds(s.someSeeds())) >= 0 {
		return
	}
	for _, name := range fields {
		f := s.best.clone()
		simplify(f.Config, name)
		s.first(f.fromSeeds(s.someSeeds()))
	}
}

// someSeeds returns the number of seeds to try after a change that affects everything a little.
func (s *shrinker) someSeeds() int {
	if s.reseedable {
		return 6
	}
	return 1
}

// simplestValue returns the simplest value of a field that must not be zero.
func simplestValue(v reflect.Value) reflect.Value {
	switch v.Interface().(type) {
	case Reads:
		return reflect.ValueOf(ReadLog)
	}
	return reflect.Zero(v.Type())
}

func isSimplest(v reflect.Value) bool {
	return reflect.DeepEqual(v.Interface(), simplestValue(v).Interface())
}

// simplify sets a field to its simplest value. Latencies become constant rather than zero,
// because otherwise time would not pass.
func simplify(c configuration, name string) {
	eachField(c, func(n string, v reflect.Value) {
		switch {
		case n != name:
		case n == "latency":
			v.Set(reflect.ValueOf(sim.Constant(time.Millisecond)))
		default:
			v.Set(simplestValue(v))
		}
	})
}
