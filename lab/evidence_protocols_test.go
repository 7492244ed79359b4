package lab_test

// These tests check that no part of a scenario is silently skipped for one of a test's protocols, and
// that the advice in each such failure leads to a pass.

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/examples/textbookpaxos"
	"quorumlab/examples/textbookraft"
	"quorumlab/examples/vr"
	"quorumlab/internal/checkers/evidence"
	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// variantOf returns a copy of p with a different name and different guarantees.
func variantOf(p lab.Protocol, name string, g lab.Guarantees) lab.Protocol {
	p.Name, p.Guarantees = name, g
	return p
}

var (
	textbookRaft  = variantOf(textbookraft.Protocol, "textbook-raft", textbookraft.Protocol.Guarantees)
	textbookPaxos = variantOf(textbookpaxos.Protocol, "textbook-paxos", textbookpaxos.Protocol.Guarantees)
	noCrashes     = variantOf(lab.Raft, "no-crashes", lab.Guarantees{MaxDown: lab.NoServer})
	noTransfers   = variantOf(lab.Raft, "no-transfers", lab.Guarantees{NoLeader: true})
	diskless      = lab.Protocol{
		Name: "diskless", Guarantees: lab.Guarantees{NoDisk: true},
		Server: func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
			return func(env node.Env) node.Handler { return vr.New(env, servers, machine()) }
		},
	}
)

func withSchedule(faults ...sim.Fault) lab.Scenario {
	return lab.Scenario{Schedule: append(sim.Schedule{}, faults...), Seeds: 1, Duration: 3 * second, Settle: second, Clients: []lab.Load{{Rate: 20}}}
}

func dropping(types string) sim.Fault {
	return sim.Filter{Span: seconds(1, 1.5), Types: types, Drop: 0.5}
}

var (
	crashOfS2 = sim.Crash{Span: seconds(1.6, 1.8), Target: "S2"}
	bitRot    = sim.BitRot{Instant: sim.At(second), Target: "S2", Settled: true}
)

// Each fault comes with a crash or a delay that affects the other protocols, which must not excuse it.
func TestEachFaultAffectsEachProtocolOrHasNoVerdict(t *testing.T) {
	testflags.OnlySlow(t)
	protocols := []lab.Protocol{lab.Raft, lab.Paxos, textbookRaft, textbookPaxos, diskless, noCrashes, noTransfers}
	const all = "raft paxos textbook-raft textbook-paxos diskless no-crashes no-transfers"
	for _, c := range []struct {
		faults   sim.Schedule
		affected string
	}{
		{sim.Schedule{dropping("Request")}, all},
		{sim.Schedule{dropping("replicate")}, all},
		{sim.Schedule{dropping("alive")}, "paxos"},
		{sim.Schedule{dropping("AppendEntries")}, "raft textbook-raft no-crashes no-transfers"},
		{sim.Schedule{dropping("AppendEntries"), dropping("Request")}, "raft textbook-raft no-crashes no-transfers"},
		{sim.Schedule{dropping("Accept"), dropping("replicated")}, "paxos textbook-paxos"},
		{sim.Schedule{bitRot, crashOfS2}, "raft paxos"},
		{sim.Schedule{sim.SlowDisk{Span: seconds(1, 1.5), Target: sim.All, Factor: 5}}, "raft paxos textbook-raft textbook-paxos no-crashes no-transfers"},
		{sim.Schedule{sim.Membership{Instant: sim.At(second), Members: "S1+S2+S3+S4"}}, "raft paxos"},
		{sim.Schedule{sim.Transfer{Instant: sim.At(second), Target: sim.Follower}}, "raft paxos no-crashes"},
		{sim.Schedule{crashOfS2}, "raft paxos textbook-raft textbook-paxos diskless no-transfers"},
		{sim.Schedule{sim.Crash{Span: seconds(1, 1.2), Target: sim.All}}, "raft paxos textbook-raft textbook-paxos no-transfers"},
	} {
		delay := sim.SlowNetwork{Span: seconds(0.6, 0.9), Target: "S3", Latency: sim.Constant(5 * milli)}
		s := withSchedule(append(c.faults, delay)...).WithFaultAblation()
		var runs []evidence.Evidence
		for _, p := range protocols {
			r := lab.Run(s, p, 1)
			require.Empty(t, r.Violation, "%v on %s", c.faults, p.Name)
			runs = append(runs, r.Evidence())
		}
		for _, own := range runs {
			isAffected := slices.Contains(strings.Fields(c.affected), own.Protocol)
			for _, other := range runs {
				o := evidence.Options{Others: []evidence.Evidence{own, other}}
				assert.Equal(t, isAffected, evidence.Judge(own, o).Passes(), "%v on %s with %s: %v", c.faults, own.Protocol, other.Protocol, evidence.Judge(own, o))
				o.Partial = true
				assert.Equal(t, isAffected, evidence.Judge(own, o).Passes(), "%v on %s, selected by -run", c.faults, own.Protocol)
				if o.Study = true; slices.Contains(strings.Fields(c.affected), other.Protocol) {
					assert.Equal(t, isAffected, evidence.Judge(own, o).Passes(), "%v on %s in a study with %s", c.faults, own.Protocol, other.Protocol)
				}
			}
		}
	}
}

