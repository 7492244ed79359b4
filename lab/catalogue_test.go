package lab_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// The crashes in each built-in scenario must match its description: how many machines each fault
// crashes, and whether they are clients, the leader or other servers.
func TestBuiltInScenariosCrashAsDescribed(t *testing.T) {
	testflags.OnlySlow(t)
	wants := map[string]string{
		"steady":                     "",
		"leader-crash":               "leader, leader",
		"minority-partition":         "",
		"majority-partition":         "",
		"deaf-leader":                "leader",
		"lossy":                      "",
		"queue-steady":               "",
		"queue-consumer-crash":       "client, client, client",
		"queue-failover":             "leader",
		"log-groups":                 "client",
		"queue-lost-acknowledgement": "",
		"queue-slow-consumer":        "",
		"queue-unknown-receive":      strings.Repeat("client, ", 22) + "client", // one of the 24 crashes finds its client already down
		"queue-as-mutex":             "",
		"log-commit-first":           "client, client, client, client",
		"queue-poison":               "",
		"queue-poison-prefetch":      "",
	}
	for i, s := range lab.Catalogue() {
		if s.Vary != nil {
			continue // a swarm's faults vary with the seed
		}
		want, known := wants[s.Name]
		require.True(t, known || s.Name == "rolling-restart", "%s: add the scenario's expected crashes to wants", s.Name)
		for _, p := range protocolsOf(i) {
			crashes, machines, maxDown := crashesIn(t, s, p)
			if s.Name == "rolling-restart" {
				assert.ElementsMatch(t, []node.ID{1, 2, 3, 4, 5}, machines, "%s: each server must crash once", p.Name)
				assert.Equal(t, 1, maxDown, "%s: only one server may be down at a time", p.Name)
				assert.Len(t, crashes, s.Servers, p.Name)
				assert.Contains(t, crashes, "leader", p.Name)
				continue
			}
			assert.Equal(t, want, strings.Join(crashes, ", "), "%s, %s", s.Name, p.Name)
		}
	}
}

// This test also runs each scenario's Bites function, which checks that the run exercised the
// intended behaviour. The exhaustive tier checks the coverage goals too.
func TestBuiltInScenariosPass(t *testing.T) {
	testflags.OnlySlow(t)
	for _, s := range lab.Catalogue() {
		if s.Vary != nil {
			continue // .ci/swarms tests the swarms
		}
		t.Run(s.Name, func(t *testing.T) {
			s.Promises = maps.Clone(s.Promises) // lab.Test checks only user-specified coverage goals
			lab.Test(t, s.WithSeeds(testflags.SlowAmount(1, 100)))
		})
	}
}

// Setting a field that a swarm ignores is an error, unless the value comes from the built-in scenario.
func TestBuiltInSwarmsAreValidForStudies(t *testing.T) {
	for _, s := range lab.Catalogue() {
		if s.Vary == nil {
			continue
		}
		t.Run(s.Name, func(t *testing.T) {
			_, err := s.ForStudy()
			require.NoError(t, err)
			if s.Name == "kafka-swarm" { // the only swarm that sets Workload
				s.Workload = lab.CounterWorkload()
				_, err = s.ForStudy()
				require.ErrorContains(t, err, "Workload has no effect")
			}
		})
	}
}

// crashesIn performs a run and returns the role and ID of each machine that crashed, and the maximum
// number of machines that were down at the same time. A role is prefixed with "another" unless it
// is the first crash since a fault began.
func crashesIn(t *testing.T, s lab.Scenario, p lab.Protocol) (roles []string, machines []node.ID, maxDown int) {
	t.Helper()
	var leader node.ID
	down := make(map[node.ID]bool)
	began := false
	_, err := lab.Measure(s, p, 1, func(w *sim.World) {
		w.Observe(sim.ObserverFunc(func(e *sim.Event) {
			switch e.Kind {
			case sim.FaultBegan:
				leader, began = w.Leader(), true
				return
			case sim.Started:
				delete(down, e.Machine)
				return
			}
			machines = append(machines, e.Machine)
			down[e.Machine] = true
			maxDown = max(maxDown, len(down))
			what := "server"
			switch {
			case e.Machine == leader:
				what = "leader"
			case strings.HasPrefix(sim.Name(e.Machine), "C"):
				what = "client"
			}
			if !began {
				what = "another " + what
			}
			roles, began = append(roles, what), false
		}), sim.FaultBegan, sim.Started, sim.Crashed)
	})
	require.NoError(t, err)
	return roles, machines, maxDown
}

