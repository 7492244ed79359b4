package lab

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"testing"

	"quorumlab/internal/history/evidence"
	"quorumlab/internal/testing/testflags"
)

// Script makes the cluster of a scenario, for a test that controls it line by line. It uses these
// fields:
//
//   - Server, or else the first of the Protocols. [Scenario.RunScript] runs all.
//   - Servers (default 3), and Spares, which ChangeMembership can make members.
//   - Workload: Machine is the state machine that the servers replicate, by default a key-value
//     store. Without a Model, answers are compared with those of the machine itself. With the Workload of
//     a [Messaging], they replicate a message queue, and the script begins with its Declarations.
//   - Settings, Set and World: by default all messages and syncs take a millisecond.
//   - Schedule and Faults happen beside the faults of the script. The run lasts at least for Duration, and
//     includes the faults of the first minute.
//   - Timeout is how long a client tries a request, and Settle how long the final reads are tried.
//   - Expect, Invariants, Guarantees, SafetyOnly, Bites and AllowNoEvidence, as in [Test].
//
// A script sends all requests itself. Clients, and the other fields that would send some, leave it without a verdict,
// unless AllowNoEvidence is set. It refuses your own Promises, which need many runs.
func (s Scenario) Script(t T) *Script {
	t.Helper()
	defer failOnPanic(t)
	s, err := s.forScript()
	seeds, wrongFlags := s.scriptSeeds()
	if err := cmp.Or(err, wrongFlags); err != nil {
		t.Fatalf("%v", err)
		return placeholderScript(t)
	}
	script := s.startScript(t, s.Protocols[0], seeds[0])
	if len(s.Protocols) > 1 {
		script.notes = append(script.notes, fmt.Sprintf("The script ran only on %s. Use RunScript to run it on all Protocols.", s.Protocols[0].Name))
	}
	if s.Seeds > 1 {
		script.notes = append(script.notes, "Seeds had no effect. Use RunScript to run the script several times.")
	}
	t.Cleanup(script.check)
	return script
}

// RunScript runs a script on each protocol of the scenario, by default on Raft and Paxos. Each is a subtest:
//
//	lab.Scenario{Servers: 5}.RunScript(t, func(t *testing.T, cluster *lab.Script) {
//		cluster.Put("x", "1")
//		cluster.Crash(sim.Leader)
//	})
//
// With Seeds or the flag -seeds, it runs the script that many times, each with other random numbers. The
// flag -seed chooses the first seed. [Scenario.Script]
// explains the other fields.
func (s Scenario) RunScript(t *testing.T, play func(t *testing.T, cluster *Script)) {
	t.Helper()
	defer failOnPanic(t)
	if s.Server == nil && len(s.Protocols) == 0 {
		s.Protocols = Protocols()
	}
	s, err := s.forScript()
	seeds, wrongFlags := s.scriptSeeds()
	if err := cmp.Or(err, wrongFlags); err != nil {
		t.Fatal(err)
	}
	all := make([]scriptEvidence, len(s.Protocols))
	for i, p := range s.Protocols {
		t.Run(p.Name, func(t *testing.T) {
			t.Helper()
			s.playSeeds(t, p, seeds, &all[i], play)
		})
	}
	t.Cleanup(func() { // the subtests may be parallel
		t.Helper()
		judgeScripts(t, all)
		writeScriptDiagram(t, all, seeds[0])
	})
}

// playSeeds runs a script on one protocol, and adds up its evidence.
func (s Scenario) playSeeds(t *testing.T, p Protocol, seeds []uint64, sum *scriptEvidence, play func(*testing.T, *Script)) {
	t.Helper()
	for _, seed := range seeds {
		run := func(t *testing.T) {
			t.Helper()
			script := s.startScript(t, p, seed)
			script.sum = sum
			t.Cleanup(script.check)
			play(t, script)
		}
		if s.Seeds > 1 || len(seeds) > 1 {
			t.Run(strconv.FormatUint(seed, 10), run)
		} else {
			run(t)
		}
	}
}

