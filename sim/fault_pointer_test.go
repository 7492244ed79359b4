package sim

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

func pointerTo(f Fault) Fault {
	pointer := reflect.New(reflect.TypeOf(f))
	pointer.Elem().Set(reflect.ValueOf(f))
	return pointer.Interface().(Fault)
}

// faultsOfEveryKind returns the faults in docs/reference/faults.md, which TestFaultsPage requires to
// include every kind.
func faultsOfEveryKind(t *testing.T) (all Schedule) {
	page, err := os.ReadFile("../docs/reference/faults.md")
	require.NoError(t, err)
	for _, block := range regexp.MustCompile("(?s)```json\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		schedule, err := ReadSchedule(strings.NewReader(block[1]))
		require.NoError(t, err)
		all = append(all, schedule...)
	}
	require.GreaterOrEqual(t, len(all), len(kinds))
	return all
}

var twoRegions = Regions{Servers: []string{"A", "B"}, RoundTrips: []RoundTrip{{"A", "B", 10 * ms}}}

// withTargets returns a copy of f in which every target is t.
func withTargets(f Fault, t Target) Fault {
	return editCopy(f, func(fields reflect.Value) {
		for _, field := range fieldsOf(fields.Type()) {
			if old, ok := field.of(f).(Target); ok && old != "" {
				fields.FieldByIndex(field.index).SetString(string(t))
			}
		}
	})
}

func TestFunctionsAcceptPointers(t *testing.T) {
	functions := map[string]func(f Fault) any{
		"Describe":       func(f Fault) any { return Describe(f) },
		"FaultText":      func(f Fault) any { return FaultText(f) },
		"HitBy":          func(f Fault) any { return HitBy(f) },
		"Locate":         func(f Fault) any { return twoRegions.Locate(f, 5, 2) },
		"TargetOf":       func(f Fault) any { return TargetOf(f) },
		"TargetsOf":      func(f Fault) any { return TargetsOf(f) },
		"TraitsOf":       func(f Fault) any { return TraitsOf(f) },
		"WithTarget":     func(f Fault) any { return valueOf(WithTarget(f, "S4")) },
		"Servers":        func(f Fault) any { return Schedule{f}.Servers() },
		"Validate":       func(f Fault) any { return Schedule{f, f}.Validate() },
		"ValidateFor":    func(f Fault) any { return Schedule{f}.ValidateFor(1, 0) },
		"ValidateLimits": func(f Fault) any { return slices.Repeat(Schedule{f}, maxEchoes+1).ValidateLimits(1000 * time.Hour) },
		"MarshalJSON": func(f Fault) any {
			text, err := Schedule{f}.MarshalJSON()
			require.NoError(t, err)
			return string(text)
		},
	}
	faults := append(faultsOfEveryKind(t), Flapping{Partition: Partition{Span: Between(ms, 0), Side: "S1"}, Period: Duration(ms)})
	for _, listed := range faults {
		for _, f := range []Fault{listed, withTargets(listed, "A")} {
			for name, function := range functions {
				pointer := pointerTo(f)
				assert.Equal(t, function(f), function(pointer), "%s of %v", name, f)
				assert.Equal(t, f, valueOf(pointer), "%s modified its argument", name)
			}
		}
	}
}

// faultOutcome contains the results that a script can obtain about a fault and its run.
type faultOutcome struct {
	Failure   string
	Behaviour uint64
	Hits      []Hit
	Choices   int
	Machines  []node.ID
	Links     [][2]node.ID
	Resolved  Fault
}

// outcomeOf runs a busy cluster in two regions until shortly after inject has started the fault f.
func outcomeOf(t *testing.T, f Fault, inject func(w *World, f Fault)) (o faultOutcome) {
	start, _ := f.Window()
	w := New(Config{Seed: 1, Network: Network{Latency: Uniform(ms, 3*ms), Regions: twoRegions}, ShuffleTies: true})
	factory := func(env node.Env) node.Handler { return &gossip{env, 5, time.Hour} }
	for range 5 {
		w.AddServer(factory)
	}
	w.AddClient(factory)
	behaviour := w.HashBehaviour(0)
	w.Observe(ObserverFunc(func(e *Event) { assert.True(t, e.Note == f, "the event must contain the injected fault") }), FaultBegan)
	inject(w, f)
	err := w.Run(start + 30*ms) // gossip panics if its disk fails

	o = faultOutcome{Failure: fmt.Sprint(err), Behaviour: behaviour(), Hits: w.Hits(), Resolved: w.ResolveLinks(f)}
	o.Machines, o.Links = w.Affected(f)
	choices, _ := w.Choices()
	for _, c := range choices {
		o.Choices += len(c.Servers)
	}
	for i := range o.Hits {
		assert.True(t, o.Hits[i].Fault == f, "the hit must contain the injected fault")
		o.Hits[i].Fault = nil
	}
	return o
}

