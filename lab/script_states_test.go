package lab

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/sim"
)

func readStaleValue(s *Script) {
	s.Cut("S3")
	s.Client(1).Put("x", "2")
	s.Client(3).Get("x")
}

var scriptFailures = map[string]func(*testing.T, *Script){
	"require":   func(t *testing.T, s *Script) { require.Equal(t, "2", s.Get("x")) },
	"Error":     func(t *testing.T, _ *Script) { t.Error("wrong") },
	"Fatal":     func(t *testing.T, _ *Script) { t.Fatal("wrong") },
	"idle-step": func(_ *testing.T, s *Script) { s.Restart("S2") },
	"violation": func(_ *testing.T, s *Script) { readStaleValue(s) },
	"violation-and-Error": func(t *testing.T, s *Script) {
		readStaleValue(s)
		t.Error("wrong")
	},
	"request": func(_ *testing.T, s *Script) {
		s.Crash("S2+S3")
		s.Put("x", "2")
	},
	"same-state": func(_ *testing.T, s *Script) {
		s.Cut("S3")
		s.Client(1).Put("x", "2")
		s.WaitForSameState()
	},
	"same-state-and-violation": func(_ *testing.T, s *Script) {
		readStaleValue(s)
		s.WaitForSameState()
	},
}

func TestFailedScriptShowsLogsAndStatesOnce(t *testing.T) {
	if subprocess.IsChild() {
		scenario := Scenario{Set: map[string]string{"leader": "S1", "reads": "local"}}
		run := func(name string, scenario Scenario, fail func(*testing.T, *Script)) {
			t.Run(name, func(t *testing.T) {
				scenario.RunScript(t, func(t *testing.T, s *Script) {
					s.Put("x", "1")
					s.WaitForSameState()
					fail(t, s)
				})
			})
		}
		run("passes", scenario, func(*testing.T, *Script) {})
		for name, fail := range scriptFailures {
			run(name, scenario, fail)
		}
		scenario.Bites = func(*Result) error { return errors.New("wrong") }
		run("Bites", scenario, func(*testing.T, *Script) {})
		t.Run("panic/raft", func(t *testing.T) { // this must come last, because it ends the process
			NewScript(t, Raft, 3).Put("x", "1")
			panic("wrong")
		})
		return
	}
	failures := 0
	for section := range strings.SplitSeq(runChild(t), "=== RUN   "+t.Name()+"/") {
		name, _, _ := strings.Cut(section, "\n")
		if !strings.Contains(name, "/") {
			continue
		}
		want := 1 - oneIf(strings.HasPrefix(name, "passes"))
		failures += want
		assert.Equal(t, want, strings.Count(section, "Logs at "), section)
		assert.Equal(t, want, strings.Count(section, "States at ")+strings.Count(section, "States:"), section)
		if want > 0 {
			assert.Regexp(t, `(?s)Logs at .*S1 .*x←.*S1[^\n]*: x=\d`, section)
		}
	}
	assert.Equal(t, 2*(len(scriptFailures)+1)+1, failures)
}

func TestWaitForSameStateSkipsStoppedMinority(t *testing.T) {
	const start = time.Second
	stops := map[string]func(*Scenario, sim.Target) func(*Script){
		"Crash": func(_ *Scenario, target sim.Target) func(*Script) { return func(s *Script) { s.Crash(target) } },
		"Pause": func(_ *Scenario, target sim.Target) func(*Script) { return func(s *Script) { s.Pause(target) } },
		"Begin": func(_ *Scenario, target sim.Target) func(*Script) {
			return func(s *Script) { s.Begin(sim.Crash{Span: sim.Between(0, start), Target: target}) } // Begin ignores the span
		},
		"Schedule": func(scenario *Scenario, target sim.Target) func(*Script) {
			scenario.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(start, 0), Target: target}}
			return func(*Script) {}
		},
	}
	for name, stop := range stops {
		for _, p := range Protocols() {
			for _, target := range []sim.Target{"S1", "S5", "S1+S5"} {
				scenario := Scenario{Protocols: []Protocol{p}, Servers: 5, Set: map[string]string{"leader": "S1"}}
				begin := stop(&scenario, target)
				_, complaint := playScript(scenario, func(s *Script) {
					s.Put("x", "1")
					s.Wait(start - s.Now())
					begin(s)
					s.Put("x", "2")
					s.WaitForSameState()
					assert.Equal(t, "x=2 x=2 x=2", s.State(2)+" "+s.State(3)+" "+s.State(4))
				})
				assert.Empty(t, complaint, "%s of %s on %s", name, target, p.Name)
			}
		}
	}
}

// The followers agree on the old value until a new leader tells them that the write is committed.
func TestWaitForSameStateAppliesLastWriteOfStoppedLeader(t *testing.T) {
	for _, p := range Protocols() {
		for _, stop := range []func(*Script, sim.Target){(*Script).Crash, (*Script).Pause} {
			_, complaint := playScript(Scenario{Protocols: []Protocol{p}, Set: map[string]string{"leader": "S1"}}, func(s *Script) {
				s.Put("x", "1")
				s.WaitForSameState()
				s.Put("x", "2")
				stop(s, "S1")
				s.WaitForSameState()
				assert.Equal(t, "x=2", s.State(2), p.Name)
			})
			assert.Empty(t, complaint)
		}
	}
}

func TestWaitForSameStateWaitsForOtherServers(t *testing.T) {
	for name, play := range map[string]func(*Script){
		"half down": func(s *Script) {
			s.Crash("S3+S4")
			s.WaitForSameState()
		},
		"half down or paused": func(s *Script) {
			s.Pause("S3")
			s.Client(1).Put("x", "2")
			s.Crash("S4")
			s.WaitForSameState()
		},
		"named": func(s *Script) {
			s.Crash("S4")
			s.WaitForSameState(1, 2, 3, 4)
		},
		"partitioned": func(s *Script) {
			s.Cut("S4")
			s.Client(1).Put("x", "2")
			s.WaitForSameState()
		},
		"exited": func(s *Script) {
			s.Begin(sim.FullDisk{Target: "S4"})
			s.Client(1).Put("x", "2")
			s.WaitForSameState()
		},
	} {
		report := onlyError(t, Scenario{Protocols: []Protocol{Raft}, Servers: 4}, func(s *Script) {
			s.Put("x", "1")
			s.WaitForSameState()
			play(s)
		})
		assert.Contains(t, report, "did not converge", name)
	}
	outage := sim.Between(time.Second, 3*time.Second)
	for _, f := range []sim.Fault{sim.Crash{Span: outage, Target: "S3"}, sim.Pause{Span: outage, Target: "S3"}} {
		_, complaint := playScript(Scenario{Schedule: sim.Schedule{f}}, func(s *Script) {
			s.Wait(2 * time.Second)
			s.Put("x", "1")
			s.WaitForSameState()
			assert.Equal(t, "x=1", s.State(3), "%v", f)
		})
		assert.Empty(t, complaint)
	}
}
