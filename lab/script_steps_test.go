package lab

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/rsm"
	"quorumlab/sim"
)

func withoutElections(steps []string) []string {
	return slices.DeleteFunc(slices.Clone(steps), func(step string) bool { return strings.HasSuffix(step, " becomes leader") })
}

// splitStep returns the time and the text of a step.
func splitStep(t *testing.T, step string) (time.Duration, string) {
	column, text, _ := strings.Cut(step, " ")
	at, err := time.ParseDuration(column)
	require.NoError(t, err, step)
	return at, strings.TrimSpace(text)
}

// stepsOf runs a script that must pass, and returns its steps without timestamps or wait times.
func stepsOf(t *testing.T, s Scenario, play func(*Script)) (texts []string) {
	var script *Script
	_, complaint := playScript(s, func(s *Script) {
		script = s
		play(s)
	})
	require.Empty(t, complaint)
	var previous time.Duration
	for _, step := range script.steps {
		at, text := splitStep(t, step)
		assert.GreaterOrEqual(t, at, previous, "steps:\n%s", strings.Join(script.steps, "\n"))
		previous = at
		text, _, _ = strings.Cut(text, " (after ")
		texts = append(texts, text)
	}
	return texts
}

func TestStepsAreInChronologicalOrder(t *testing.T) {
	for _, p := range []Protocol{Raft, Paxos} {
		var second, third string
		steps := stepsOf(t, Scenario{Protocols: []Protocol{p}, Set: map[string]string{"leader": "S1"}}, func(s *Script) {
			s.Put("x", "1")
			s.Crash("S1")
			write := s.Start(rsm.Put("x", "2"))
			s.Wait(time.Second)
			second = sim.Name(s.Leader())
			s.Restart("S1")
			write.Wait()
			write.Wait()
			s.Start(rsm.Get("x")) // the script never waits for this request
			s.Wait(time.Second)
			s.Crash(sim.Target(second))
			third = sim.Name(s.WaitForLeader())
		})
		assert.Equal(t, []string{
			`S1 becomes leader`,
			`x: write("1") → ok`,
			`crash of S1`,
			`C2 starts a request: x: write("2")`,
			second + ` becomes leader`,
			`C2's request ends: x: write("2") → ok`,
			`restart S1`,
			`C3 starts a request: x: read()`,
			`C3's request ends: x: read() → "2"`,
			`crash of ` + second,
			third + ` becomes leader`,
		}, steps, p.Name)
	}
}

func TestStepsListResponseBeforeLaterElection(t *testing.T) {
	crash := sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: sim.Leader}
	steps := stepsOf(t, Scenario{Schedule: sim.Schedule{crash}}, func(s *Script) { s.Start(rsm.Put("x", "1")) })
	assert.Regexp(t, `^scheduled: .*\nC1 starts .*\nS\d becomes leader\nC1's request ends: .*\nS\d becomes leader$`, strings.Join(steps, "\n"))
}

func TestStepsOmitElectionsDuringFinalReads(t *testing.T) {
	steps := stepsOf(t, Scenario{}, func(s *Script) {
		s.Put("x", "1")
		s.Crash(sim.Leader)
	})
	assert.Contains(t, steps[len(steps)-1], "crash of leader")
}

// Do and Start must describe a command in the same notation, even though each request starts
// before any server has booted.
func TestStepsUseConsistentNotation(t *testing.T) {
	custom := Workload{Machine: func() rsm.StateMachine { return struct{ *rsm.Counter }{rsm.NewCounter()} }}
	for _, c := range []struct {
		scenario        Scenario
		command         []byte
		request, result string
	}{
		{Scenario{}, rsm.Put("x", "1"), `x: write("1")`, `ok`},
		{Scenario{}, rsm.Get("x"), `x: read()`, `null`},
		{Scenario{}, rsm.PutIfAbsent("x", "1"), `x: cas(null, "1")`, `true`},
		{Scenario{}, rsm.CompareAndSet("x", "1", "2"), `x: cas("1", "2")`, `false`},
		{Scenario{Workload: CounterWorkload()}, rsm.Add(5), `add(5)`, `previous value 0`},
		{Scenario{Workload: CounterWorkload()}, rsm.ReadCounter(), `read()`, `0`},
		{Scenario{Protocols: []Protocol{Synod}}, []byte("A"), `propose "A"`, `chosen value "A"`},
		{Scenario{Workload: custom}, rsm.Add(1), `binary(0202)`, displayBytes(rsm.NewCounter().Apply(rsm.Add(1)))},
	} {
		ending := c.request + " → " + c.result
		assert.Equal(t, []string{ending}, withoutElections(stepsOf(t, c.scenario, func(s *Script) { s.Do(c.command) })))
		assert.Equal(t, []string{"C1 starts a request: " + c.request, "C1's request ends: " + ending},
			withoutElections(stepsOf(t, c.scenario, func(s *Script) { s.Start(c.command).Wait() })))
	}
}

func TestTimeoutReportDecodesCommand(t *testing.T) {
	_, complaint := playScript(Scenario{Workload: CounterWorkload()}, func(s *Script) {
		s.Crash("S1+S2")
		s.Do(rsm.Add(1))
	})
	assert.Contains(t, complaint, "add(1): no response within 2s")
	assert.Contains(t, complaint, "C1 sends add(1)")
}

func TestReportExplainsThatAddReturnsPreviousValue(t *testing.T) {
	for earlier := range 2 { // the checker reports an error in the first add differently from one in a later add
		_, complaint := playScript(Scenario{Workload: CounterWorkload(), Set: map[string]string{"deduplication": "off"}}, func(s *Script) {
			leader := s.WaitForLeader()
			client := s.Client(leader)
			for range earlier {
				client.Do(rsm.Add(1))
			}
			stopDropping := s.Begin(sim.Filter{To: sim.Clients, Drop: 1})
			add := client.Start(rsm.Add(1))
			s.Wait(50 * time.Millisecond)
			stopDropping()
			add.Wait()
		})
		assert.Regexp(t, `C1 received \d \(the previous value\) in response to add\(1\), but \d would have been correct`, complaint)
		assert.Regexp(t, `C1 receives the response \d \(the previous value\) from`, complaint)
	}
}
