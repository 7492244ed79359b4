package browser

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"quorumlab"
	"quorumlab/lab"
	"quorumlab/play"
	"quorumlab/trace"
)

// call calls an asynchronous JavaScript function with one argument, and returns its result.
func call[T any](t *testing.T, ctx context.Context, function string, argument any) T {
	t.Helper()
	encoded, err := json.Marshal(argument)
	if err != nil {
		t.Fatal(err)
	}
	return ask[T](t, ctx, fmt.Sprintf("(%s)(%s)", function, encoded), chromedp.EvalAwaitPromise)
}

// problems reports each kind of problem once, because a false caption usually repeats many times.
type problems map[string]bool

func (c problems) add(t *testing.T, where, caption string, s *step, err error) {
	t.Helper()
	if err == nil {
		return
	}
	if kind := compiled(`\d+`).ReplaceAllString(err.Error(), ""); !c[kind] {
		c[kind] = true
		t.Errorf("%s: %v\ncaption: %s\nstep: %s on %s, %s; sent %v", where, err, caption, s.kind, s.machine, s.text, s.sent)
	}
}

// traceCaptions returns every position of a trace, and the page's caption for it.
func traceCaptions(t *testing.T, ctx context.Context, e trace.Example) (positions []play.Steps, captions []string) {
	t.Helper()
	p := map[string]trace.Protocol{"raft": trace.Raft, "paxos": trace.Paxos, "synod": trace.Synod}[e.Protocol]
	for at, last := 1, 1; at <= last; at++ {
		steps, err := play.StepThrough(p, e.Text, at, "")
		if err != nil {
			t.Fatal(err)
		}
		steps.Trace = ""
		positions, last = append(positions, steps), len(steps.Moments)
	}
	return positions, call[[]string](t, ctx, `async (all) => all.map((steps) => play.describeMoment(steps))`, positions)
}

func typedTrace(name, protocol, commands string) trace.Example {
	return trace.Example{Name: name, Protocol: protocol, Text: strings.ReplaceAll(commands, "; ", "\n")}
}

// figure7 contains the logs of the leader and of followers (a) to (f) in Figure 7 of the Raft paper.
var figure7 = typedTrace("all of figure 7", "raft", "cluster n=7; "+
	"log server=1 term=7 entries=(1,1,1,4,4,5,5,6,6,6); "+
	"log server=2 term=7 entries=(1,1,1,4,4,5,5,6,6); "+
	"log server=3 term=7 entries=(1,1,1,4); "+
	"log server=4 term=7 entries=(1,1,1,4,4,5,5,6,6,6,6); "+
	"log server=5 term=7 entries=(1,1,1,4,4,5,5,6,6,6,7,7); "+
	"log server=6 term=7 entries=(1,1,1,4,4,4,4); "+
	"log server=7 term=7 entries=(1,1,1,2,2,2,3,3,3,3,3); "+
	"timeout server=1; deliver")

// otherCommands uses the commands that few or none of the examples contain.
const otherCommands = "cluster n=3; timeout server=1; deliver; request server=1; duplicate from=1 to=2; deliver; read server=1; deliver; " +
	"fire server=1 timer=heartbeat; drop from=1 to=2; deliver; wait ms=10; cut servers=(3); request server=1; deliver; heal; " +
	"heartbeat server=1; deliver; transfer server=1 to=2; deliver; crash server=3; change server=2 servers=(1,2); deliver; state"

// Every caption in step mode is true, and mentions each change of role and each lost entry.
func TestCaptionsOfTraces(t *testing.T) {
	ctx := visit(t, player(t))
	all := append(trace.Examples(), figure7, typedTrace("commands", "raft", otherCommands), typedTrace("commands", "paxos", otherCommands))
	reported, checked := make(problems), 0
	for _, example := range all {
		positions, captions := traceCaptions(t, ctx, example)
		for i, caption := range captions {
			s := stepOfTrace(positions[i])
			answer, _, _ := strings.Cut(s.results, "\n")
			isAnswer := s.kind == "find" && strings.EqualFold(caption, answer+".")
			isViolation := caption == positions[i].View.Broken && strings.Contains(s.results, "VIOLATION")
			if isAnswer || isViolation { // package trace tests these sentences
				continue
			}
			f := facts{now: s.after, step: s, slots: example.Protocol != "raft"}
			reported.add(t, fmt.Sprintf("%s step/%s/%d", example.Protocol, example.Name, i+1), caption, s, cmp.Or(f.check(caption), f.omission(caption)))
			checked++
		}
	}
	t.Logf("checked %d captions in %d traces", checked, len(all))
}

