package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/examples/vr"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

var scheduleCount = flag.Int("schedules", 45, "number of schedules in TestNoFalseAccusation")

// faultPatterns lists templates for faults that a user might write. A group in braces is
// replaced with one of its alternatives. Only S1 loses data, because no protocol survives
// data loss on a majority.
var faultPatterns = []string{
	"crash,SPAN,target=ANY",
	"crash,SPAN,target=FEW",
	"crash,SPAN,target=FEW",
	"pause,SPAN,target=ANY",
	"partition,SPAN,side=FEW",
	"partition,SPAN,side=FEW,direction={inward|outward}",
	"partition,SPAN,side={FEW|majority},other={all+clients|clients}",
	"partition,SPAN,side={leader|one},other=S2",
	"flapping,SPAN,side=FEW,period={50ms|400ms|2s}",
	"shape,SPAN,name={halves|random-halves|bridge|isolate-leader|quorum-loss|chained|one-way}",
	"clog,SPAN,from=FEW,to=all",
	"disturbance,SPAN,{loss|duplication|reordering|corruption}={0.00001|0.05|0.3}",
	"disturbance,SPAN,target=ANY,loss=1",
	"slow-network,SPAN,target=ANY,latency={5ms|200ms|3s}",
	"bandwidth,SPAN,target=ANY,bytesPerSecond={1000|100000}",
	"echo,SPAN,probability=0.1,delay=1s",
	"filter,SPAN,types={replicate|replicated|vote|catch-up|Request|Reply},{drop=1|drop=0.001|delay=300ms}",
	"filter,SPAN,{from|to}=FEW,drop=1",
	"restart,SPAN,target=FEW,types={replicated|vote},probability=0.05,length=100ms",
	"downfall,SPAN,by={crash|pause|isolation},after=10ms,length={300ms|20s}",
	"slow-cpu,SPAN,target=ANY,perMessage={1ms|50ms|1m}",
	"clock-skew,SPAN,target=ANY,by={100ms|-100ms|10s|-10s}",
	"clock-drift,SPAN,target=ANY,rate={0.1|-0.5}",
	"clock-jump,AT,target=ANY,by={1s|-1s|1m|-1m}",
	"clock-strobe,SPAN,target=FEW,by=200ms,every=50ms",
	"slow-disk,SPAN,target=ANY,perSync={20ms|1m}",
	"{full-disk|failed-sync},SPAN,target=FEW",
	"full-disk,SPAN,target=all",
	"disk-errors,SPAN,target=ANY,{read|write|sync}=0.1",
	"bit-rot,AT,target=S1",
	"lost-write,SPAN,target=S1,probability=0.1,settled=true",
	"transfer,AT,target=follower",
	"membership,AT,members={S1+S2+S4|S2+S3+S4}",
	"expiry,AT,target=ANY",
	"drop,AT,from=leader,to=followers",
	"request,AT,from=C1,to=FEW",
	"{crash|pause},SPAN,target={C1|clients}",
	"recovery,AT,target=ANY,of={power|links|disk}",
	"heal,at=5s,target={S1|all|all+clients|S1+clients}",
}

// needsScriptMethod matches the faults that a script rejects, because a script creates its
// own clients and issues all requests itself.
var needsScriptMethod = regexp.MustCompile(`C1|transfer|membership`)

var choice = regexp.MustCompile(`\{[^{}]*\}`)

// randomFault expands a pattern with random choices. A third of the generated spans never end.
func randomFault(r *rand.Rand, pattern string) string {
	start := time.Second + time.Duration(r.IntN(3000))*time.Millisecond
	span := fmt.Sprintf("start=%v{||,end=%v|,end=%v|,end=%v|,end=%v}",
		start, start+20*time.Millisecond, start+time.Second, start+2*time.Second, start+7*time.Second)
	const few = "{leader|follower|one|minority|leader-minority|S1|S3}"
	text := strings.NewReplacer("SPAN", span, "AT", fmt.Sprint("at=", start), "FEW", few, "ANY", "{"+few+"|{all|majority|followers}}").Replace(pattern)
	for choice.MatchString(text) {
		text = choice.ReplaceAllStringFunc(text, func(group string) string {
			parts := strings.Split(strings.Trim(group, "{}"), "|")
			return parts[r.IntN(len(parts))]
		})
	}
	return text
}

// randomSchedule generates a schedule whose first fault makes servers unavailable, because
// that is when liveness is hardest to check.
func randomSchedule(t *testing.T, r *rand.Rand) (faults sim.Schedule) {
	patterns := faultPatterns[1:6]
	for range 1 + r.IntN(4) {
		f, err := sim.ParseFault(randomFault(r, patterns[r.IntN(len(patterns))]))
		require.NoError(t, err)
		faults = append(faults, f)
		patterns = faultPatterns
	}
	return faults
}

// viewstamped is a correct protocol with weaker guarantees than Raft and Paxos.
var viewstamped = lab.Protocol{
	Name: "vr", Guarantees: lab.Guarantees{NoDisk: true},
	Server: func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		return func(env node.Env) node.Handler { return vr.New(env, servers, machine()) }
	},
}

// regressionSchedules lists the schedules that once produced false violations. They involve
// healing only a minority, a clock that is behind, or delays longer than a fixed timeout.
var regressionSchedules = []int{503, 555, 633, 895, 1300, 1384, 1431, 1535, 1743, 1768, 1852, 1977}

// TestNoFalseAccusation checks that correct protocols pass under generated fault schedules.
// Each schedule runs through lab.Test on three protocols, and through one of the other entry
// points in rotation.
func TestNoFalseAccusation(t *testing.T) {
	testflags.OnlySlow(t)
	others := slices.DeleteFunc(slices.Clone(entryPoints), func(e entryPoint) bool { return e.name == "Test" || e.name == "Explore" })
	loads := [][]lab.Load{{{Rate: 10}}, {{Sessions: 1, Think: 100 * time.Millisecond}, {Rate: 5}}, {{Sessions: 2, Think: 150 * time.Millisecond}}}
	for number := range max(*scheduleCount, slices.Max(regressionSchedules)+1) {
		if number >= *scheduleCount && !slices.Contains(regressionSchedules, number) {
			continue
		}
		t.Run(fmt.Sprint(number), func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(number), 0))
			faults := randomSchedule(t, r)
			s := lightScenario(lab.Protocols()[r.IntN(2)]).WithFaults(faults)
			s.AllowNoEvidence = true // a random fault may have no effect; a violation still fails the test
			s.Servers = 3 + r.IntN(3)
			s.Clients = slices.Concat(loads[r.IntN(len(loads))], []lab.Load{{Calls: earlyCalls}})
			t.Logf("%d servers: %s", s.Servers, lab.LinkFaults(faults))

			entry := others[number%len(others)]
			if entry.name == "Script" && needsScriptMethod.MatchString(lab.LinkFaults(faults)) {
				entry = others[(number+1)%len(others)]
			}
			t.Run(entry.name, func(t *testing.T) { entry.test(t, usableBy(entry, s)) })
			s.Protocols = append(lab.Protocols(), viewstamped)
			s.Roam = r.IntN(4) == 0
			lab.Test(t, s.WithSeeds(1))
		})
	}
}

// earlyCalls ensures that each run completes some operations before its first fault, which
// may stop the service permanently.
var earlyCalls = func() (calls []lab.Call) {
	for i := range 20 {
		calls = append(calls, lab.Call{At: time.Duration(600+10*i) * time.Millisecond, Number: i + 1})
	}
	return calls
}()
