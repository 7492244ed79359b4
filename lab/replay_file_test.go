package lab_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/sim"
)

// Writing a replay file and reading it back must reproduce the original run.
func TestReplayFileReproducesRun(t *testing.T) {
	for _, name := range []string{"swarm", "rolling-restart"} {
		s, err := lab.ByName(name)
		require.NoError(t, err)
		seeds := uint64(1)
		if name == "swarm" {
			seeds = testflags.Amount[uint64](1, 6)
		}
		for seed := range seeds {
			for _, p := range lab.Protocols() {
				r := lab.Run(s, p, seed)
				path := filepath.Join(t.TempDir(), "replay.json")
				frozen := r.Freeze()
				require.NoError(t, frozen.WriteFile(path))
				read, err := lab.ReadReplayFile(path)
				require.NoError(t, err)
				require.Equal(t, frozen, read)
				again := read.Run(s, p)
				require.Equal(t, r.Summary().Fingerprint, again.Summary().Fingerprint, "%s on %s, seed %d", name, p.Name, seed)
				require.Equal(t, r.Operations, again.Operations)
			}
		}
	}
}

// If a schedule replaces a swarm's faults, the replay must apply the same checks as the original run,
// regardless of the swarm's fault profile.
func TestReplayOfSwarmWithCustomSchedule(t *testing.T) {
	swarm, err := lab.SwarmScenario(map[string]string{"theme": "deaf", "servers": "3", "duration": "1s"})
	require.NoError(t, err)
	r := lab.Run(swarm.WithFaults(sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 20*time.Second), Target: sim.All}}), lab.Raft, 1)
	require.Empty(t, r.Violation)
	base, err := lab.ByName("swarm")
	require.NoError(t, err)
	again := r.Freeze().Run(base, lab.Raft)
	assert.Equal(t, r.Fingerprint, again.Fingerprint)
	assert.Empty(t, again.Violation)
}

// Replacing the clients' workload with an explicit list of calls must reproduce their operations, and
// omitting some calls must not change the others.
func TestListedCallsReproduceOperations(t *testing.T) {
	s, err := lab.ByName("lossy")
	require.NoError(t, err)
	s.Duration = time.Second
	r := lab.Run(s, lab.Raft, 1)
	f := r.Freeze()
	calls := make([][]lab.Call, len(f.Clients))
	for i, o := range r.Operations {
		if i%3 != 0 { // omit every third operation
			calls[o.Machine-1] = append(calls[o.Machine-1], lab.Call{At: o.Called, Number: o.Number})
		}
	}
	for i := range f.Clients {
		f.Clients[i] = lab.Load{Calls: calls[i]}
	}
	again := f.Run(s, lab.Raft)
	require.Len(t, again.Operations, len(r.Operations)-(len(r.Operations)+2)/3)
	type made struct{ machine, number int }
	were := map[made]lab.Operation{}
	for _, o := range r.Operations {
		were[made{o.Machine, o.Number}] = o
	}
	for _, o := range again.Operations {
		was := were[made{o.Machine, o.Number}]
		assert.Equal(t, was.Called, o.Called)
		assert.Equal(t, was.Key, o.Key)
		assert.IsType(t, was.Input, o.Input)
	}
}