// The captions name the entries that are lost in Figures 7 and 8 of the Raft paper, even in a lesson
// that hides terms.
func TestCaptionsMatchRaftPaper(t *testing.T) {
	ctx := visit(t, player(t))
	examples := trace.Examples()
	named := func(name string) trace.Example {
		return examples[slices.IndexFunc(examples, func(e trace.Example) bool { return e.Name == name })]
	}
	loss := regexp.MustCompile(`(overwrites|deletes) entr(y|ies) \d+(( and| to) \d+)?`)
	for _, introduced := range []string{`{}`, `{shows: ["roles", "logs"]}`} {
		do(t, ctx, evaluate(`play.introduce(`+introduced+`)`))
		for _, c := range []struct {
			example trace.Example
			want    []string
		}{
			// In panel (d), S5 overwrites the entry from term 2 at index 2, which S1, S2 and S3 store.
			// S1 also loses its entry from term 4.
			{named("figure-8"), []string{"S1 overwrites entry 2", "S1 deletes entry 3", "S2 overwrites entry 2", "S3 overwrites entry 2"}},
			// Followers (e) and (f) differ from the leader at indexes 6 and 4.
			{named("figure-7"), []string{"S2 overwrites entries 6 and 7", "S3 overwrites entry 4", "S3 deletes entries 5 to 11"}},
			// Followers (a) and (b) are only missing entries, and (c) and (d) have extra entries.
			{figure7, []string{
				"S4 overwrites entry 11", "S5 overwrites entry 11", "S5 deletes entry 12",
				"S6 overwrites entries 6 and 7", "S7 overwrites entry 4", "S7 deletes entries 5 to 11",
			}},
		} {
			var got []string
			_, captions := traceCaptions(t, ctx, c.example)
			for _, caption := range captions {
				for _, predicate := range loss.FindAllString(caption, -1) {
					got = append(got, caption[:3]+predicate)
				}
			}
			slices.SortStableFunc(got, func(a, b string) int { return cmp.Compare(a[:2], b[:2]) })
			if !slices.Equal(got, c.want) {
				t.Errorf("%s with %s: got %q, want %q", c.example.Name, introduced, got, c.want)
			}
		}
	}
}

// faultCases contains at least one case for each kind of fault, and combinations that end a fault early
// or give it no effect. S1 is the first leader.
var faultCases = []string{
	"crash,start=500ms,end=1100ms,target=leader",
	"crash,start=500ms,end=900ms,target=all",
	"crash,start=0s,end=600ms,target=S2",
	"crash,start=500ms,target=S3+S4+S5;recovery,at=1s,target=all,of=power",
	"pause,start=500ms,end=1100ms,target=leader",
	"pause,start=500ms,target=S1;recovery,at=560ms,target=S1,of=power",
	"pause,start=500ms,end=1100ms,target=S2+S3+S4",
	"pause,start=0s,end=600ms,target=S2",
	"pause,start=100ms,end=600ms,target=all",
	"pause,start=500ms,end=1s,target=S2;crash,start=600ms,end=700ms,target=S2",
	"pause,start=500ms,target=S1;heal,at=600ms,target=all;crash,start=800ms,target=S2;pause,start=900ms,target=S1",
	"wipe,start=500ms,end=1s,target=S3",
	"wipe,start=50ms,end=100ms,target=S3;crash,start=500ms,end=600ms,target=S3",
	"crash,start=10ms,end=800ms,target=S3;wipe,start=600ms,end=700ms,target=S3",
	"wipe,start=500ms,target=S1+S3;recovery,at=900ms,target=all,of=power;crash,start=1300ms,end=1400ms,target=S3",
	"crash,start=500ms,end=1200ms,target=S3;wipe,start=600ms,end=700ms,target=S3",
	"recovery,at=500ms,target=S2,of=power",
	"slow-cpu,start=500ms,end=1100ms,target=leader,perMessage=30ms",
	"downfall,start=0s,end=1500ms,by=pause,after=50ms,length=400ms",
	"downfall,start=0s,end=1500ms,by=crash,after=50ms,length=400ms",
	"downfall,start=0s,end=1500ms,by=isolation,after=50ms,length=400ms",
	"restart,start=0s,end=1s,target=all,types=vote,probability=0.5,after=1ms,length=50ms",
	"partition,start=390ms,side=S1+S2;recovery,at=1100ms,target=all,of=links",
	"partition,start=390ms,end=1100ms,side=leader,direction=inward",
	"partition,start=390ms,end=1100ms,side=leader,direction=outward",
	"partition,start=390ms,side=S1;partition,start=500ms,side=S2;heal,at=1100ms,target=all",
	"flapping,start=500ms,end=1500ms,side=leader,period=200ms",
	"shape,start=500ms,end=1300ms,name=majorities-ring",
	"shape,start=500ms,end=1300ms,name=quorum-loss",
	"constrained-election,start=390ms,end=1500ms,lag=400ms",
	"disturbance,start=300ms,end=1500ms,loss=0.3,duplication=0.2,reordering=0.2,corruption=0.1",
	"slow-network,start=500ms,end=1100ms,target=leader,latency=200ms",
	"bandwidth,start=500ms,end=1100ms,bytesPerSecond=500",
	"clog,start=500ms,end=1100ms,from=S1,to=S2+S3+S4",
	"filter,start=500ms,end=1100ms,drop=1",
	"filter,start=390ms,end=600ms,types=replicate,from=S1,to=S2+S3,drop=1;crash,start=800ms,target=S1",
	"echo,start=0s,end=1s,probability=0.3,delay=300ms",
	"bare-quorums,start=0s,end=1500ms,probability=1,types=replicate",
	"stragglers,start=0s,end=1500ms,probability=0.3",
	"one-message,start=390ms,end=1s,types=replicate,from=S1,to=S2,is=lost",
	"drop,at=415ms,from=S1,to=S2",
	"clock-skew,start=500ms,end=1100ms,target=S2,by=1s",
	"clock-drift,start=500ms,end=1100ms,target=S2,rate=0.5",
	"clock-jump,at=500ms,target=S2,by=1s",
	"clock-strobe,start=500ms,end=1100ms,target=S2,by=200ms,every=20ms",
	"slow-disk,start=390ms,end=1100ms,target=all,perSync=100ms",
	"full-disk,start=390ms,end=1100ms,target=S1",
	"disk-errors,start=390ms,end=1100ms,target=S2,write=1,sync=1",
	"failed-sync,start=390ms,end=600ms,target=S2",
	"lying-disk,start=390ms,end=800ms,target=S2;crash,start=790ms,end=900ms,target=S2",
	"lost-write,start=390ms,end=800ms,target=S2,probability=1;crash,start=810ms,end=900ms,target=S2",
	"misdirected-write,start=390ms,end=800ms,target=S2,probability=1;crash,start=810ms,end=900ms,target=S2",
	"stale-file,start=0s,end=800ms,target=S2,file=raft-vote-1;crash,start=810ms,end=900ms,target=S2",
	"bit-rot,at=600ms,target=S2;crash,start=810ms,end=900ms,target=S2",
	"transfer,at=500ms,target=S3",
	"membership,at=500ms,members=S2+S3+S4",
	"expiry,at=500ms,target=S2;expiry,at=501ms,target=S3",
}