// judgeScripts judges all protocols together, because a script may have a filter for each.
func judgeScripts(t *testing.T, all []scriptEvidence) {
	t.Helper()
	var options evidence.Options
	for i := range all {
		options.Others = append(options.Others, all[i].Evidence)
		options.Partial = options.Partial || all[i].Runs == 0
	}
	for i := range all {
		if sum := &all[i]; sum.Runs > 0 {
			sum.judge(t, sum.Protocol+": ", options)
		}
	}
}

// unusedByScripts says what to do instead of setting a field.
var unusedByScripts = map[string]string{
	"Clients":        "Send requests with Put, Get or Start.",
	"Roam":           "Choose the servers with Script.Client.",
	"Transfers":      "Call TransferLeadership.",
	"TransfersUntil": "Call TransferLeadership.",
	"Changes":        "Call ChangeMembership.",
	"Due":            "Call Put or Get when an answer is due.",
	"Vary":           "Set the fields themselves.",
}

// withoutUnscripted returns a written scenario without what a script can't use, and a note for each such thing.
func (s Scenario) withoutUnscripted() (_ Scenario, notes []string) {
	note := func(what, advice string) {
		notes = append(notes, what+" had no effect on the script. Leave it out. "+advice)
	}
	for _, e := range s.edits.list {
		_, err := parseChange(e.name, e.value)
		switch i := settingIndex(e.name); {
		case e.isAssignment():
			continue
		case err != nil:
			note(fmt.Sprintf("%q in Set", e.name), "It is a field of the swarm.")
		case e.name == "retries", e.name == "client-backoff":
			note("The setting "+e.name, "Its clients ask until their Timeout.")
		case settingsTable[i].needs == needsCommands:
			note("The setting "+e.name, unusedByScripts["Clients"])
		default:
			continue
		}
		s.edits.remove(e.name)
	}
	all := s.applyAssignments()
	for _, field := range sortedKeys(unusedByScripts) {
		if all.has(field) {
			note(field, unusedByScripts[field])
		}
	}
	s.Vary = nil
	switch d := s.draft(0); {
	case all.Workload.Driver != nil && !d.replicatesQueue():
		note("The Workload's Driver and its checks", "Send requests with Do or Read.")
	case len(d.scriptMessaging().Roles) > 0:
		note("The Roles", "Call Queue or Log.")
	}
	return s, notes
}

// forScript returns the scenario with everything that a script needs.
func (s Scenario) forScript() (Scenario, error) {
	if err := s.validateScriptFields(); err != nil {
		return s, err
	}
	s.Protocols = slices.Clone(s.Protocols)
	for i, p := range s.Protocols {
		if p.Server == nil {
			return s, fmt.Errorf("the protocol %q has no Server", p.Name)
		}
		s.Protocols[i] = s.extended(p)
	}
	if s.Server != nil {
		s.Protocols = append([]Protocol{s.implementation()}, s.Protocols...)
	}
	if len(s.Protocols) == 0 {
		return s, errors.New("the scenario has no Server and no Protocols: set one of them")
	}
	s.Name = cmp.Or(s.Name, "script")
	s.purpose = forScript
	s = s.withoutChecks().asWritten().recordingSet()
	return s, cmp.Or(s.invalid, s.validateOnly(s.Protocols))
}

// scriptSeeds returns the seeds that the flags choose, or else those of the scenario.
func (s Scenario) scriptSeeds() ([]uint64, error) {
	seeds, err := testflags.Chosen(max(s.Seeds, 1))
	if first := s.applyAssignments().World.Seed; first > 0 && !testflags.Given("seed") {
		for i := range seeds {
			seeds[i] = first + uint64(i)
		}
	}
	return seeds, err
}

// validateScriptFields returns an error for the first field that a script refuses.
func (s Scenario) validateScriptFields() error {
	if len(s.userPromises()) > 0 {
		return errors.New("a script doesn't check Promises: leave them out, and look at Result.Marks in Bites")
	}
	for _, field := range []string{"Servers", "Spares", "Seeds", "Duration", "Settle", "Timeout"} {
		if value := reflect.ValueOf(s).FieldByName(field); value.Int() < 0 {
			return fmt.Errorf("%s: %v is negative", field, value)
		}
	}
	if w := s.Workload; w.Machine == nil && !isEmptyWorkload(w) && s.Server == nil {
		return errors.New("the Workload has no Machine, which Protocols replicate")
	}
	return nil
}