// withoutChance returns a copy of f that begins early, and whose probabilities and distributions
// leave nothing to the fault's random stream, which differs between a pointer and its value.
func withoutChance(f Fault) Fault {
	return editCopy(f, func(fields reflect.Value) {
		for _, field := range fieldsOf(fields.Type()) {
			value := fields.FieldByIndex(field.index)
			switch {
			case value.IsZero():
			case field.name == "start", field.name == "at":
				value.SetInt(int64(20 * ms))
			case value.Type() == reflect.TypeFor[Distribution]():
				value.Set(reflect.ValueOf(Constant(ms)))
			case value.CanFloat() && value.Float() > 0 && value.Float() < 1:
				value.SetFloat(1)
			}
		}
	})
}

func TestPointerHasSameEffectAsValue(t *testing.T) {
	ways := map[string]func(w *World, f Fault){
		"Inject": func(w *World, f Fault) { w.Inject(Schedule{f}) },
		"InjectMore": func(w *World, f Fault) {
			w.Inject(nil)
			w.InjectMore(Schedule{f})
		},
		"Begin":  func(w *World, f Fault) { w.At(20*ms, func() { w.Begin(f) }) },
		"Branch": func(w *World, f Fault) { w.Branch(2, Schedule{f}) },
		"Suppress": func(w *World, f Fault) {
			w.Inject(Schedule{f})
			w.Suppress(Schedule{f})
		},
		"CoordinateRoles": func(w *World, f Fault) {
			w.CoordinateRoles(Choice{Fault: f, Servers: []Target{"S2", "S2"}})
			w.Inject(Schedule{f})
		},
	}
	compared := make(map[string]bool)
	for _, listed := range faultsOfEveryKind(t) {
		for way, inject := range ways {
			targets := []Target{"S2", "A"}
			if way == "CoordinateRoles" {
				targets = []Target{AnyOne}
			}
			for _, target := range targets {
				f := withTargets(withoutChance(listed), target)
				if f.validate() != nil {
					continue // for example, a transfer to a region
				}
				want, got := outcomeOf(t, f, inject), outcomeOf(t, pointerTo(f), inject)
				switch f.(type) {
				case Shape, ConstrainedElection, Stragglers: // their random choices cannot be disabled
					assert.Len(t, got.Hits, len(want.Hits), "%s of %v", way, f)
					assert.Len(t, got.Links, len(want.Links), "%s of %v", way, f)
				default:
					assert.Equal(t, want, got, "%s of %v", way, f)
				}
				compared[f.Kind()] = true
			}
		}
	}
	assert.Len(t, compared, len(kinds))
}

func TestFaultCanBeModifiedThroughPointerUntilItBegins(t *testing.T) {
	w := idleWorld(t)
	crash := &Crash{Span: Between(time.Second, 0), Target: "S1"}
	w.Inject(Schedule{crash})
	crash.Target = "S2"
	require.NoError(t, w.Run(2*time.Second))
	assert.Equal(t, []node.ID{2}, w.Hits()[0].Machines)
}

// cableCut is a user-defined fault that declares its traits with a pointer receiver.
type cableCut struct{ Partition }

func (f *cableCut) Traits() Traits { return Traits{Cuts: f.Side} }

func TestPointerToUserDefinedFault(t *testing.T) {
	cut := &cableCut{Partition{Span: Between(20*ms, 0), Side: "B", Other: "S1"}}
	o := outcomeOf(t, cut, func(w *World, f Fault) { w.Inject(Schedule{f}) })
	assert.Equal(t, []node.ID{2, 4}, o.Hits[0].Machines)
	assert.Equal(t, Target("S2+S4"), TraitsOf(twoRegions.Locate(cut, 5, 0)).Cuts)
	assert.Equal(t, FaultText(cut.Partition), FaultText(cut))
	assert.Equal(t, Target("B"), cut.Side)
}

// A fault's type is part of its identity, so a pointer has a different random stream from its
// value.
func TestPointerKeepsItsRandomStream(t *testing.T) {
	for _, coordinates := range []bool{false, true} {
		w := idleWorld(t)
		f := &Crash{Span: Between(time.Second, 0), Target: AnyOne}
		if coordinates {
			w.CoordinateRoles(Choice{Fault: f})
		}
		want := w.Targets(f, AnyOne)
		require.NotEqual(t, w.Targets(*f, AnyOne), want, "choose a fault for which the streams disagree")
		w.Inject(Schedule{f})
		require.NoError(t, w.Run(2*time.Second))
		assert.Equal(t, want, w.Hits()[0].Machines)
	}
}
