package recording

import (
	"fmt"
	"maps"
	"math/bits"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/simulation/runrecord"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/linearizability"
)

// isolatedReplica makes S3 miss the second write, so that its local reads are stale.
const isolatedReplica = "request,at=250ms,from=C1;request,at=345ms,from=C1;partition,start=380ms,side=S3;request,at=407ms,from=C1"

const (
	staleRead       = "request,at=470ms,from=C1,to=S3"
	secondStaleRead = "request,at=521ms,from=C1;request,at=599ms,from=C1,to=S3"
	lostMajority    = "crash,start=700ms,target=S1+S2;request,at=750ms,from=C1"
)

// troubles lists user actions that violate a property, or prevent it from being checked.
var troubles = []string{
	staleRead,
	secondStaleRead,
	lostMajority,
	"wipe,start=360ms,end=390ms,target=S2",
	"wipe,start=600ms,end=1100ms,target=S3",
	"crash,start=440ms,end=900ms,target=S1",
}

func recordReads(t *testing.T, protocol, reads string, faults ...string) *Run {
	t.Helper()
	all := strings.Join(append([]string{isolatedReplica}, faults...), ";")
	link, err := ParseLink(fmt.Sprintf("sandbox-reads/%s/1?v=8&set=reads=%s&faults=%s", protocol, reads, all))
	require.NoError(t, err)
	run, err := link.Record()
	require.NoError(t, err)
	return run
}

// ticksAt returns the names of the properties that the page ticks at a time.
func (r *Run) ticksAt(at time.Duration) (names []string) {
	for _, p := range r.Properties {
		if at < p.HeldUntil {
			names = append(names, p.Name)
		}
	}
	return names
}

func (r *Run) isCrossedAt(name string, at time.Duration) bool {
	return slices.ContainsFunc(r.Violations, func(v Violation) bool { return v.Name == name && v.At <= at })
}

// porcupineAccepts reports whether the responses that clients had received by a time are linearizable.
func porcupineAccepts(t *testing.T, r *lab.Result, at time.Duration) bool {
	var known linearizability.History
	for _, o := range r.Operations {
		o = r.Readable(o)
		switch {
		case o.Called > at:
		case o.Ended > at:
			known = append(known, linearizability.Operation{Client: o.Client, Key: o.Key, Input: o.Input, Call: o.Call, Outcome: linearizability.OutcomeUnknown})
		default:
			known = append(known, o.Operation)
		}
	}
	report, err := linearizability.CheckerPorcupine.Check(linearizability.KeyValue(), known, time.Minute)
	require.NoError(t, err)
	require.NotEqual(t, linearizability.VerdictUnknown, report.Verdict)
	return report.Verdict == linearizability.VerdictOK
}

// timesOfChange returns the times at which some result may change, and the times just before them.
func timesOfChange(r *Run) []time.Duration {
	times := map[time.Duration]bool{0: true, r.Length - 1: true, r.Length: true}
	for _, o := range r.Result.Operations {
		times[min(o.Ended, r.Length)-1], times[min(o.Ended, r.Length)] = true, true
	}
	return slices.Sorted(maps.Keys(times))
}

// firstLowerTerm returns when a running server first shows a lower term or ballot than before.
func firstLowerTerm(r *Run) time.Duration {
	terms := make(map[int]uint64)
	for _, s := range r.CloseUp.States {
		if !s.View.Up {
			continue
		}
		if s.View.Reign < terms[s.Server] {
			return r.CloseUp.Events[s.Event].At
		}
		terms[s.Server] = s.View.Reign
	}
	return runrecord.Throughout
}

func checkTicks(t *testing.T, r *Run) {
	result := r.Result
	stopsAt := runrecord.Throughout
	if result.Failure.Judge == lab.Inside {
		stopsAt = result.Length
		assert.True(t, r.isCrossedAt(result.Failure.Invariant, stopsAt))
		assert.False(t, r.isCrossedAt(result.Failure.Invariant, stopsAt-1))
	}
	assert.Equal(t, result.Failure.Judge == lab.Inside, r.Stopped)
	assert.Equal(t, result.Violation != "", r.Broken != nil)
	for _, at := range timesOfChange(r) {
		ticks, isLinearizable := r.ticksAt(at), porcupineAccepts(t, result, at)
		assert.Equal(t, isLinearizable, slices.Contains(ticks, "Linearizability"), "tick at %v", at)
		assert.Equal(t, !isLinearizable, r.isCrossedAt("Linearizability", at), "cross at %v", at)
		assert.Equal(t, result.Evidence().Resumed > 0 && result.Violation == "", slices.Contains(ticks, "Liveness"), "at %v", at)
		for _, p := range r.Properties {
			isBypassed := strings.HasPrefix(p.Name, "Reads ") && result.Scenario.Settings.Reads == lab.ReadLocal
			if p.Name == "Terms Never Go Down" {
				isBypassed = slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Kind == "wipe" && f.End <= at })
			}
			if slices.Contains(aboutDisks[result.Protocol.Name], p.Name) {
				isBypassed = slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Kind == "wipe" && f.Start <= at })
			}
			if p.Name != "Linearizability" && p.Name != "Liveness" {
				assert.Equal(t, at < stopsAt && !isBypassed, slices.Contains(ticks, p.Name), "%s at %v", p.Name, at)
			}
		}
	}
	if at := firstLowerTerm(r); at != runrecord.Throughout {
		assert.NotContains(t, r.ticksAt(at), "Terms Never Go Down")
		assert.NotContains(t, r.ticksAt(at), "Promise Never Goes Down")
	}
	for _, v := range r.Violations {
		assert.True(t, strings.HasPrefix(v.Headline, v.Name+": "), v.Headline)
		assert.Equal(t, v.Name == "Linearizability", strings.Contains(v.Headline, "read()"), v.Headline)
	}
}

