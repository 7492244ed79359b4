package main

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// presentationFields lists the Scenario fields that affect only how a scenario is presented.
var presentationFields = []string{"Name", "Title", "Story", "DiagramFrom", "Config"}

// fieldProbe is a value for a Scenario field that has an observable effect if the field is used.
type fieldProbe struct {
	value any
	// needs, if not nil, modifies the scenario so that the field can have an effect.
	needs func(s *lab.Scenario)
	// skipFor lists the entry points to which the field does not apply. They either take the
	// value as an argument, or never do the work that the field disables.
	skipFor []string
}

type alwaysBroken struct{}

func (b alwaysBroken) Check(node.ID, node.Handler) error { return b.CheckAll() }
func (alwaysBroken) CheckAll() error                     { return &node.Violation{Invariant: "Always Broken"} }

func fieldProbes() map[string]fieldProbe {
	const ms = time.Millisecond
	outage := func(*rand.Rand, int) sim.Schedule {
		return sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 4*time.Second), Target: sim.All}}
	}
	withOutage := func(s *lab.Scenario) {
		if s.Faults != nil {
			s.Faults = outage
		}
		if s.Duration > 0 {
			s.Duration = 9 * time.Second
		}
	}
	tiring := func(s *lab.Scenario) {
		s.Protocols[0] = pickyRaft(func(_ rsm.Request, now time.Duration) bool { return now > 2*time.Second }, true)
		s.Protocols[0].Guarantees = lab.Guarantees{}
	}
	readOnly := pickyRaft(func(r rsm.Request, _ time.Duration) bool { return !r.ReadOnly }, false)
	store := func() rsm.StateMachine { return rsm.NewKeyValue() }
	sweep := []string{"RunSeeds"}
	return map[string]fieldProbe{
		"Servers":         {value: 5},
		"Spares":          {value: 1},
		"World":           {value: sim.Config{Network: sim.Network{Latency: sim.Constant(3 * ms)}}},
		"Workload":        {value: lab.CounterWorkload()},
		"Clients":         {value: []lab.Load{{Rate: 15}}},
		"Roam":            {value: true},
		"Settings":        {value: lab.Settings{NoPreVote: true}},
		"Transfers":       {value: time.Second},
		"TransfersUntil":  {value: time.Second, needs: func(s *lab.Scenario) { s.Transfers = time.Second }},
		"Changes":         {value: lab.Changes{Every: time.Second, Until: 3 * time.Second}},
		"Faults":          {value: outage},
		"Schedule":        {value: outage(nil, 0)},
		"Expect":          {value: []lab.Expectation{lab.Check("the impossible", func(t *lab.CheckT, _ *lab.Result) { t.FailNow() })}},
		"WantViolation":   {value: "Linearizability"},
		"Duration":        {value: 15 * time.Second},
		"Bites":           {value: func(*lab.Result) error { return errors.New("never") }},
		"Promises":        {value: map[string][]string{"spied": {"never marked"}}},
		"Settle":          {value: 20 * time.Second, needs: tiring},
		"Timeout":         {value: 50 * ms, needs: withOutage},
		"Due":             {value: ms, needs: withOutage},
		"SafetyOnly":      {value: true, needs: tiring, skipFor: []string{"Explore"}},
		"AllowNoEvidence": {value: true, needs: func(s *lab.Scenario) { s.Protocols[0] = readOnly }, skipFor: []string{"Script"}},
		"Vary":            {value: func(uint64) lab.Scenario { return lab.Scenario{Servers: 5} }},
		"Server":          {value: readOnly.Server([]node.ID{1, 2, 3}, store, lab.Settings{}), skipFor: sweep},
		"Guarantees":      {value: lab.Guarantees{SafetyOnly: true, MaxDown: lab.NoServer}, needs: tiring},
		"Invariants":      {value: func() lab.Invariants { return alwaysBroken{} }},
		"Protocols":       {value: []lab.Protocol{lab.Paxos}},
		"Seeds":           {value: 8, skipFor: sweep},
		"Set":             {value: map[string]string{"servers": "5"}},

		// These fields need a handler, so every entry point must report them.
		"NoAutomaticFaults": {value: true},
		"Parked":            {value: func(lab.Remains) bool { return true }},
	}
}

// spyEnv adds each message that a server sends to a digest.
type spyEnv struct {
	node.Env
	digest *atomic.Uint64
}

func (e spyEnv) Send(to node.ID, m node.Message) {
	reply, _ := m.(rsm.Reply)
	e.digest.Add(uint64(e.Now()) + uint64(to) + uint64(len(reply.Result)))
	e.Env.Send(to, m)
}