// Each scenario's description tells the reader to watch certain metrics. These must be positive in
// the run's summary, and the queue metrics must also appear in the printed output.
func TestSummaryContainsHighlightedMetrics(t *testing.T) {
	testflags.OnlySlow(t)
	watch := map[string][]string{
		"steady":                     {"latencyMs.p50"},
		"leader-crash":               {"gapMs"},
		"minority-partition":         {"retried", "leaderChanges"},
		"majority-partition":         {"operations.unknown", "gapMs"},
		"deaf-leader":                {"leaderChanges"},
		"lossy":                      {"retried", "latencyMs.p99"},
		"rolling-restart":            {"crashes", "leaderChanges"},
		"swarm":                      {"operations.ok"},
		"queue-steady":               {"queue.maxDepth", "queue.delivered"},
		"queue-consumer-crash":       {"queue.redelivered", "queue.redeliveredAfterMs.p50"},
		"queue-failover":             {"queue.maxDepth", "gapMs"},
		"log-groups":                 {"queue.duplicated", "queue.maxLag"},
		"queue-lost-acknowledgement": {"queue.workedTwice", "queue.refused"},
		"queue-slow-consumer":        {"queue.workedTwice", "queue.refused"},
		"queue-unknown-receive":      {"queue.neverDelivered"},
		"queue-as-mutex":             {"queue.worksAtOnce"},
		"log-commit-first":           {"queue.neverDelivered"},
		"queue-poison":               {"exits", "queue.deadLetters", "queue.deadLettersBy.delivery limit"},
		"queue-poison-prefetch":      {"exits", "queue.goodDeadLetters"},
		"queue-swarm":                {"queue.confirmed"},
	}
	for _, s := range lab.Catalogue() {
		require.NotEmpty(t, watch[s.Name], "%s: add the metrics that the scenario's description mentions to watch", s.Name)
		summary := lab.Run(s, lab.Raft, 1).Summary()
		text, err := json.Marshal(summary)
		require.NoError(t, err)
		for _, path := range watch[s.Name] {
			var value any
			require.NoError(t, json.Unmarshal(text, &value))
			for field := range strings.SplitSeq(path, ".") {
				value = value.(map[string]any)[field]
			}
			assert.Positive(t, value, "%s: %s", s.Name, path)
			if strings.HasPrefix(path, "queue.") {
				assert.Contains(t, summary.Queue.String(), fmt.Sprintf("%.0f", value), "%s: %s", s.Name, path)
			}
		}
	}
}

// A consumer must not requeue a dead letter, or the redeliveries would block the later dead letters.
func TestPoisonScenariosDeliverEachDeadLetterOnce(t *testing.T) {
	for _, name := range []string{"queue-poison", "queue-poison-prefetch"} {
		s, err := lab.ByName(name)
		require.NoError(t, err)
		r := lab.Run(s, lab.Raft, 1)
		require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
		require.NoError(t, s.Bites(r), name)
		deliveries := 0
		for _, o := range r.Operations {
			if o.Key == "dead" && o.Input == (linearizability.Receive{}) {
				deliveries++
			}
		}
		assert.Equal(t, r.Messages.Dead, deliveries, name)
	}
}

// A sweep must sum the queue counters of its runs, and report the largest queue depth.
func TestSweepAggregatesQueueMetrics(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.ByName("queue-poison-prefetch")
	require.NoError(t, err)
	sweep := lab.RunSeeds(t.Context(), s, lab.Raft, 1, 2, func(*lab.Sweep) {})
	one, two := lab.Run(s, lab.Raft, 1).Summary(), lab.Run(s, lab.Raft, 2).Summary()
	assert.Equal(t, one.Exits+two.Exits, sweep.Exits)
	assert.Equal(t, one.Queue.GoodDeadLetters+two.Queue.GoodDeadLetters, sweep.Queue.GoodDeadLetters)
	assert.Equal(t, one.Queue.DeadLetters+two.Queue.DeadLetters, sweep.Queue.DeadLettersBy["delivery limit"])
	assert.Equal(t, max(one.Queue.MaxDepth, two.Queue.MaxDepth), sweep.Queue.MaxDepth)
}

func TestTransactionWorkload(t *testing.T) {
	testflags.OnlySlow(t)
	s := lab.Transactions()
	r := lab.Run(s, lab.Paxos, 1)
	assert.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
	require.NoError(t, lab.Prove(s, lab.Raft, 1))

	store := s.Workload.Machine()
	assert.Equal(t, `[["append","a",1],["r","a",[1]],["r","b",[]]]`, string(store.Apply([]byte(`[["append","a",1],["r","a",null],["r","b",null]]`))))
	copied := s.Workload.Machine()
	require.NoError(t, copied.Restore(store.Snapshot()))
	assert.Equal(t, `[["r","a",[1]]]`, string(copied.Read([]byte(`[["r","a",null]]`))))
	assert.Equal(t, "malformed", string(copied.Read([]byte(`[["append","a",2]]`))))
	assert.Error(t, copied.Restore([]byte("null")))
}
