package meaning_test

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	_ "quorumlab/internal/testing/testgc"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

const second, milli = time.Second, time.Millisecond

// edit is one way to change a scenario.
type edit struct {
	name string
	// things lists the fields and settings that the edit changes. Two edits must commute if their
	// lists do not overlap.
	things []string
	apply  func(s lab.Scenario) (lab.Scenario, error)
}

func (e edit) changes(things ...string) bool {
	return slices.ContainsFunc(e.things, func(thing string) bool { return slices.Contains(things, thing) })
}

func listed(faults ...sim.Fault) func(*rand.Rand, int) sim.Schedule {
	return func(*rand.Rand, int) sim.Schedule { return faults }
}

var (
	shortCrash = sim.Crash{Span: sim.Between(second, 1500*milli), Target: sim.Leader}
	otherFault = sim.Pause{Span: sim.Between(1200*milli, 1400*milli), Target: "S2"}
)

// lighter lists the settings that make two built-in scenarios cheap to run.
var lighter = map[string][]string{
	"lossy":          {"servers=3", "duration=3s"},
	"queue-failover": {"servers=3", "duration=3s", "publish-rate=10"},
}

// bases returns the scenarios that the tests edit: a user-defined and a built-in scenario for both
// the key-value store and the queue.
func bases(t *testing.T) map[string]lab.Scenario {
	queue := lab.Queues{"jobs": {Lease: 800 * milli}}.Scenario(
		lab.Producer{Queue: "jobs", Rate: 15},
		lab.Consumer{Queue: "jobs", Work: 10 * milli},
	)
	queue.Duration = 2 * second
	queue.Faults = listed(shortCrash)
	all := map[string]lab.Scenario{
		"key-value": {Duration: 2 * second, Clients: []lab.Load{{Sessions: 2, Think: 40 * milli}}, Faults: listed(shortCrash)},
		"queue":     queue,
	}
	for name := range lighter {
		s, err := lab.ByName(name)
		require.NoError(t, err)
		s, err = s.With(lighter[name]...)
		require.NoError(t, err)
		all[name] = s
	}
	return all
}

// fieldOf maps each setting to the Scenario field that it changes, or to "" if there is no such field.
var fieldOf = map[string]string{
	"servers": "Servers", "duration": "Duration", "faults": "Faults",
	"latency": "World", "loss": "World", "sync": "World", "cpu": "World", "regions": "World",
	"clients": "Clients", "think": "Clients", "rate": "Clients", "publish-rate": "Clients", "work-time": "Clients", "prefetch": "Clients",
	"election-timeout": "Settings", "election-spread": "Settings", "heartbeat": "Settings", "reads": "Settings", "write-quorum": "Settings",
	"batching": "Settings", "pipelining": "Settings", "pre-vote": "Settings", "check-quorum": "Settings", "backoff": "Settings", "snapshot-every": "Settings",
	"snapshot-keep":  "Settings",
	"reorder-buffer": "Settings", "early-requests": "Settings", "additions": "Settings", "push": "Settings", "deduplication": "Settings",
	"work-distribution": "Workload", "lease": "Workload", "queue-limit": "Workload", "overflow": "Workload", "commit-interval": "Workload",
	"terms": "", "leader": "", "read-share": "", "value-size": "", "client-timeout": "", "retries": "", "client-backoff": "",
	"consumers": "", "burst": "", "partitions": "", "acks": "", "min-insync": "", "flush": "", "measure-during": "",
}

func settingEdit(setting string) edit {
	name, _, _ := strings.Cut(setting, "=")
	things := []string{name}
	if name == "burst" { // a burst also lengthens the run
		things = append(things, "duration")
	}
	return edit{setting, things, func(s lab.Scenario) (lab.Scenario, error) { return s.With(setting) }}
}

// settingEdits returns an edit for every example value of every setting that applies to s.
func settingEdits(s lab.Scenario) (all []edit) {
	for _, setting := range s.Settable() {
		for _, value := range setting.Examples {
			all = append(all, settingEdit(setting.Name+"="+value))
		}
	}
	return all
}

type noInvariants struct{}

func (noInvariants) Check(node.ID, node.Handler) error { return nil }
func (noInvariants) CheckAll() error                   { return nil }

// harmless contains a valid non-zero value for each Scenario field, except the fields that select
// the system under test, and those that need a consumer with a handler.
var harmless = lab.Scenario{
	Name: "steady", Title: "title", Story: "story", Config: "config", DiagramFrom: second,
	Servers: 5, Spares: 1, Roam: true, Seeds: 2,
	World:     sim.Config{Network: sim.Network{Latency: sim.Uniform(milli, 3*milli), Duplication: 0.01}, Disk: sim.DiskTiming{Sync: sim.Constant(milli)}},
	Workload:  lab.KeyValueWorkload(8, false),
	Clients:   []lab.Load{{Rate: 40}},
	Settings:  lab.Settings{EagerCommit: true},
	Transfers: 3 * second, TransfersUntil: second, Changes: lab.Changes{Every: second},
	Faults:   listed(otherFault),
	Schedule: sim.Schedule{sim.Pause{Span: sim.Between(second, 1100*milli), Target: "S1"}},
	Expect:   []lab.Expectation{lab.Check("nothing", func(*lab.CheckT, *lab.Result) {})},
	Duration: 2500 * milli, Settle: 4 * second, Timeout: 5 * second, Due: 20 * second,
	Bites:      func(*lab.Result) error { return nil },
	Promises:   map[string][]string{},
	SafetyOnly: true, AllowNoEvidence: true,
	Guarantees: lab.Guarantees{MaxDown: lab.Minority},
	Invariants: func() lab.Invariants { return noInvariants{} },
	Set:        map[string]string{"loss": "0"},
}

