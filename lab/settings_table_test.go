package lab

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/checkers/evidence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

func TestValueSize(t *testing.T) {
	s, err := steady().With("value-size=100", "duration=1s")
	require.NoError(t, err)
	r := Run(s, Raft, 1)
	require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
	swapped := 0
	for _, o := range r.Operations {
		if value, ok := o.Output.(string); ok {
			assert.Len(t, value, 100)
		}
		if o.Output == true {
			swapped++
		}
	}
	assert.Positive(t, swapped, "compare-and-set must compare against the padded value")
	_, err = rollingRestart().With("value-size=100")
	assert.ErrorContains(t, err, "no key-value store")
}

const twoFaults = "crash,start=1s,end=2s,target=S1;disturbance,start=2s,end=9s,loss=0.01"

// The faults setting replaces the faults of any built-in scenario, and other settings do not
// modify the faults that it lists.
func TestFaultsSettingReplacesScenarioFaults(t *testing.T) {
	testflags.OnlySlow(t)
	for _, named := range Catalogue() {
		for _, others := range [][]string{nil, {"loss=0"}, {"election-timeout=2s"}, {"servers=7"}} {
			if named.Vary != nil && others != nil {
				continue
			}
			s := namedWith(t, named.Name, append(others, "faults="+twoFaults)...).shownFor(1)
			assert.Equal(t, twoFaults, LinkFaults(s.faultsOf(1)), "%s %v", named.Name, others)
			assert.Zero(t, s.Due, named.Name)
			assert.Greater(t, s.Duration, 9*time.Second+s.Settle, named.Name)
			assert.NoError(t, s.Bites(&Result{}), named.Name)
			assert.Equal(t, named.Name+", with custom faults", s.Title)
		}
	}
	r := Run(namedWith(t, "leader-crash", "faults=none", "duration=3s"), Raft, 1)
	assert.Empty(t, r.Faults)
	assert.NoError(t, r.Scenario.Bites(r))
}

// A study applies settings one at a time, whereas a link applies them all in one call. Both must
// produce the same scenario.
func TestSettingsAgreeWhenAppliedSeparately(t *testing.T) {
	testflags.OnlySlow(t)
	settings := []string{
		"faults=" + twoFaults, "faults=pause,start=30s,target=S2", "faults=none", "election-timeout=2s", "duration=4s", "servers=9",
		"regions=cloud", "regions=A+B+C:10ms", "leader=S2", "rate=50", "write-quorum=2", "retries=1",
	}
	r := rand.New(rand.NewPCG(1, 1))
	for range 40 {
		name := []string{"steady", "deaf-leader", "rolling-restart"}[r.IntN(3)]
		stepwise, chosen := namedWith(t, name), []string{}
		for _, i := range r.Perm(len(settings))[:3] {
			var err error
			stepwise, err = stepwise.With(settings[i])
			require.NoError(t, err)
			if strings.HasPrefix(settings[i], "faults=") { // separate calls replace the faults, whereas a single call concatenates them
				chosen = slices.DeleteFunc(chosen, func(s string) bool { return strings.HasPrefix(s, "faults=") })
			}
			chosen = append(chosen, settings[i])
		}
		parts := func(s Scenario) []any {
			return append(linkedParts(s.values()), s.faultsOf(1), s.Due, s.Settle, s.values().firstLeader)
		}
		assert.Equal(t, parts(namedWith(t, name, chosen...)), parts(stepwise), "%s %v", name, chosen)
	}
}

func TestFaultsSettingKeepsExplicitDuration(t *testing.T) {
	assert.Equal(t, 3*time.Second, namedWith(t, "steady", "duration=3s", "faults="+twoFaults).Duration)
	assert.Equal(t, 3*time.Second, namedWith(t, "steady", "faults="+twoFaults, "duration=3s").Duration)
	assert.Equal(t, 35*time.Second, namedWith(t, "steady", "faults=pause,start=30s,target=S2").Duration)
}

func TestWithFaultsOverridesFaultsSetting(t *testing.T) {
	s, err := namedWith(t, "steady", "faults="+twoFaults).WithFaults(nil).With("servers=3")
	require.NoError(t, err)
	assert.Empty(t, s.faultsOf(1))
}

func TestFaultsFromSettingMustTakeEffect(t *testing.T) {
	for _, name := range []string{"steady", "swarm", "queue-steady"} {
		r := Run(namedWith(t, name, "faults=filter,start=1s,end=2s,drop=1,types=AppendEntries", "duration=1.5s"), Paxos, 1)
		require.Equal(t, linearizability.VerdictOK, r.Verdict, "%v %v", r.Violation, r.Err)
		assert.Contains(t, evidence.Judge(r.Evidence(), evidence.Options{}).String(), "no verdict: The fault", name)
	}
}

