package study

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/narrative/setup"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

func TestIgnoredSettingWarningComesFirst(t *testing.T) {
	testflags.OnlySlow(t)
	deaf := lab.Protocol{Name: "mine", Server: withSettingsOf(lab.Raft, lab.Settings{}).Server}
	obedient := lab.Protocol{Name: "yours", Server: func(servers []node.ID, machine func() rsm.StateMachine, s lab.Settings) node.Factory {
		return lab.Raft.Server(servers, machine, s)
	}}
	s := mustShorten(t, "steady servers=3 clients=1 duration=3s faults=crash,start=2s,target=leader")
	timeouts, latencies := Vary("election-timeout", "150ms", "400ms"), Vary("latency", "1ms", "2ms")
	for _, c := range []struct {
		vary, by Variable
		first    string
	}{
		{timeouts, Variable{}, "election-timeout has no effect on mine"},
		{latencies, timeouts, "election-timeout has no effect on mine"},
		{Vary("batching", "on", "off"), Variable{}, "batching has no effect on mine"},
		{latencies, Variable{}, ""},
	} {
		table := measured(t, Study{Scenario: s, Protocols: []lab.Protocol{obedient, deaf}, Vary: c.vary, By: c.by, Measure: []Measure{LongestGap}, Seeds: 3})
		text := strings.Join(table.Notes(), " ")
		assert.True(t, strings.HasPrefix(text, c.first), text)
		assert.Equal(t, min(len(c.first), 1), strings.Count(text, "no effect"), text)
	}
}

func TestDefaultValueIsNotReportedAsIneffective(t *testing.T) {
	for settings, hasNote := range map[string]bool{
		"servers=5":              false,
		"loss=0 batching=on":     false,
		"election-timeout=150ms": false,
		"faults=none":            false,
		"backoff=on":             false,
		"backoff=off":            true,
	} {
		table := measured(t, Study{Scenario: mustShorten(t, "steady clients=1 duration=500ms "+settings), Protocols: onlyRaft, Seeds: 3})
		assert.Equal(t, hasNote, strings.Contains(table.Summary(), "no effect"), settings)
	}
}

// Each setting must either change the run or produce a note that it has no effect, whether it is the first
// variable, the second variable or a fixed setting. A fixed setting that restates the default needs no note.
func TestEachSettingHasEffectOrIsReportedAsIgnored(t *testing.T) {
	testflags.OnlySlow(t)
	var generated []string
	for _, name := range []string{"steady", "lossy", "queue-steady", "log-simple", "insync-simple"} {
		for _, setting := range scenario(t, name).Settable() {
			if setting.Name != "duration" && setting.Name != "terms" {
				generated = append(generated, name+" "+setting.Name)
			}
		}
	}
	for _, line := range append(sampleOf(3, generated), "steady backoff") {
		t.Run(line, func(t *testing.T) {
			name, settingName, _ := strings.Cut(line, " ")
			setting, _ := setup.Lookup(settingName)
			first, second := setting.Name+"="+setting.Examples[0], setting.Name+"="+setting.Examples[1]
			duration := "1.2s"
			if setting.Name == "burst" {
				duration = "6s" // the burst ends at this time
			}
			with := func(more ...string) lab.Scenario {
				if setting.Name == "overflow" {
					more = append(more, "queue-limit=2")
				}
				return scenario(t, name, append(more, "duration="+duration)...)
			}
			check := func(s Study, subject string, a, b lab.Scenario) {
				s.Seeds = FewestSeeds
				table := measured(t, s)
				notes := strings.Join(table.Notes(), "\n")
				for _, p := range table.plan.study.Protocols {
					same := slices.Equal(fingerprints(a, p), fingerprints(b, p))
					assert.Equal(t, same, strings.Contains(notes, subject+" has no effect on "+p.Family), "%s on %s: %s", subject, p.Name, notes)
				}
			}
			varied := Vary(setting.Name, setting.Examples[:2]...)
			check(Study{Scenario: with(), Vary: varied}, setting.Name, with(first), with(second))
			check(Study{Scenario: with(), Vary: Vary("duration", duration), By: varied}, setting.Name, with(first), with(second))
			protocol := defaultProtocols(with())[0]
			isIdle := func(example string) bool {
				return slices.Equal(fingerprints(with(setting.Name+"="+example), protocol), fingerprints(with(), protocol))
			}
			settingsOf := func(s lab.Scenario) lab.Settings { return lab.Run(s, protocol, 1).Scenario.Settings }
			usual := settingsOf(with())
			isDefault := settingsOf(with(first)) == usual && settingsOf(with(second)) != usual
			worksOtherwise := slices.ContainsFunc(setting.Examples, func(example string) bool { return !isIdle(example) })
			if isIdle(setting.Examples[0]) && (worksOtherwise || isDefault) {
				notes := measured(t, Study{Scenario: with(first), Protocols: []lab.Protocol{protocol}, Seeds: FewestSeeds}).Notes()
				assert.NotContains(t, strings.Join(notes, "\n"), "no effect")
				return
			}
			check(Study{Scenario: with(first)}, first, with(first), with())
		})
	}
}

func fingerprints(s lab.Scenario, p lab.Protocol) (all []uint64) {
	for seed := range uint64(FewestSeeds) {
		all = append(all, lab.Run(s, p, seed+1).Fingerprint)
	}
	return all
}