func TestEachSwarmFieldAffectsEachProtocolOrHasNoVerdict(t *testing.T) {
	testflags.OnlySlow(t)
	const often = "=300ms/200ms"
	for setting, excluded := range map[string]string{
		"crash" + often:            "no-crashes",
		"crashAll" + often:         "diskless no-crashes",
		"partition" + often:        "",
		"slowDisk" + often:         "diskless",
		"bitRot" + often:           "textbook-raft diskless no-crashes",
		"lostWrite" + often:        "textbook-raft diskless no-crashes",
		"misdirectedWrite" + often: "textbook-raft diskless no-crashes",
		"bitRot=off":               "",
		"changes=300ms":            "textbook-raft diskless no-crashes",
		"theme=damage":             "textbook-raft diskless no-crashes",
		"theme=syncs":              "diskless",
		"theme=members":            "textbook-raft diskless no-crashes",
	} {
		base, err := lab.SwarmScenario(map[string]string{"servers": "3", "duration": "2s", "clients": "2", "think": "20ms"})
		require.NoError(t, err)
		s, err := base.With(setting)
		require.NoError(t, err)
		for _, p := range []lab.Protocol{lab.Raft, textbookRaft, diskless, noCrashes} {
			sweep := lab.RunSeeds(t.Context(), s, p.WithMessages(s), 1, 4, nil)
			require.NotNil(t, sweep.Judgement, "%s on %s", setting, p.Name)
			isExcluded := slices.Contains(strings.Fields(excluded), p.Name)
			assert.Equal(t, isExcluded, !sweep.Judgement.Passes(), "%s on %s: %v", setting, p.Name, sweep.Judgement)
			assert.Equal(t, isExcluded, strings.Contains(strings.Join(sweep.Judgement.Missing, " "), "Guarantees"), "%s on %s: %v", setting, p.Name, sweep.Judgement)
		}
	}
}

func TestRandomFaultsMayBeExcludedForOneProtocol(t *testing.T) {
	s := withSchedule()
	s.Protocols = []lab.Protocol{lab.Raft, textbookPaxos}
	s.Faults = func(r *rand.Rand, _ int) sim.Schedule {
		at := second + time.Duration(r.IntN(100))*milli
		return sim.Schedule{
			sim.BitRot{Instant: sim.At(at), Target: "S2", Settled: true},
			sim.Filter{Span: sim.Between(at, 2*second), Types: "AppendEntries", Drop: 0.1},
		}
	}
	lab.Test(t, s)
}

// unequalTest is a test in which part of the scenario does not apply to one protocol.
type unequalTest struct {
	run      func(*testing.T, lab.Scenario)
	scenario lab.Scenario
	advice   []string
	// fixes contains a function for each of the suggestions in the advice.
	fixes []func(*testing.T, lab.Scenario)
}

