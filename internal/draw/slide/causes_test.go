package slide

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/narrative/sequence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/sim"
)

// everyFault contains settings for each kind of fault, and a pattern for the labels that show it.
// SPAN stands for the fault's duration.
var everyFault = []struct{ name, settings, shows string }{
	{"leader-crash", "faults=crash,SPAN,target=leader", "Crash"},
	{"follower-crash", "faults=crash,SPAN,target=follower", "Crash"},
	{"loss-setting", "loss=10%", "10% message loss"},
	{"quorum-loss", "faults=crash,SPAN,target=followers", "Crash"},
	{"short-quorum-loss", "faults=crash,start=600ms,end=680ms,target=followers", "Crash"},
	{"crash-at-zero", "faults=crash,start=0s,end=1s,target=S3", "Crash"},
	{"cluster-crash", "faults=crash,SPAN,target=all", "Crash"},
	{"leader-pause", "faults=pause,SPAN,target=leader", "Pause"},
	{"follower-pause", "faults=pause,SPAN,target=follower", "Pause"},
	{"leader-partition", "faults=partition,SPAN,side=leader-minority", "Partition"},
	{"follower-partition", "faults=partition,SPAN,side=follower", "Partition"},
	{"loss", "faults=disturbance,SPAN,loss=0.2", "20% message loss"},
	{"duplication", "faults=disturbance,SPAN,duplication=0.3", `reaches S.* twice`},
	{"reordering", "faults=disturbance,start=0s,duplication=0.2,reordering=0.2", "20% duplication, 20% reordering"},
	{"slow-disks", "faults=slow-disk,SPAN,target=all,perSync=20ms", "slow"},
	{"slow-leader-disk", "faults=slow-disk,SPAN,target=leader,perSync=50ms", "slow"},
	{"slow-follower-disk", "faults=slow-disk,SPAN,target=follower,perSync=50ms", "slow"},
	{"slow-network", "faults=slow-network,SPAN,latency=30ms", "30 ms extra latency"},
	{"transfer", "faults=transfer,at=600ms,target=follower", "transfer"},
	{"add-members", "faults=membership,at=600ms,members=S1+S2+S3+S4+S5", "members"},
	{"replace-member", "faults=membership,at=600ms,members=S2+S3+S4", "members"},
	{"slow-cpu", "faults=slow-cpu,SPAN,target=leader,perMessage=500us", "slow"},
	{"wipe", "faults=wipe,SPAN,target=follower", "wiped"},
	{"downfall", "faults=downfall,start=0s,end=1s,by=crash,after=20ms,length=200ms", "Crash"},
	{"flapping", "faults=flapping,SPAN,side=leader,period=200ms", "Partition"},
	{"shape", "faults=shape,SPAN,name=bridge", "Partition"},
	{"constrained-election", "faults=constrained-election,SPAN,lag=100ms", "Partition"},
	{"bandwidth", "faults=bandwidth,SPAN,bytesPerSecond=50000", "bandwidth"},
	{"clog", "faults=clog,SPAN,from=leader,to=follower", "clogged"},
	{"filter", "faults=filter,SPAN,types=replicated,drop=0.5", "50% of (AppendEntriesReply|Accepted) dropped"},
	{"restart", "faults=restart,SPAN,target=all,types=replicated,probability=0.02,length=50ms", "Crash"},
	{"echo", "faults=echo,SPAN,probability=0.2,delay=50ms", "duplicates"},
	{"bare-quorums", "faults=bare-quorums,SPAN,probability=1", "bare quorums"},
	{"stragglers", "faults=stragglers,SPAN,probability=0.2", "stale messages"},
	{"one-message", "faults=one-message,SPAN,types=replicate,from=S1,to=S2,nth=1,is=lost", "lost"},
	{"clock-skew", "faults=clock-skew,SPAN,target=leader,by=1s", "clock skew"},
	{"clock-drift", "faults=clock-drift,SPAN,target=follower,rate=2", "clock drift"},
	{"clock-jump", "faults=clock-jump,at=600ms,target=leader,by=1s", "clock jump"},
	{"clock-strobe", "faults=clock-strobe,SPAN,target=leader,by=1s,every=50ms", "clock strobe"},
	{"full-disk", "faults=full-disk,SPAN,target=leader", "full"},
	{"disk-errors", "faults=disk-errors,SPAN,target=follower,write=0.1", "disk errors"},
	{"failed-sync", "faults=failed-sync,SPAN,target=follower", "failed syncs"},
	{"lying-disk", "faults=lying-disk,SPAN,target=follower", "lying disk"},
	{"lost-write", "faults=lost-write,SPAN,target=follower,probability=0.1", "lost writes"},
	{"stale-file", "faults=stale-file,SPAN,target=follower,file=raft-vote-1", "stale file"},
	{"misdirected-write", "faults=misdirected-write,SPAN,target=follower,probability=0.1", "misdirected"},
	{"bit-rot", "faults=bit-rot,at=600ms,target=follower", "bit rot"},
	{"expiry", "faults=expiry,at=600ms,target=follower", "expires"},
	{"request", "faults=request,at=600ms,from=C1,to=S2", "request"},
	{"drop", "faults=drop,at=600ms,from=S1,to=S2,nth=1", "lost"},
	{"recovery", "faults=crash,start=600ms,target=S1;recovery,at=1s,target=S1,of=power", "Crash"},
	{"heal", "faults=crash,start=600ms,target=S1;heal,at=1s,target=S1", "Crash"},
}