func TestReadReplay(t *testing.T) {
	const good = `{"version":1,"scenario":"steady","protocol":"raft","seed":7,"servers":3,
		"clients":[{"sessions":1,"think":"10ms"},{"calls":[{"at":"1s","number":4}]}],"duration":"2s",
		"schedule":{"version":1,"faults":[{"kind":"crash","start":"1s","end":"2s","target":"S3"}]},
		"failure":{"judge":"live","invariant":"Liveness","violation":"x"},"fingerprint":"y"}`
	f, err := lab.ReadReplay(strings.NewReader(good))
	require.NoError(t, err)
	assert.Equal(t, []lab.Load{{Sessions: 1, Think: 10 * time.Millisecond}, {Calls: []lab.Call{{At: time.Second, Number: 4}}}}, f.Clients)
	assert.Equal(t, lab.Class{Judge: lab.Live, Invariant: "Liveness"}, f.Failure)

	marked, err := lab.ReadReplay(strings.NewReader("\ufeff" + good))
	require.NoError(t, err, "with a byte order mark")
	assert.Equal(t, f, marked)

	for _, c := range []struct{ old, new, want string }{
		{`"version":1,"scenario"`, `"version":0,"scenario"`, "version: 0 is too old; the oldest supported version is 1"},
		{`"version":1,"scenario"`, `"version":3,"scenario"`, "version: 3 is too new; the newest supported version is 2"},
		{`"version":1,"scenario"`, `"scenario"`, "version: missing"},
		{`"version":1,"scenario"`, `"version":"x","scenario"`, `version: invalid value "x"; want an integer`},
		{`"version":1,"scenario"`, `"version":null,"scenario"`, "version: missing"},
		{`"seed":7`, `"seed":null`, "line 1: seed: null is not allowed; want a whole number that is not negative"},
		{`"seed":7,`, ``, "line 1: seed: missing"},
		{`{"sessions":1,`, `null,{"sessions":1,`, "line 2: clients[0]: null is not allowed; want an object"},
		{`"at":"1s",`, ``, "line 2: clients[1].calls[0].at: missing"},
		{`"violation":"x"`, `"violation":null`, "line 4: failure.violation: null is not allowed; want a string"},
		{`"schedule":`, `"config":{"loss":null},"schedule":`, "line 3: config.loss: null is not allowed; want a number"},
		{`"scenario":"steady",`, ``, "scenario: missing"},
		{`"protocol":"raft",`, ``, "protocol: missing"},
		{`"seed":7`, `"seed":-7`, "seed: invalid value -7; want a whole number that is not negative"},
		{`"seed":7`, `"sead":7`, `unknown field "sead"`},
		{`"seed":7`, `"Seed":7`, `unknown field "Seed"`},
		{`"seed":7`, `"seed":7,"seed":8`, "seed: duplicate key"},
		{`"servers":3`, `"servers":3.5`, "servers: invalid value 3.5; want a whole number"},
		{`"servers":3`, `"servers":"3"`, `servers: invalid value "3"; want a whole number`},
		{`"clients":[`, `"clients":[3,`, "clients[0]: invalid value 3; want an object"},
		{`"think":"10ms"`, `"thinks":"10ms"`, `unknown field "clients[0].thinks"`},
		{`"think":"10ms"`, `"think":10`, `clients[0].think: invalid value 10; want a string, such as "20ms"`},
		{`"at":"1s"`, `"at":"1 parsec"`, `clients[1].calls[0].at: "1 parsec" is not a duration`},
		{`"violation":"x"`, `"violation":[1]`, "failure.violation: invalid value [1]; want a string"},
		{`"schedule":`, `"config":{"loss":"much"},"schedule":`, `config.loss: invalid value "much"; want a number`},
		{`"schedule":`, `"config":{"crash":"often"},"schedule":`, `config.crash: invalid value "often"; want "off"`},
		{`"schedule":`, `"config":{"latency":7},"schedule":`, `config.latency: invalid value 7; want a string`},
		{`"schedule":`, `"config":{},"queueConfig":{},"schedule":`, "config, queueConfig: only one of these fields"},
		{`"scenario":"steady",`, `"scenario":"swarm","queueConfig":{},`, "queueConfig: valid only for scenario queue-swarm, not swarm"},
		{`"scenario":"steady",`, `"scenario":"queue-swarm","config":{},`, "config: valid only for scenario swarm, not queue-swarm"},
		{`"schedule":`, `"queueConfig":{"lease":"soon"},"schedule":`, `queueConfig.lease: `},
		{`"servers":3`, `"servers":0`, "servers: 0 is not between 1 and 15"},
		{`"servers":3`, `"servers":2`, "there is no S3"},
		{`"duration":"2s"`, `"duration":"2 s"`, "duration: \"2 s\" is not a duration"},
		{`"duration":"2s"`, `"duration":"0s"`, "duration"},
		{`"think":"10ms"`, `"think":"-10ms"`, "client 1: think: -10ms is negative"},
		{`"number":4`, `"number":0`, "client 2: calls: call 1"},
		{`"kind":"crash"`, `"kind":"crush"`, `fault 1: kind: "crush" is unknown`},
		{`"kind":"crash"`, `"kind":"crush"`, `replay: line 3: schedule: fault 1: kind`},
		{`"kind":"crash"`, "\n\n" + `"kind":"crush"`, `replay: line 5: schedule: fault 1: kind`},
		{`"judge":"live"`, `"judge":"late"`, `failure: judge: "late" is not one of inside, outside, live, expected`},
		{`"fingerprint":"y"}`, `"fingerprint":"y"`, "ends in the middle"},
		{good, ``, "ends in the middle"},
		{good, `[1]`, "a JSON array; want a replay object"},
		{good, "\n{7}", "line 2: invalid character '7'"},
		{good, "{\n\"seed\": \"\xfc\"}", "line 2: not valid UTF-8"},
	} {
		_, err := lab.ReadReplay(strings.NewReader(strings.Replace(good, c.old, c.new, 1)))
		assert.ErrorContains(t, err, c.want, "%s instead of %s", c.new, c.old)
	}
	_, err = lab.ReadReplayFile(filepath.Join(t.TempDir(), "none.json"))
	assert.ErrorIs(t, err, os.ErrNotExist)
}

// Run FuzzReadReplay with -fuzzminimizetime 1x. Otherwise, Go's fuzzer spends its time minimising long
// inputs.
func FuzzReadReplay(f *testing.F) {
	s, err := lab.SwarmScenario(map[string]string{"duration": "500ms", "recovery": "500ms"})
	require.NoError(f, err)
	text, err := json.Marshal(lab.Run(s, lab.Paxos, 1).Freeze())
	require.NoError(f, err)
	f.Add(string(text))
	f.Add(`{"version":1}`)
	f.Fuzz(func(t *testing.T, text string) {
		read, err := lab.ReadReplay(strings.NewReader(text))
		if err != nil {
			return
		}
		written, err := json.Marshal(read)
		require.NoError(t, err)
		again, err := lab.ReadReplay(strings.NewReader(string(written)))
		require.NoError(t, err)
		rewritten, err := json.Marshal(again)
		require.NoError(t, err)
		require.JSONEq(t, string(written), string(rewritten))
	})
}
