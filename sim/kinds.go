package sim

import (
	"maps"
	"reflect"
	"slices"
)

// kinds maps the name of each kind of fault to its Go type.
var kinds = func() map[string]reflect.Type {
	all := make(map[string]reflect.Type)
	for _, f := range []Fault{
		Crash{}, Pause{}, SlowCPU{}, Wipe{},
		Partition{}, Flapping{}, Shape{}, ConstrainedElection{},
		Disturbance{}, SlowNetwork{}, Bandwidth{}, Clog{}, Filter{}, Echo{}, Downfall{}, Restart{}, CrashPoint{},
		ClockSkew{}, ClockDrift{}, ClockJump{}, ClockStrobe{},
		SlowDisk{}, FullDisk{}, DiskErrors{}, FailedSync{}, LyingDisk{},
		LostWrite{}, StaleFile{}, MisdirectedWrite{}, BitRot{},
		Heal{}, Recovery{}, Expiry{}, Request{}, Drop{}, Action{}, Added{},
		Transfer{}, Membership{},
		BareQuorums{}, Stragglers{}, OneMessage{},
	} {
		all[f.Kind()] = reflect.TypeOf(f)
	}
	return all
}()

func faultKinds() []string { return slices.Sorted(maps.Keys(kinds)) }
