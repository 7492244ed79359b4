package sim

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// threeServersInTwoRegions returns a world that also has one client.
func threeServersInTwoRegions() *World {
	w := New(Config{Seed: 1, Network: Network{Regions: twoRegions}})
	for range 3 {
		w.AddServer(idle)
	}
	w.AddClient(idle)
	return w
}

// waysToStart contains the methods that start a fault.
var waysToStart = map[string]func(w *World, f Fault){
	"Inject":     func(w *World, f Fault) { w.Inject(Schedule{f}) },
	"pointer":    func(w *World, f Fault) { w.Inject(Schedule{pointerTo(f)}) },
	"InjectMore": func(w *World, f Fault) { w.Inject(nil); w.InjectMore(Schedule{f}) },
	"Begin":      func(w *World, f Fault) { w.Begin(f)() },
}

func needsLab(f Fault) bool {
	switch f.(type) {
	case Transfer, Membership, CrashPoint:
		return true
	}
	return false
}

// TestImpossibleTargetEndsRun puts each kind of target into each target field of each kind of fault.
func TestImpossibleTargetEndsRun(t *testing.T) {
	reasons := map[Target]string{
		"S3": "", "C1": "", "B": "", "leader+S2": "",
		"S4":          "there is no S4; there are 3 servers",
		"S1+S4":       "there is no S4; there are 3 servers",
		"leader+C2":   "there is no C2; there is 1 client",
		"JP":          `no server is in region "JP"`,
		"A+region:eu": `no server is in region "eu"`,
		"S1+wipe@1ms": "wipe@1ms does not refer to a fault that has begun",
	}
	fields := 0
	tested := make(map[string]bool)
	for _, example := range faultsOfEveryKind(t) {
		if needsLab(example) || tested[example.Kind()] {
			continue
		}
		tested[example.Kind()] = true
		example = withTargets(example, "S1")
		if recovery, ok := example.(Recovery); ok {
			recovery.Of = PartLinks // the only kind that has two targets
			example = recovery
		}
		for _, field := range fieldsOf(reflect.TypeOf(example)) {
			if _, ok := field.of(example).(Target); !ok {
				continue
			}
			fields++
			for target, reason := range reasons {
				f := editCopy(example, func(v reflect.Value) { v.FieldByIndex(field.index).SetString(string(target)) })
				if f.validate() != nil {
					require.NotEqual(t, Target("S4"), target, "every field must be tested with a missing machine: %v", f.validate())
					continue
				}
				for way, start := range waysToStart {
					begins, _ := f.Window()
					if way == "InjectMore" && begins == 0 {
						continue
					}
					w := threeServersInTwoRegions()
					start(w, f)
					err := w.Run(begins)
					if reason == "" {
						require.NoError(t, err, "%s: %v", way, f)
						continue
					}
					require.ErrorContains(t, err, field.name+": "+reason, "%s: %v", way, f)
					require.Contains(t, w.Hits()[0].Obstacle, reason, "%s: %v", way, f)
					require.Empty(t, w.Hits()[0].Machines, "%s: %v", way, f)
				}
			}
		}
	}
	assert.Len(t, tested, len(kinds)-3)
	assert.Greater(t, fields, len(tested))
}

func TestFaultThatNeedsLabEndsRun(t *testing.T) {
	tested := make(map[string]bool)
	for _, f := range faultsOfEveryKind(t) {
		if !needsLab(f) {
			continue
		}
		tested[f.Kind()] = true
		w := threeServersInTwoRegions()
		w.Begin(withTargets(f, "S1"))
		var failure *Failure
		require.ErrorAs(t, w.Run(time.Minute), &failure, f)
		assert.Regexp(t, `cannot take effect: .*package (lab|programs).* \(at 0s\)$`, failure.Error())
		assert.Equal(t, "impossible fault", failure.Invariant())
	}
	assert.Len(t, tested, 3)
}

func TestTargetsAreCheckedWhenFaultBegins(t *testing.T) {
	crash := Crash{Between(time.Second, 0), "S4"}
	w := threeServersInTwoRegions()
	w.Inject(Schedule{crash, Pause{Between(2*time.Second, 0), HitBy(crash)}})
	require.NoError(t, w.Run(ms))
	w.AddServer(idle)
	require.NoError(t, w.Run(time.Minute))
	assert.Nil(t, w.Handler(4))
}

func TestRoleThatSelectsNothingIsNotAnError(t *testing.T) {
	for _, role := range roles {
		w := New(Config{Seed: 1})
		w.AddServer(idle)
		w.Inject(Schedule{Crash{Between(ms, 0), role}})
		assert.NoError(t, w.Run(time.Second), role)
	}
}

func TestObstacleOfMissingClientsAsksForClient(t *testing.T) {
	w := New(Config{Seed: 1})
	w.AddServer(idle)
	w.Inject(Schedule{Pause{Between(ms, 2*ms), Clients}})
	require.NoError(t, w.Run(time.Second))
	assert.Contains(t, w.Hits()[0].Obstacle, "add a client")
}