const (
	requests    = "request,at=400ms,from=C1,to=S1;request,at=700ms,from=C1;request,at=1s,from=C1,to=S2;request,at=1600ms,from=C1"
	checkedTime = 2 * time.Second
)

func TestFaultCasesCoverEveryKind(t *testing.T) {
	manual, err := quorumlab.Docs.ReadFile("docs/reference/faults.md")
	if err != nil {
		t.Fatal(err)
	}
	kinds := regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\| `sim\\.").FindAllSubmatch(manual, -1)
	if len(kinds) == 0 {
		t.Fatal("the manual lists no kinds of fault")
	}
	used := ";" + strings.Join(faultCases, ";") + ";" + requests
	notForServers := []string{"crash-point", "action", "added"}
	for _, m := range kinds {
		if kind := string(m[1]); !strings.Contains(used, ";"+kind+",") && !slices.Contains(notForServers, kind) {
			t.Errorf("faultCases contains no %s fault", kind)
		}
	}
}

// Every caption of a simulated run is true: after each event, between events, and during playback.
func TestCaptionsOfFaults(t *testing.T) {
	address := player(t)
	for _, protocol := range []string{"raft", "paxos"} {
		t.Run(protocol, func(t *testing.T) {
			var links []string
			for _, faults := range faultCases {
				links = append(links, fmt.Sprintf("sandbox/%s/1?v=8&set=duration=2s&faults=%s;%s", protocol, faults, requests))
			}
			// These runs have pre-votes, pipelining and snapshots, and are too busy for slow playback.
			for _, faults := range []string{
				"partition,start=400ms,end=1100ms,side=leader",
				"pause,start=400ms,end=1s,target=leader;wipe,start=1200ms,end=1400ms,target=S3",
			} {
				links = append(links, fmt.Sprintf("steady/%s/1?v=8&set=servers=3;duration=2s;rate=100;snapshot-every=20;loss=0.05&faults=%s", protocol, faults))
			}
			reported, checked := make(problems), 0
			for batch := range slices.Chunk(links, 20) { // a tab has a time limit
				ctx := visit(t, address)
				for _, link := range batch {
					_, name, _ := strings.Cut(strings.TrimSuffix(link, ";"+requests), "faults=")
					t.Run(name, func(t *testing.T) { checked += checkRunCaptions(t, ctx, link, reported) })
				}
			}
			t.Logf("checked %d captions in %d runs", checked, len(links))
		})
	}
}

const runCaptions = `async ({link, events, probes}) => {
	const run = new play.Run(await play.call("run", {link}));
	for (let n = 1; n <= events + run.chunk; n += run.chunk) await run.load(n);
	const caption = (event, time, playing) => {
		const {text, bad} = play.captionOf(run, event, time, playing);
		return bad ? "violation" : text;
	};
	return {
		times: Array.from({length: events}, (_, i) => run.time(i + 1)),
		events: Array.from({length: events}, (_, i) => caption(i + 1, run.time(i + 1), false)),
		paused: probes.map((p) => caption(p.event, p.time, false)),
		playing: probes.map((p) => caption(p.event, p.time, true)),
	};
}`

// checkRunCaptions checks the captions of one run, and returns their number.
func checkRunCaptions(t *testing.T, ctx context.Context, link string, reported problems) int {
	t.Helper()
	w, result := witnessRun(t, link, checkedTime)
	captions := call[struct {
		Times                   []time.Duration
		Events, Paused, Playing []string
	}](t, ctx, runCaptions,
		map[string]any{"link": link, "events": w.probes[len(w.probes)-1].Event, "probes": w.probes})
	slots := result.Protocol.Family == lab.Paxos.Family
	violations := result.Checks().Violations
	isViolation := func(caption string, at time.Duration) bool {
		return caption == "violation" && len(violations) > 0 && at >= violations[0].At
	}
	for i, caption := range captions.Events {
		s := w.steps[i]
		if s.at != captions.Times[i] {
			t.Errorf("%s: event %d is at %v, but the player shows it at %v", link, i+1, s.at, captions.Times[i])
			return i
		}
		if s.at == 0 || isViolation(caption, s.at) { // the first probe checks the start of the run
			continue
		}
		f := facts{now: s.after, step: s, slots: slots}
		reported.add(t, fmt.Sprintf("%s&at=event:%d", link, i+1), caption, s, cmp.Or(f.check(caption), f.omission(caption)))
	}
	for i, p := range w.probes {
		where, last := fmt.Sprintf("%s&at=%v", link, p.At), w.steps[p.Event-1]
		f := facts{now: p.state, step: last, slots: slots}
		if caption := captions.Paused[i]; !isViolation(caption, p.At) {
			err := f.check(caption)
			if p.At-last.at > time.Millisecond {
				err = cmp.Or(err, f.omittedFault(caption))
			}
			reported.add(t, where, caption, last, err)
		}
		if caption := captions.Playing[i]; !isViolation(caption, p.At) {
			reported.add(t, where+" while playing", caption, last, checkPlayback(f, caption, w.steps[:p.Event], p.At))
		}
	}
	return len(captions.Events) + 2*len(w.probes)
}

// checkPlayback checks a caption that appears during playback, and may therefore describe an earlier
// step. A claim about the current state may lag by at most the time that a few messages take.
func checkPlayback(f facts, caption string, steps []*step, now time.Duration) error {
	const maxLag = 40 * time.Millisecond
	err := f.check(caption)
	for i := len(steps) - 1; err != nil && i >= 0; i-- {
		earlier := f
		earlier.step = steps[i]
		if now-steps[i].at <= maxLag {
			earlier.now = steps[i].after
		}
		if earlier.check(caption) == nil {
			return nil
		}
	}
	return err
}

// The checker rejects captions that are false, or that it does not understand.
func TestCaptionCheckerRejects(t *testing.T) {
	w, _ := witnessRun(t, "sandbox/raft/1?v=8&set=duration=1s&faults=pause,start=500ms,target=S1", 540*time.Millisecond)
	p := w.probes[len(w.probes)-1]
	f := facts{now: p.state, step: w.steps[p.Event-1]}
	if err := f.check("S1 is the leader in term 1, but it is paused."); err != nil {
		t.Error(err)
	}
	for caption, want := range map[string]string{
		"S1 is the leader in term 1. Its heartbeats reset the followers' election timers.": "false claim",
		"S1 is the leader in term 2.":                   "false claim",
		"S1 restarts from the state on its disk.":       "false claim",
		"S2 overwrites entry 1.":                        "false claim",
		"S1 restarted.":                                 "unrecognised",
		"S1 is the leader in term 1. All is well.":      "unrecognised",
		"S1 is the leader in term 1, but it is asleep.": "unrecognised",
	} {
		if err := f.check(caption); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", caption, err, want)
		}
	}
}