// defaultScenario returns a scenario with the default clients. It has five servers if the seed is even,
// and three if the seed is odd or the scenario changes its membership.
func defaultScenario(t *testing.T, settings string, seed uint64) lab.Scenario {
	t.Helper()
	s := lab.Scenario{Servers: 5 - 2*int(seed%2), Duration: 1800 * ms, SafetyOnly: true}
	if strings.Contains(settings, "members") {
		s.Servers, s.Spares = 3, 2
	}
	s.Set = map[string]string{"terms": []string{"equal", "equal", "own"}[(seed-1)%3]}
	name, value, _ := strings.Cut(strings.ReplaceAll(settings, "SPAN", "start=600ms,end=1400ms"), "=")
	if name != "faults" {
		s.Set[name] = value
		return s
	}
	for text := range strings.SplitSeq(value, ";") {
		fault, err := sim.ParseFault(text)
		require.NoError(t, err)
		s.Schedule = append(s.Schedule, fault)
	}
	return s
}

func panelsOf(slides []*Slide, name string) (panels []*sequence.Panel) {
	for _, s := range slides {
		for _, p := range s.Panels {
			if p.Name == name {
				panels = append(panels, p)
			}
		}
	}
	return panels
}

// labelsOf returns the labels of all columns, separated by " | ".
func labelsOf(panels ...*sequence.Panel) string {
	var labels []string
	for _, p := range panels {
		for _, c := range p.Columns {
			labels = append(labels, textOf(slices.Concat(c.Top, c.Bottom)))
		}
	}
	return strings.Join(labels, " | ")
}

// checkCauses checks that, for both Raft and Paxos, the drawn events explain every change on the slides.
func checkCauses(t *testing.T, counts tally, slides []*Slide) {
	t.Helper()
	for _, name := range []string{"Raft", "Paxos"} {
		panels := panelsOf(slides, name)
		require.NotEmpty(t, panels, name)
		for _, objection := range readPanels(panels, counts) {
			t.Errorf("%s: %s", name, objection)
		}
	}
}

func TestEveryVisibleChangeHasVisibleCause(t *testing.T) {
	counts := tally{}
	faults, seeds := everyFault[:testflags.Amount(2, len(everyFault))], testflags.SlowAmount(1, 6)
	for _, f := range faults {
		for seed := uint64(1); seed <= uint64(seeds); seed++ {
			t.Run(fmt.Sprint(f.name, "-", seed), func(t *testing.T) {
				slides := checkDiagram(t, counts, runBoth(defaultScenario(t, f.settings, seed), seed)...)
				checkCauses(t, counts, slides)
				for _, p := range slides[0].Panels {
					assert.Regexp(t, f.shows, labelsOf(p), "the first slide must show the fault")
				}
			})
		}
	}
	if counts["diagrams"] == len(faults)*seeds { // skip this check if -run selected only some subtests
		counts.require(t, "derived logs", "derived elections", "derived commits", "role changes")
		assert.Greater(t, counts["derived logs"], 2*counts["logs after a marked gap"], "gaps must not replace causes")
	}
}

func TestPanelsShowSameOperation(t *testing.T) {
	testflags.OnlySlow(t)
	for _, settings := range []string{"loss=10%", "faults=slow-network,SPAN,latency=30ms", "faults=partition,SPAN,side=follower"} {
		panels := checkDiagram(t, tally{}, runBoth(defaultScenario(t, settings, 2), 2)...)[0].Panels
		require.Equal(t, sequence.RequestColumn, panels[0].Columns[1].Kind, settings)
		assert.Equal(t, panels[0].Columns[1].At, panels[1].Columns[1].At, settings)
	}
}

