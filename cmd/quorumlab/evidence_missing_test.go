package main

import (
	"maps"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// picky wraps a server so that it rejects selected client requests or, if silent is set,
// ignores them.
type picky struct {
	node.Handler
	env     node.Env
	rejects func(rsm.Request, time.Duration) bool
	silent  bool
}

func (p *picky) Receive(from node.ID, m node.Message) {
	switch r, ok := m.(rsm.Request); {
	case !ok || from < workload.ClientID(1) || !p.rejects(r, p.env.Now()):
		p.Handler.Receive(from, m)
	case !p.silent:
		p.env.Send(from, rsm.Reply{Client: r.Client, Sequence: r.Sequence, Status: rsm.Refused})
	}
}

// pickyRaft returns Raft with picky servers. It guarantees only safety, so a test of it can
// fail only for lack of evidence.
func pickyRaft(rejects func(rsm.Request, time.Duration) bool, silent bool) lab.Protocol {
	return lab.Protocol{
		Name: "picky", Guarantees: lab.Guarantees{SafetyOnly: true},
		Server: func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
			raft := lab.Raft.Server(servers, machine, settings)
			return func(env node.Env) node.Handler { return &picky{raft(env), env, rejects, silent} }
		},
	}
}

// uselessCase is a scenario that tests nothing, with the reason that the output must report.
type uselessCase struct {
	scenario lab.Scenario
	reason   string
}

func uselessCases(t *testing.T) map[string]uselessCase {
	all := func(rsm.Request, time.Duration) bool { return true }
	writes := func(r rsm.Request, _ time.Duration) bool { return !r.ReadOnly }
	reads := func(r rsm.Request, _ time.Duration) bool { return r.ReadOnly }
	faulty := func(p lab.Protocol, text string) lab.Scenario {
		f, err := sim.ParseFault(text)
		require.NoError(t, err)
		return lightScenario(p, f)
	}
	const during = ",start=1s,end=2s"
	return map[string]uselessCase{
		"silent":         {lightScenario(pickyRaft(all, true)), "No operation completed"},
		"refuses-all":    {lightScenario(pickyRaft(all, false)), "No operation completed"},
		"refuses-writes": {lightScenario(pickyRaft(writes, false)), "No write was acknowledged"},
		"ignores-writes": {lightScenario(pickyRaft(writes, true)), "No write was acknowledged"},
		"refuses-reads":  {lightScenario(pickyRaft(reads, false)), "No read completed"},
		"always-down":    {faulty(lab.Raft, "crash,start=0s,target=all"), "No operation completed"},
		"other-protocol": {faulty(lab.Paxos, "filter,drop=1,types=AppendEntries"+during), "Choose from: Accept, "},
		"misspelled":     {faulty(lab.Raft, "restart,target=all,probability=1,length=1s,types=Vote"+during), "Choose from: AppendEntries, "},
		"wrong-sender":   {faulty(lab.Raft, "filter,drop=1,types=Request,from=leader"+during), "never sent between"},
		"drops-nothing":  {faulty(lab.Raft, "filter,types=AppendEntries"+during), "all zero or neutral"},
		"one-side":       {faulty(lab.Raft, "partition,side=all"+during), "does not select any link"},
		"nanoseconds":    {faulty(lab.Raft, "crash,start=1ns,end=2ns,target=leader"), "Add units"},
		"too-late":       {faulty(lab.Raft, "crash,start=10m,target=leader"), "after the run ends"},
		"no-such-file":   {faulty(lab.Paxos, "bit-rot,at=1s,target=S1,file=raft-vote-1"), "No server has a file named"},
		"raft-timer":     {faulty(lab.Paxos, "expiry,at=1s,target=S1,timer=election timer"), "leader timer"},
		"no-such-timer":  {faulty(lab.Raft, "expiry,at=1s,target=S1,timer=egg"), "No machine has a timer named"},
		"no-disk":        {faulty(lab.Alone, "full-disk,target=all"+during), "don't use their disks"},
		"not-promised":   {faulty(lab.Alone, "bit-rot,at=1s,target=S1"), "RepairsDisks"},
	}
}