// spied wraps p so that its runs contribute to a digest that does not depend on their order.
func spied(p lab.Protocol, digest *atomic.Uint64) lab.Protocol {
	server := p.Server
	p.Name = "spied"
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		factory := server(servers, machine, settings)
		return func(env node.Env) node.Handler {
			return factory(spyEnv{env, digest})
		}
	}
	return p
}

// Each Scenario field is set in turn for each library entry point. Setting a field must
// change the runs or the verdict, or else the output must mention the field.
func TestEachScenarioFieldIsUsedOrRejected(t *testing.T) {
	testflags.OnlySlow(t)
	probes := fieldProbes()
	subtests := make(map[string]func(*testing.T))
	for field := range reflect.TypeFor[lab.Scenario]().Fields() {
		if !field.IsExported() || slices.Contains(presentationFields, field.Name) {
			continue
		}
		require.Contains(t, probes, field.Name, "add a probe for the new field")
		probe := probes[field.Name]
		for _, entry := range entryPoints {
			if !entry.isCommand && entry.name != "merge" && !slices.Contains(probe.skipFor, entry.name) {
				subtests[probe.baseline(entry.name, field.Name)] = probe.subtest(entry, "")
				subtests[entry.name+"/with/"+field.Name] = probe.subtest(entry, field.Name)
			}
		}
	}
	results := runInSubprocess(t, subtests)
	digest := regexp.MustCompile(`digest \d+`)
	for name, with := range results {
		entry, field, isSet := strings.Cut(name, "/with/")
		if !isSet {
			assert.True(t, with.passed || !strings.HasSuffix(name, "/plain"), "%s: %s", name, with.output)
			continue
		}
		without := results[probes[field].baseline(entry, field)]
		changes := with.passed != without.passed || digest.FindString(with.output) != digest.FindString(without.output)
		refusedEarly := !with.passed && digest.FindString(with.output) == "digest 0"
		named := regexp.MustCompile(`[^/]\b` + field + `\b`).MatchString(with.output)
		assert.True(t, changes || refusedEarly || named, "%s ignores %s: %s", entry, field, with.output)
	}
}

// baseline returns the name of the subtest that runs without the field set.
func (p fieldProbe) baseline(entry, field string) string {
	if p.needs == nil {
		return entry + "/plain"
	}
	return entry + "/without/" + field
}

// subtest returns a subtest that runs the entry point with the field set to the probe's
// value. If field is empty, no field is set.
func (p fieldProbe) subtest(entry entryPoint, field string) func(*testing.T) {
	if entry.name == "Script" {
		entry.test = tryWrites
	}
	return func(t *testing.T) {
		var digest atomic.Uint64
		t.Cleanup(func() { t.Log("digest", digest.Load()) })
		s := usableBy(entry, lightScenario(lab.Raft))
		if p.needs != nil {
			p.needs(&s)
		}
		s.Protocols[0] = spied(s.Protocols[0], &digest)
		if field != "" {
			reflect.ValueOf(&s).Elem().FieldByName(field).Set(reflect.ValueOf(p.value))
		}
		entry.test(t, s)
	}
}

// tryWrites runs a script with no assertions, so that only the scenario's fields determine
// whether it passes.
func tryWrites(t *testing.T, s lab.Scenario) {
	cluster := s.Script(t)
	for _, key := range []string{"a", "b", "c"} {
		cluster.TryPut(key, "1")
	}
	cluster.Wait(3 * time.Second)
	cluster.TryPut("x", "1")
}

type brokenAtEnd struct{ alwaysBroken }

func (brokenAtEnd) Check(node.ID, node.Handler) error { return nil }

func TestExploreEndsWithFaultFreeRun(t *testing.T) {
	testflags.OnlySlow(t)
	shared := lab.Scenario{Protocols: []lab.Protocol{lab.Raft}, Clients: []lab.Load{{Rate: 10}}, Duration: time.Second, Seeds: 2}
	broken := shared
	broken.Invariants = func() lab.Invariants { return brokenAtEnd{} }
	results := runInSubprocess(t, map[string]func(*testing.T){
		"shared": func(t *testing.T) { lab.Explore(t, shared) },
		"broken": func(t *testing.T) { lab.Explore(t, broken) },
	})
	assert.True(t, results["shared"].passed)
	assert.Contains(t, results["shared"].output, "Clients applies only to the final fault-free run")
	assert.False(t, results["broken"].passed)
	assert.Contains(t, results["broken"].output, "Always Broken")
}