func unequalTests() map[string]unequalTest {
	type entry = func(*testing.T, lab.Scenario)
	on := func(s lab.Scenario, protocols ...lab.Protocol) lab.Scenario {
		s.Protocols = protocols
		return s
	}
	edited := func(s lab.Scenario, edit func(*lab.Scenario)) lab.Scenario {
		edit(&s)
		return s
	}
	after := func(run entry, edit func(*lab.Scenario)) entry {
		return func(t *testing.T, s lab.Scenario) { run(t, edited(s, edit)) }
	}
	listing := func(run entry, faults ...sim.Fault) entry {
		return after(run, func(s *lab.Scenario) { s.Schedule = faults })
	}
	onlyRaft := func(run entry) entry {
		return after(run, func(s *lab.Scenario) { s.Protocols = []lab.Protocol{lab.Raft} })
	}
	script := func(t *testing.T, s lab.Scenario) {
		s.Clients = nil
		s.RunScript(t, func(_ *testing.T, cluster *lab.Script) {
			for cluster.Now() < s.Duration {
				cluster.Put("x", "1")
				cluster.Wait(100 * milli)
			}
		})
	}
	wanting := func(run entry) entry {
		return after(run, func(s *lab.Scenario) {
			s.Expect, s.WantViolation = []lab.Expectation{lab.AnswersWithin(seconds(1, 2), milli)}, "AnswersWithin"
		})
	}
	tests := make(map[string]unequalTest)
	for name, run := range map[string]entry{"test": lab.Test, "script": script, "test of a violation": wanting(lab.Test), "script of a violation": wanting(script)} {
		tests["one protocol's type in a "+name] = unequalTest{run, withSchedule(dropping("AppendEntries")),
			[]string{"paxos: no verdict", "add one corresponding fault", `such as "replicate"`},
			[]entry{listing(run, dropping("AppendEntries"), dropping("Accept")), listing(run, dropping("replicate"))}}
		tests["two faults against one in a "+name] = unequalTest{run, withSchedule(dropping("AppendEntries"), dropping("AppendEntriesReply"), dropping("Accept")),
			[]string{"paxos: no verdict", "fewer corresponding faults", `join their types with "+"`},
			[]entry{
				listing(run, dropping("AppendEntries"), dropping("AppendEntriesReply"), dropping("Accept"), dropping("Accepted")),
				listing(run, dropping("AppendEntries+AppendEntriesReply"), dropping("Accept")),
			}}
		expiry := func(timer string) sim.Fault {
			return sim.Expiry{Instant: sim.At(second), Target: sim.Follower, Timer: timer}
		}
		tests["another kind as counterpart in a "+name] = unequalTest{run, withSchedule(dropping("AppendEntries"), expiry("leader timer")),
			[]string{"raft: no verdict", "paxos: no verdict", "same kind and with the same time span"},
			[]entry{listing(run, dropping("AppendEntries"), dropping("Accept"), expiry("election timer"), expiry("leader timer"))}}
		longer := sim.Filter{Span: seconds(1, 2), Types: "Accept", Drop: 0.5}
		tests["another span as counterpart in a "+name] = unequalTest{run, withSchedule(dropping("AppendEntries"), longer),
			[]string{"raft: no verdict", "paxos: no verdict", "same kind and with the same time span"}, nil}
		tests["shared fault as counterpart in a "+name] = unequalTest{run, withSchedule(dropping("AppendEntries"), dropping("AppendEntriesReply+Accepted")),
			[]string{"paxos: no verdict", "does not correspond to it, because it can also affect raft", "in a separate scenario"},
			[]entry{
				listing(run, dropping("AppendEntries"), dropping("AppendEntriesReply+Accepted"), dropping("Accept")),
				listing(onlyRaft(run), dropping("AppendEntries"), dropping("AppendEntriesReply")),
			}}
		tests["one protocol's purpose in a "+name] = unequalTest{run, on(withSchedule(dropping("replicate")), lab.Raft, lab.Backup),
			[]string{"backup: no verdict", "in a separate scenario"}, []entry{onlyRaft(run)}}
	}
	rotting := on(withSchedule(bitRot, crashOfS2), lab.Raft, textbookRaft)
	for name, run := range map[string]entry{"test": lab.Test, "test of a violation": wanting(lab.Test)} {
		tests["bit rot in a "+name] = unequalTest{run, rotting,
			[]string{"textbook-raft: no verdict", "remove the fault or the protocol"}, []entry{listing(run, crashOfS2), onlyRaft(run)}}
	}
	tests["undeclared repair"] = unequalTest{lab.Test, on(rotting, variantOf(lab.Raft, "undeclared", lab.Guarantees{})),
		[]string{"Set Guarantees.RepairsDisks"}, []entry{after(lab.Test, func(s *lab.Scenario) { s.Guarantees.RepairsDisks = true })}}

	loss := sim.Disturbance{Span: seconds(1, 2), Loss: 0.05}
	crashes := func(target sim.Target) sim.Schedule {
		return sim.Schedule{sim.Crash{Span: seconds(1, 1.2), Target: target}, sim.Crash{Span: seconds(2.5, 2.7), Target: target}, loss}
	}
	tests["two leader crashes without disks"] = unequalTest{lab.Test, on(withSchedule(crashes(sim.Leader)...), lab.Raft, diskless),
		[]string{"diskless: no verdict", "Target the same 1 server by name", "use a script"}, []entry{listing(lab.Test, crashes("S1")...), script}}
	tests["no crashes"] = unequalTest{lab.Test, on(withSchedule(crashOfS2, loss), lab.Raft, noCrashes),
		[]string{"no-crashes: no verdict", "Remove the fault, or use a script"}, []entry{listing(lab.Test, loss), script}}
	healing := func(target sim.Target) sim.Schedule {
		return sim.Schedule{sim.Partition{Span: seconds(1, 0), Side: "S3"}, sim.Heal{Instant: sim.At(1500 * milli), Target: target}}
	}
	tests["partial heal"] = unequalTest{lab.Test, on(withSchedule(healing("S1+S2")...), lab.Raft, diskless),
		[]string{"diskless: no verdict", "Heal sim.All", "use a script"}, []entry{listing(lab.Test, healing(sim.All)...), script}}

	listsTypes := variantOf(lab.Raft, "lists-types", lab.Raft.Guarantees)
	listsTypes.Messages = []string{"AppendEntries", "AppendEntriesReply"}
	tests["guessed types"] = unequalTest{lab.Test, on(withSchedule(dropping("AppendEntries+Accept")), listsTypes, lab.Paxos),
		[]string{"lists-types: no verdict", "a separate fault for each protocol"}, []entry{listing(lab.Test, dropping("AppendEntries"), dropping("Accept"))}}

	for name, c := range map[string]struct {
		protocol lab.Protocol
		set      func(*lab.Scenario)
	}{
		"Changes":   {textbookRaft, func(s *lab.Scenario) { s.Changes, s.Spares = lab.Changes{Every: 300 * milli}, 1 }},
		"Transfers": {noTransfers, func(s *lab.Scenario) { s.Transfers = 300 * milli }},
		"Due":       {variantOf(lab.Raft, "only-safe", lab.Guarantees{SafetyOnly: true}), func(s *lab.Scenario) { s.Due = second }},
	} {
		s := on(withSchedule(), lab.Raft, c.protocol)
		tests[name] = unequalTest{lab.Test, edited(s, c.set), []string{c.protocol.Name + ": no verdict: " + name, " or the protocol"},
			[]entry{onlyRaft(lab.Test), func(t *testing.T, _ lab.Scenario) { lab.Test(t, s) }}}
	}
	for setting, advice := range map[string]string{"bitRot=300ms/1s": "remove the fault or the protocol", "theme=damage": "remove the protocol"} {
		name, value, _ := strings.Cut(setting, "=")
		s := lab.Scenario{Seeds: 2, Servers: 3, Duration: 2 * second, Set: map[string]string{name: value}}
		tests[setting] = unequalTest{lab.Test, on(s, lab.Raft, textbookRaft), []string{"textbook-raft: no verdict", setting, advice}, []entry{onlyRaft(lab.Test)}}
	}
	for name, c := range map[string]unequalTest{"test": {run: lab.Test, scenario: withSchedule()}, "exploration": {run: lab.Explore, scenario: lab.Scenario{Seeds: 2}}} {
		tests["Only in a "+name] = unequalTest{c.run, c.scenario.Only("Election Safety"), []string{"List only the Protocols that have it"}, []entry{onlyRaft(c.run)}}
	}
	return tests
}