// No entry point may pass a scenario whose servers do no useful work or whose faults have
// no effect.
func TestNoPassWithoutEvidence(t *testing.T) {
	testflags.OnlySlow(t)
	subtests := make(map[string]func(*testing.T))
	reasons := make(map[string][]string) // expected reasons, for the subtests that must fail
	for _, entry := range entryPoints {
		add := func(name string, s lab.Scenario, want ...string) {
			name = entry.name + "/" + name
			subtests[name] = func(t *testing.T) { entry.test(t, usableBy(entry, s)) }
			reasons[name] = want
		}
		add("control", lightScenario(lab.Raft))
		for name, c := range uselessCases(t) {
			uselessServers := c.scenario.Protocols[0].Name == "picky"
			switch {
			case entry.isCommand && uselessServers:
				continue
			case entry.name == "Study" && name == "always-down":
				add(name, c.scenario) // in a study, an outage is a valid measurement
			case entry.name == "Explore" && !uselessServers:
				add(name, c.scenario, "cannot explore")
				continue
			case entry.name == "Script" && (uselessServers || name == "always-down"):
				add(name, c.scenario, "") // the script's Put or Get fails, so any reason is acceptable
				continue
			case entry.name == "Script" && name == "not-promised":
				add(name, c.scenario, "cannot take effect") // a script injects a fault even if the protocol does not claim to tolerate it
			case entry.name == "Script" && name == "too-late":
				add(name, c.scenario, "after the end of the script")
			case entry.isCommand || entry.name == "merge":
				add(name, c.scenario, c.reason, "exit code 3", "--allow-no-evidence")
			default:
				add(name, c.scenario, c.reason)
			}
			if name == "refuses-writes" || name == "one-side" {
				c.scenario.AllowNoEvidence = true
				add(name+"-allowed", c.scenario)
			}
		}
	}
	for name, result := range runInSubprocess(t, subtests) {
		assert.Equal(t, reasons[name] == nil, result.passed, "%s: %s", name, result.output)
		assert.NotContains(t, result.output, `"verdict":"ok"`, name)
		for _, reason := range reasons[name] {
			assert.Contains(t, result.output, reason, name)
		}
	}
}

// No entry point may pass a queue or log scenario whose servers do no useful work or whose
// faults have no effect.
func TestNoQueuePassesWithoutEvidence(t *testing.T) {
	testflags.OnlySlow(t)
	named := func(name string) lab.Scenario {
		s, err := lab.ByName(name)
		require.NoError(t, err)
		s, err = s.With("publish-rate=5", "duration=7s")
		require.NoError(t, err)
		return s
	}
	services := map[string]lab.Scenario{
		"queue":  lab.Queues{"q": {}}.Scenario(lab.Producer{Queue: "q", Rate: 5}, lab.Consumer{Queue: "q"}),
		"log":    named("log-simple"),
		"insync": named("insync-simple"),
	}
	cases := uselessCases(t)
	cases["control"] = uselessCase{scenario: lightScenario(lab.Raft)}
	// A queue may take ten minutes to drain, and lab.Test would wait for a fault scheduled in
	// that period, so schedule the fault much later.
	cases["too-late"] = uselessCase{lightScenario(lab.Raft, sim.Crash{Span: sim.Between(time.Hour, 0), Target: sim.Leader}), "after the run ends"}
	entries := slices.DeleteFunc(slices.Clone(entryPoints), func(e entryPoint) bool {
		return e.isCommand || e.name == "Script" || e.name == "Explore" // these entry points supply their own clients
	})
	subtests := make(map[string]func(*testing.T))
	reasons := make(map[string]string) // expected reasons, for the subtests that must fail
	for i, service := range slices.Sorted(maps.Keys(services)) {
		for k, name := range slices.Sorted(maps.Keys(cases)) {
			s, reason, applies := uselessForQueue(services[service], name, cases[name])
			for turn := range testflags.SlowAmount(1, len(entries)) {
				entry := entries[(i+k+turn)%len(entries)]
				if !applies || entry.name == "Study" && name == "always-down" { // in a study, an outage is a valid measurement
					continue
				}
				subtest := service + "/" + entry.name + "/" + name
				subtests[subtest] = func(t *testing.T) { entry.test(t, s) }
				if name != "control" {
					reasons[subtest] = reason
				}
			}
		}
	}
	for name, result := range runInSubprocess(t, subtests) {
		reason, fails := reasons[name]
		assert.Equal(t, !fails, result.passed, "%s: %s", name, result.output)
		assert.Regexp(t, reason, result.output, name)
	}
}

// uselessForQueue applies the servers and faults of c to a queue or log scenario. The reason
// that it returns is a regular expression.
func uselessForQueue(s lab.Scenario, name string, c uselessCase) (_ lab.Scenario, reason string, applies bool) {
	p := c.scenario.Protocols[0]
	s.Duration = c.scenario.Duration
	s.Faults = c.scenario.Faults
	s.Bites = func(*lab.Result) error { return nil }
	s.Seeds = 3
	s.Workload.Drain = 10 * time.Second // otherwise, each run with useless servers would wait for minutes
	switch {
	case name == "refuses-reads" || p.Name == lab.Alone.Name:
		return s, "", false // every channel command is a write, and lab.Alone has no queue
	case s.Suits(p) != nil && (p.Name != lab.Raft.Name || name == "wrong-sender" || name == "drops-nothing"):
		return s, "", false // these cases are specific to Raft or Paxos
	case s.Suits(p) != nil:
		p = lab.InSync
	}
	s.Protocols = []lab.Protocol{p}
	switch {
	case p.Name == "picky" || name == "always-down":
		return s, "(?i)no operation completed|clients did not finish|unknown", true // sweeps report only the verdict
	case name == "misspelled" && p.Name == lab.InSync.Name:
		return s, "Choose from: ", true
	}
	return s, regexp.QuoteMeta(c.reason), true
}