// fieldEdits returns an edit for each field, which assigns that field's value from harmless.
func fieldEdits(t *testing.T, s lab.Scenario) (all []edit) {
	for field, value := range reflect.ValueOf(harmless).Fields() {
		isLoad := field.Name == "Workload" || field.Name == "Clients"
		isExempt := slices.Contains([]string{"Vary", "Server", "Protocols", "WantViolation", "NoAutomaticFaults", "Parked"}, field.Name)
		if !field.IsExported() || isExempt || isLoad && s.Workload.Driver != nil {
			continue
		}
		require.False(t, value.IsZero(), "set the %s field in harmless", field.Name)
		things := []string{field.Name}
		if field.Name == "Schedule" { // WithFaults replaces both Schedule and Faults
			things = append(things, "Faults", "faults")
		}
		if field.Name == "Set" {
			things = append(things, "loss")
		}
		for setting, path := range fieldOf {
			if path == field.Name || setting == "terms" && field.Name == "Settings" {
				things = append(things, setting)
			}
		}
		all = append(all, edit{field.Name, things, func(s lab.Scenario) (lab.Scenario, error) {
			reflect.ValueOf(&s).Elem().FieldByIndex(field.Index).Set(value)
			return s, nil
		}})
	}
	return all
}

// methodEdits returns an edit for each Scenario method whose name begins with "With".
func methodEdits(t *testing.T) (all []edit) {
	file := filepath.Join(t.TempDir(), "faults.json")
	text, err := json.Marshal(sim.Schedule{otherFault})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(file, text, 0o644))
	ofFaults := []string{"faults", "duration"} // adding faults can also lengthen the run
	calls := map[string]struct {
		things    []string
		arguments []any
	}{
		"With":               {},
		"WithDefaults":       {},
		"WithFaultAblation":  {},
		"WithBriefPorcupine": {},
		"WithSeeds":          {nil, []any{3}},
		"WithChecker":        {nil, []any{linearizability.CheckerFast}},
		"WithControl":        {nil, []any{func(lab.Replay) (bool, error) { return true, nil }}},
		"WithFaults":         {ofFaults, []any{sim.Schedule{otherFault}}},
		"WithScheduleFile":   {ofFaults, []any{file}},
		"WithMoreFaults":     {ofFaults, []any{uint64(1), sim.Schedule{otherFault}}},
	}
	for method := range reflect.TypeFor[lab.Scenario]().Methods() {
		call, known := calls[method.Name]
		if !strings.HasPrefix(method.Name, "With") {
			continue
		}
		require.True(t, known, "add %s to the calls table", method.Name)
		all = append(all, edit{method.Name, append(call.things, method.Name), func(s lab.Scenario) (lab.Scenario, error) {
			arguments := []reflect.Value{reflect.ValueOf(s)}
			for _, argument := range call.arguments {
				arguments = append(arguments, reflect.ValueOf(argument))
			}
			results := method.Func.Call(arguments)
			err, _ := results[len(results)-1].Interface().(error)
			return results[0].Interface().(lab.Scenario), err
		}})
	}
	return all
}

func allEdits(t *testing.T, s lab.Scenario) []edit {
	return slices.Concat(fieldEdits(t, s), methodEdits(t), settingEdits(s))
}

// pairsOf returns random pairs of edits that do not overlap. At least half of the pairs include a
// field assignment or a method call.
func pairsOf(t *testing.T, s lab.Scenario, count int) (pairs [][2]edit) {
	all, others := allEdits(t, s), slices.Concat(fieldEdits(t, s), methodEdits(t))
	r := rand.New(rand.NewPCG(1, uint64(len(all))))
	for len(pairs) < count {
		a, b := all[r.IntN(len(all))], all[r.IntN(len(all))]
		if len(pairs)%2 == 0 {
			a = others[r.IntN(len(others))]
		}
		if !a.changes(b.things...) {
			pairs = append(pairs, [2]edit{a, b})
		}
	}
	return pairs
}

func both(a, b edit) edit {
	return edit{a.name + "+" + b.name, slices.Concat(a.things, b.things), func(s lab.Scenario) (lab.Scenario, error) {
		s, err := a.apply(s)
		if err != nil {
			return s, err
		}
		return b.apply(s)
	}}
}

// singlesAndPairs returns a sample of the single edits and of 60 random pairs of edits.
func singlesAndPairs(t *testing.T, s lab.Scenario) []edit {
	all := allEdits(t, s)
	for _, pair := range pairsOf(t, s, 60) {
		all = append(all, both(pair[0], pair[1]))
	}
	return sampled(all)
}

// sampled returns one case in 60 by default, one in 12 in the slow tier, and all in the exhaustive tier.
func sampled[T any](cases []T) (sample []T) {
	oneIn := testflags.Amount(60, testflags.SlowAmount(12, 1))
	for _, i := range rand.New(rand.NewPCG(2, 2)).Perm(len(cases))[:(len(cases)+oneIn-1)/oneIn] {
		sample = append(sample, cases[i])
	}
	return sample
}

// forEdits runs a subtest for each edit, skipping edits that are rejected because two values conflict.
func forEdits(t *testing.T, s lab.Scenario, edits []edit, test func(*testing.T, edit, lab.Scenario)) {
	for _, e := range edits {
		t.Run(e.name, func(t *testing.T) {
			t.Parallel()
			edited, err := e.apply(s)
			if err != nil {
				t.Skip(err)
			}
			test(t, e, edited)
		})
	}
}

func forBases(t *testing.T, test func(*testing.T, lab.Scenario)) {
	for name, s := range bases(t) {
		t.Run(name, func(t *testing.T) { test(t, s) })
	}
}