func TestTicksAgreeWithTheCheckers(t *testing.T) {
	var sameKind, differentKinds, uncheckedLiveness int
	for _, protocol := range []string{"raft", "paxos"} {
		for _, reads := range []string{"local", "quorum"} {
			for subset := range uint(1) << len(troubles) {
				if bits.OnesCount(subset) > 2 && !testflags.Slow() {
					continue
				}
				var faults []string
				for i, fault := range troubles {
					if subset>>i&1 == 1 {
						faults = append(faults, fault)
					}
				}
				r := recordReads(t, protocol, reads, faults...)
				t.Run(fmt.Sprintf("%s/%s/%b", protocol, reads, subset), func(t *testing.T) { checkTicks(t, r) })
				switch v := r.Violations; {
				case len(v) == 0 && !slices.Contains(r.ticksAt(0), "Liveness"):
					uncheckedLiveness++
				case len(v) > 1 && v[0].Name == v[1].Name:
					sameKind++
				case len(v) > 1:
					differentKinds++
				}
			}
		}
	}
	assert.Positive(t, sameKind)
	assert.Positive(t, differentKinds)
	assert.Positive(t, uncheckedLiveness)
}

func TestViolationUsesTheWordsOfTheReport(t *testing.T) {
	for _, text := range []string{
		"sandbox-reads/raft/1?v=8&set=reads=local&faults=" + isolatedReplica + ";" + staleRead,
		"sandbox/raft/1?v=8&faults=wipe,start=301ms,end=801ms,target=S2",
		"stale-lease/raft/1?v=8",
	} {
		link, err := ParseLink(text)
		require.NoError(t, err)
		run, err := link.Record()
		require.NoError(t, err)
		firstSentence, _, _ := strings.Cut(strings.SplitN(run.Result.Account(), "\n", 2)[0]+" ", ". ")
		assert.Contains(t, run.Broken.Headline, firstSentence, text)
		if run.Broken.Name == "Linearizability" {
			m := regexp.MustCompile(`but (".*") would have been correct\. C\d+'s write\((".*")\) on \w+ had already completed`).FindStringSubmatch(run.Violations[0].Headline)
			require.NotNil(t, m, run.Violations[0].Headline)
			assert.Equal(t, m[1], m[2])
		}
	}
}

func TestUnfinishedRunTicksOnlyInvariants(t *testing.T) {
	link, err := ParseLink("sandbox-reads/raft/1?v=8&set=reads=local&faults=" + isolatedReplica + ";" + staleRead)
	require.NoError(t, err)
	s, p, err := link.Setting()
	require.NoError(t, err)
	tape := lab.NewTape(s, p, link.Seed)
	tape.Record(600*time.Millisecond, 1e6)
	run := NewRun(tape.Result(), tape.CloseUp, 0)
	ticks := run.ticksAt(tape.Now())
	assert.Contains(t, ticks, "Election Safety")
	assert.NotContains(t, ticks, "Linearizability")
	assert.NotContains(t, ticks, "Liveness")
	assert.Empty(t, run.ticksAt(tape.Now()+1))
}

func TestWaivedPropertiesHaveNoTick(t *testing.T) {
	for scenario, want := range map[string]string{
		"queue-unknown-receive/raft": "Lost Message",
		"queue-as-mutex/raft":        "Lease Exclusion",
		"log-commit-first/raft":      "Lost Message",
	} {
		run := recordLink(t, scenario+"/1?v=8")
		assert.NotContains(t, run.ticksAt(0), want, scenario)
		assert.Contains(t, run.ticksAt(run.Length), "Routing", scenario)
		assert.True(t, slices.ContainsFunc(run.Properties, func(p runrecord.Property) bool { return p.Name == want && p.Waived }), scenario)
		assert.Positive(t, run.Queue.NeverDelivered+run.Queue.WorksAtOnce, scenario)
	}
	assert.Contains(t, recordLink(t, "queue-steady/raft/1?v=8&set=duration=1s").ticksAt(0), "Lost Message")
}