func TestDiagramCasesCoverEveryFaultKind(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/reference/faults.md")
	require.NoError(t, err)
	var missing []string
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\| `sim\\.").FindAllStringSubmatch(string(manual), -1) {
		if !regexp.MustCompile("[=;]" + row[1] + ",").MatchString(fmt.Sprint(everyFault)) {
			missing = append(missing, row[1])
		}
	}
	// These kinds require a simulated program, a queue handler or a playground, or are only markers.
	assert.ElementsMatch(t, []string{"crash-point", "action", "added"}, missing)
}

func TestDiagramReaderDetectsPlantedErrors(t *testing.T) {
	testflags.OnlySlow(t)
	drop := func(names ...string) func(*sequence.Panel) {
		matches := func(a *sequence.Arrow) bool { return slices.Contains(names, a.Label.Name) }
		return func(p *sequence.Panel) {
			for _, c := range p.Columns {
				c.Requests, c.Responses = slices.DeleteFunc(c.Requests, matches), slices.DeleteFunc(c.Responses, matches)
			}
		}
	}
	unmark := func(mark sequence.Mark) func(*sequence.Panel) {
		return func(p *sequence.Panel) {
			for _, at := range p.Points {
				if at.Mark == mark {
					at.Mark = sequence.NoMark
				}
			}
		}
	}
	bugs := map[string]func(*sequence.Panel){
		"no replication":     drop("AppendEntries", "Accept"),
		"no vote":            drop("vote granted", "Promise"),
		"no acknowledgement": drop("success", "Accepted"),
		"no election":        unmark(sequence.Elected),
		"no commit":          unmark(sequence.Commit),
		"log sampled early":  func(p *sequence.Panel) { p.Before.Last[2]--; p.Before.Last[3]-- },
		"log sampled late":   func(p *sequence.Panel) { p.After.Last[1]++ },
	}
	diagram := scriptDiagram(t, lab.Scenario{Set: map[string]string{"leader": "S1"}}, func(c *lab.Script) {
		c.Put("x", "1")
		c.Wait(100 * ms)
		c.Crash("S1")
		c.Wait(time.Second)
		c.Put("y", "2")
	})
	for _, run := range diagram.Runs {
		episode := sequence.NewSelector(run, 0).Episode(sequence.Everything)
		require.Empty(t, readPanels([]*sequence.Panel{episode.Panel(sequence.Page{})}, tally{}))
		for name, plant := range bugs {
			p := episode.Panel(sequence.Page{})
			plant(p)
			assert.NotEmpty(t, readPanels([]*sequence.Panel{p}, tally{}), "%s: %s", run.Name, name)
		}
	}
}

func TestViolationIsDrawnAtResponseDeadline(t *testing.T) {
	testflags.OnlySlow(t)
	s := defaultScenario(t, "faults=crash,start=600ms,end=2600ms,target=followers", 1)
	s.Duration = 3 * time.Second
	s.Expect = []lab.Expectation{lab.AnswersWithin(sim.Between(600*ms, 1400*ms), 700*ms)}
	for _, r := range runBoth(s, 1) {
		panels := panelsOf(checkDiagram(t, tally{}, r), r.Protocol.Family)
		assert.Regexp(t, `Request.*(AppendEntries|Accept).*steps down no quorum.*Violation no response in 700 ms$`, labelsOf(panels...))
		assert.NotContains(t, labelsOf(panels...), "Restart")
	}
}

func TestLateResponseIsDrawnAfterMissedDeadline(t *testing.T) {
	s := crashScenario(3)
	s.Expect = []lab.Expectation{lab.AnswersWithin(outage, 50*ms)}
	panels := panelsOf(checkDiagram(t, tally{}, lab.Run(s, lab.Raft, 1)), "Raft")
	assert.Regexp(t, `Request.*\+50 ms \| Deadline missed.*RequestVote.*Reply`, labelsOf(panels...))
}

func TestLegendExplainsCommitBeforeSync(t *testing.T) {
	testflags.OnlySlow(t)
	for _, target := range []string{"leader", "follower"} {
		s := defaultScenario(t, "faults=slow-disk,SPAN,perSync=50ms,target="+target, 1)
		for _, p := range checkDiagram(t, tally{}, runBoth(s, 1)...)[0].Panels {
			assert.Equal(t, target == "leader", strings.Contains(fmt.Sprint(p.Notation), "followers alone"), target)
		}
	}
}