// verdictsOf runs the tests in a child process, where they may fail, and returns the output of each
// test, and whether it passed. In the child, it returns nil.
func verdictsOf(t *testing.T, tests map[string]func(*testing.T)) (outputs map[string]string, passed map[string]bool) {
	if subprocess.IsChild() {
		for _, name := range slices.Sorted(maps.Keys(tests)) {
			fmt.Printf("<%s>\n", name)
			fmt.Printf("</%s>%v\n", name, t.Run("case", tests[name]))
		}
		return nil, nil
	}
	all, _ := subprocess.Test{Flags: []string{"-test.v", "-shrink=false"}}.Run(t)
	outputs, passed = make(map[string]string), make(map[string]bool)
	for name := range tests {
		_, rest, _ := strings.Cut(all, "<"+name+">")
		output, verdict, ended := strings.Cut(rest, "</"+name+">")
		require.True(t, ended, "%s: %s", name, all)
		outputs[name], passed[name] = output, strings.HasPrefix(verdict, "true")
	}
	return outputs, passed
}

func TestUnequalConditionsFailWithAdviceThatWorks(t *testing.T) {
	testflags.OnlySlow(t)
	cases, tests := unequalTests(), make(map[string]func(*testing.T))
	for name, c := range cases {
		tests[name] = func(t *testing.T) { c.run(t, c.scenario) }
		allowed := c.scenario
		allowed.AllowNoEvidence = true
		tests[name+", allowed"] = func(t *testing.T) { c.run(t, allowed) }
		for i, fix := range c.fixes {
			tests[fmt.Sprint(name, ", fix ", i+1)] = func(t *testing.T) { fix(t, c.scenario) }
		}
	}
	outputs, passed := verdictsOf(t, tests)
	for name, output := range outputs {
		c, mustFail := cases[name]
		assert.Equal(t, !mustFail, passed[name], "%s: %s", name, output)
		for _, text := range c.advice {
			assert.Contains(t, output, text, name)
		}
	}
}