func TestSwarmKeepsFaultsAfterLaterSettings(t *testing.T) {
	s, err := namedWith(t, "swarm", "faults="+twoFaults).With("servers=3")
	require.NoError(t, err)
	assert.Equal(t, twoFaults, LinkFaults(s.shownFor(7).faultsOf(7)))
	assert.Equal(t, " --set servers=3 --set 'faults="+twoFaults+"'", s.flags)
}

func TestSettingErrorMessages(t *testing.T) {
	for want, settings := range map[string][]string{
		"faults: the value is empty":                             {"faults="},
		`faults: fault 2: kind: "crsh" is unknown`:               {"faults=pause,start=1s,target=S1;crsh"},
		"faults: | separates the values of --vary":               {"faults=none|none"},
		"faults: fault 1 (crash): target:":                       {"faults=crash,start=1s,target=S6"},
		"want faults that end within":                            {"faults=crash,start=4h,target=S1"},
		"leader: server S4 does not exist; want S1 to S3":        {"leader=4", "servers=3"},
		`leader: invalid value "S0"`:                             {"leader=S0"},
		"leader: JP is not a server":                             {"leader=JP"},
		"leader: there is no server in region JP; want S1 to S3": {"leader=JP", "regions=cloud", "servers=3"},
		"between VA and XY is unknown":                           {"regions=VA+XY"},
		`regions: invalid region name "5"`:                       {"regions=5"},
		`regions: invalid region pair "A-C"`:                     {"regions=A+B:A-C=1ms"},
		"regions: a round-trip time is specified twice":          {"regions=A+B:A-B=1ms:B-A=2ms"},
		"write-quorum: invalid value 6 for 5 servers":            {"write-quorum=6"},
		"write-quorum: requires a fixed membership":              {"write-quorum=2", "faults=membership,at=1s,members=S1+S2"},
		`retries: invalid value "-1"`:                            {"retries=-1"},
	} {
		_, err := mustFind("steady").With(settings...)
		assert.ErrorContains(t, err, want)
	}
	_, err := namedSwarm().With("faults=crash,start=1s,target=S7")
	assert.ErrorContains(t, err, "set servers")
}

// FuzzSetting checks that every accepted value has a canonical form that parses to itself, and
// that it produces a valid simulator configuration.
func FuzzSetting(f *testing.F) {
	all := AllSettings()
	for i, setting := range all {
		for _, example := range setting.Examples {
			f.Add(uint8(i), example)
		}
		f.Add(uint8(i), "A,B/C:B-A=1µs:2s")
		f.Add(uint8(i), "expiry,at=1s,target=S1,timer=election timer; slow-network,start=0s,latency=uniform(1us,2ms)")
	}
	f.Fuzz(func(t *testing.T, index uint8, text string) {
		setting := all[int(index)%len(all)]
		v, err := setting.parse(text)
		if err != nil {
			return
		}
		again, err := setting.parse(v.text)
		require.NoError(t, err)
		assert.Equal(t, v.text, again.text)
		assert.Equal(t, v.regions, again.regions)
		assert.NoError(t, sim.Config{Network: sim.Network{Regions: v.regions}}.Validate())
	})
}

func TestMeasureDuringAppliesOnlyToStudies(t *testing.T) {
	s := namedWith(t, "steady", "duration=500ms", "measure-during=200ms..400ms")
	assert.ErrorContains(t, Run(s, Raft, 1).Err, "measure-during: only a study")

	s, err := s.ForStudy()
	require.NoError(t, err)
	restricted, whole := Run(s, Raft, 1), Run(namedWith(t, "steady", "duration=500ms"), Raft, 1)
	require.NoError(t, restricted.Err)
	assert.Equal(t, whole.Fingerprint, restricted.Fingerprint)
	assert.Equal(t, whole.Command(), restricted.Command())
	assert.Equal(t, whole.Freeze(), restricted.Freeze())
}

func TestMeasureDuringRejectsInvalidSpans(t *testing.T) {
	for _, value := range []string{"", "1s", "1..2", "..2s", "2s..1s", "1s..1s", "-1s..1s", "1s..2s..3s", "fault"} {
		_, _, err := duringSetting.Parse(value)
		assert.ErrorContains(t, err, "measure-during: invalid value", value)
	}
}

func TestDefaultElectionSpreadChangesNothing(t *testing.T) {
	for _, p := range Protocols() {
		run := func(more ...string) uint64 {
			common := []string{"election-timeout=100ms", "clients=1", "duration=1s", "faults=partition,start=500ms,side=leader"}
			return Run(namedWith(t, "steady", append(common, more...)...), p, 1).Fingerprint
		}
		assert.Equal(t, run(), run("election-spread=100ms"), p.Name)
		assert.NotEqual(t, run(), run("election-spread=0s"), p.Name)
	}
}
