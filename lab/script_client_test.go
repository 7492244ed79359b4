package lab

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/mq"
	"quorumlab/rsm"
	"quorumlab/sim"
)

func withLocalReads() Scenario {
	return Scenario{Protocols: []Protocol{Raft}, Set: map[string]string{"leader": "S1", "reads": "local"}}
}

func TestClientStartsWithFirstServer(t *testing.T) {
	s := withLocalReads().Script(new(errorRecorder))
	s.Put("x", "1")
	s.WaitForSameState()
	s.Cut("S3")
	s.Put("x", "2")
	for range 10 {
		assert.Equal(t, "1", s.Client(3, 1).Get("x"))
		assert.Equal(t, "2", s.Client(1, 3).Get("x"))
	}
}

func TestReportDistinguishesLongValues(t *testing.T) {
	padding := strings.Repeat("a", 100)
	writers := map[string]func(s *Script, value string){
		"Put": func(s *Script, value string) { s.Put("k", value) },
		"Do":  func(s *Script, value string) { s.Do(rsm.Put("k", value)) },
	}
	for name, write := range writers {
		for _, format := range []string{"v%d" + padding, padding + "v%d" + padding, padding + "v%d"} {
			_, report := playScript(withLocalReads(), func(s *Script) {
				write(s, fmt.Sprintf(format, 1))
				s.WaitForSameState()
				s.Cut("S3")
				write(s, fmt.Sprintf(format, 2))
				s.Client(3).Get("k")
			})
			assert.Regexp(t, `received "[^"]*v1[^"]*" in response .* but "[^"]*v2[^"]*" would have been correct`, report, name)
			for _, pattern := range []string{`write\("[^"]*"\)`, `k←\S+`} {
				versions := regexp.MustCompile(pattern).FindAllString(report, -1)
				slices.Sort(versions)
				assert.Len(t, slices.Compact(versions), 2, "%s in:\n%s", pattern, report)
			}
		}
	}
}

func TestSnapshotKeepDecidesWhetherFollowerNeedsSnapshot(t *testing.T) {
	for _, p := range []Protocol{Raft, Paxos} {
		for keep, needsSnapshot := range map[string]bool{"": true, "0": true, "100": false} {
			scenario := Scenario{Protocols: []Protocol{p}, Set: map[string]string{"leader": "S1", "snapshot-every": "8"}}
			if keep != "" {
				scenario.Set["snapshot-keep"] = keep
			}
			_, complaint := playScript(scenario, func(s *Script) {
				s.Put("x", "first")
				s.Crash("S3")
				for i := range 30 {
					s.Put("x", fmt.Sprint(i))
				}
				if keep == "0" {
					assert.Greater(t, s.Status(1).First, s.Status(1).Last-8)
				}
				s.Restart("S3")
				s.WaitForSameState()
				assert.Equal(t, needsSnapshot, len(s.Applied(3)) < 30, "%s with snapshot-keep=%s", p.Name, keep)
			})
			assert.Empty(t, complaint)
		}
	}
}

func TestStepsListExits(t *testing.T) {
	steps := stepsOf(t, withSpare(Raft), func(s *Script) {
		s.Put("x", "1")
		end := s.Begin(sim.FullDisk{Target: "S1"})
		s.Put("x", "2")
		end()
		s.Wait(time.Second)
	})
	require.Regexp(t, `(?s)S1 exits: .*becomes leader.*S1 starts again`, strings.Join(steps, "\n"))
}

// Scanning the transcript allocates nothing, so we detect a scan by planting a declaration in it.
func TestQueueScriptDoesNotRescanRequests(t *testing.T) {
	s := NewQueueScript(new(errorRecorder), Raft, 3)
	orders := s.Queue("orders")
	orders.Publish("first")
	orders.Publish("second")
	s.transcript.Asked[1].Command = mq.DeclareQueue{Queue: "planted"}
	s.Queue("later").Publish("third")
	assert.Contains(t, s.topology().Queues, "later")
	assert.NotContains(t, s.topology().Queues, "planted")
}