func TestServerMayIgnoreSettingsOfOtherProtocols(t *testing.T) {
	s := withSchedule()
	s.Server = textbookRaft.Server([]node.ID{1, 2, 3}, func() rsm.StateMachine { return rsm.NewKeyValue() }, lab.Settings{})
	s.Protocols, s.Set = []lab.Protocol{lab.Raft}, map[string]string{"additions": "off"}
	lab.Test(t, s)
}

func TestTextbookProtocolsUseTimerSettings(t *testing.T) {
	for _, p := range []lab.Protocol{textbookRaft, textbookPaxos} {
		s := withSchedule()
		s.Set = map[string]string{"election-timeout": "500ms", "election-spread": "40ms", "heartbeat": "200ms"}
		s.Clients, s.Duration = []lab.Load{}, 2*second
		heartbeats := make(map[time.Duration]bool)
		r, err := lab.Measure(s, p, 1, func(w *sim.World) {
			w.Observe(sim.ObserverFunc(func(e *sim.Event) {
				if e.At >= second && e.At < 2*second && e.Machine == w.Leader() {
					heartbeats[e.At] = true
				}
			}), sim.Sent)
		})
		require.NoError(t, err)
		require.NotEmpty(t, r.Leaders, p.Name)
		assert.InDelta(t, 525*milli, r.Leaders[0].At, float64(25*milli), p.Name)
		assert.Len(t, heartbeats, 5, p.Name)
	}
}

func TestScriptsSelectTextbookMessagesByPurpose(t *testing.T) {
	s := lab.Scenario{Protocols: []lab.Protocol{textbookRaft, textbookPaxos}, Set: map[string]string{"snapshot-every": "2", "heartbeat": "1ms"}}
	s.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.WaitForMessage("ask-vote", sim.All)
		cluster.WaitForMessage("vote", sim.All)
		cluster.Put("x", "1")
		cluster.Wait(100 * milli)
		write, started := cluster.Start(rsm.Put("x", "2")), cluster.Now()
		follower := sim.Machine(cluster.WaitForMessage("replicate", sim.Follower))
		assert.GreaterOrEqual(t, cluster.Now()-started, 2*milli, "the write needs two messages to reach a follower, whereas a heartbeat arrives sooner")
		assert.False(t, write.Answered())
		cluster.WaitForMessage("replicated", sim.Leader)
		require.True(t, write.Wait())

		cluster.Crash(follower)
		for range 5 {
			cluster.Put("x", "3")
		}
		cluster.Wait(100 * milli)
		cluster.Restart(follower)
		cluster.WaitForMessage("catch-up", follower)
	})
}

// Each protocol reaches the faults at a different time, which must not prevent them from corresponding.
func TestFaultsThatScriptBeginsTogetherCorrespond(t *testing.T) {
	testflags.OnlySlow(t)
	script := func(between time.Duration) func(*testing.T) {
		return func(t *testing.T) {
			lab.Scenario{Seeds: 3}.RunScript(t, func(_ *testing.T, cluster *lab.Script) {
				cluster.Put("x", "1")
				cluster.Begin(sim.Filter{Types: "AppendEntries", Drop: 1})
				cluster.Wait(between)
				cluster.Begin(sim.Filter{Types: "Accept", Drop: 1})
				cluster.TryPut("x", "2")
				cluster.Heal()
			})
		}
	}
	outputs, passed := verdictsOf(t, map[string]func(*testing.T){"together": script(0), "apart": script(second)})
	for name, output := range outputs {
		assert.Equal(t, name == "together", passed[name], "%s: %s", name, output)
	}
}
