package lab

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/slide"
	"quorumlab/internal/narrative/narrator"
	"quorumlab/internal/narrative/sequence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/blame"
	"quorumlab/internal/text/names"
	"quorumlab/lab/internal/workloads"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

// The expectations in this file apply to this span and limit.
const subjectStart, subjectEnd, subjectLimit = time.Second, 2 * time.Second, 100 * time.Millisecond

var subjectSpan = sim.Between(subjectStart, subjectEnd)

// subjectCase makes a built-in expectation fail. Its verify function checks, independently of the
// expectation's checker, that the report is about the offending operation, message or server.
type subjectCase struct {
	expectation Expectation
	fault       sim.Fault
	handler     func(*Job) // if set, the case applies only to a queue with this handler
	verify      func(t *testing.T, r *Result, c narrator.Case)
}

func subjectCases() map[string]subjectCase {
	during := sim.Between(1200*time.Millisecond, 2100*time.Millisecond)
	outage := sim.Pause{Span: during, Target: sim.All}
	charges := func(times int) func(*Job) {
		return func(job *Job) {
			count := 1
			if job.Text == "C1-7" {
				count = times
			}
			for range count {
				job.Effect("charge")
			}
			job.Acknowledge()
		}
	}
	return map[string]subjectCase{
		"AnswersWithin":     {AnswersWithin(subjectSpan, subjectLimit), outage, nil, verifyLateRequest},
		"LatencyAtMost":     {LatencyAtMost(subjectSpan, 50, subjectLimit), outage, nil, verifySlowJob},
		"ThroughputAtLeast": {ThroughputAtLeast(subjectSpan, 20), outage, nil, verifyMissingJob},
		"NoAnswersFrom":     {NoAnswersFrom(subjectSpan, sim.All), nil, nil, verifyResponder},
		"LeaderCount":       {LeaderCount(subjectSpan, sim.All, 1), sim.Pause{Span: during, Target: sim.Leader}, nil, verifyTwoLeaders},
		"LeaderStays":       {LeaderStays(subjectSpan), sim.Pause{Span: during, Target: sim.Leader}, nil, verifyNewLeader},
		"CaughtUpBy":        {CaughtUpBy(subjectEnd, sim.All), sim.Partition{Span: during, Side: sim.Follower}, nil, verifyLaggard},
		"ExactlyOnce":       {ExactlyOnce("q", "charge"), nil, charges(3), verifyCharges(3)},
		"AtMostOnce":        {AtMostOnce("q", "charge"), nil, charges(2), verifyCharges(2)},
		"AtLeastOnce":       {AtLeastOnce("q", "charge"), nil, charges(0), verifyCharges(0)},
	}
}

func subjectServices(t *testing.T, handler func(*Job)) map[string]Scenario {
	queueWith := func(contract mq.Contract, consumer QueueClient) Scenario {
		return Queues{"q": {Contract: contract}}.Scenario(Producer{Queue: "q", Rate: 40}, consumer)
	}
	consumer := Consumer{Queue: "q", Prefetch: 5, Work: time.Millisecond}
	if handler != nil {
		return map[string]Scenario{"handlers": queueWith(mq.AtLeastOnce, consumer.Handle(handler))}
	}
	log, err := ByName("log-simple")
	require.NoError(t, err)
	log.Clients[0] = Load{Rate: 40}
	clients := []Load{{Rate: 40}}
	return map[string]Scenario{
		"key-value":    {Clients: clients},
		"counter":      {Clients: clients, Workload: CounterWorkload()},
		"transactions": {Clients: []Load{{Sessions: 10, Think: 250 * time.Millisecond}}, Workload: TransactionWorkload(3)},
		"queue":        queueWith(mq.AtLeastOnce, consumer),
		"at-most-once": queueWith(mq.AtMostOnce, consumer),
		"handlers":     queueWith(mq.EffectivelyOnce, consumer.Handle(queueChargeOnce)),
		"log":          log,
	}
}

func TestEveryExpectationHasSubjectCase(t *testing.T) {
	paths, err := filepath.Glob("*.go")
	require.NoError(t, err)
	var constructors []string
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for _, declaration := range file.Decls {
			f, ok := declaration.(*ast.FuncDecl)
			if ok && f.Name.IsExported() && f.Type.Results != nil && types.ExprString(f.Type.Results.List[0].Type) == "Expectation" {
				constructors = append(constructors, f.Name.Name)
			}
		}
	}
	assert.ElementsMatch(t, constructors, append(slices.Collect(maps.Keys(subjectCases())), "Check"))
}

func TestReportFocusesOnSubjectOfFailedExpectation(t *testing.T) {
	testflags.OnlySlow(t)
	for kind, c := range subjectCases() {
		for service, s := range subjectServices(t, c.handler) {
			s.Duration, s.Expect, s.Schedule = 2500*time.Millisecond, []Expectation{c.expectation}, sim.Schedule{}
			if c.fault != nil {
				s.Schedule = sim.Schedule{c.fault}
			}
			for _, p := range Protocols() {
				t.Run(kind+"/"+service+"/"+p.Name, func(t *testing.T) {
					require.Equal(t, kind, c.expectation.kind)
					r := Run(s, p, 1)
					require.Equal(t, c.expectation.class(), r.Failure, r.Err)
					t.Log(r.Account())
					described := reporterOf(r).describeCase()
					assert.Empty(t, described.UserText)
					c.verify(t, r, described)
				})
			}
		}
	}
}

// shownOperation returns the operation that both the timeline and the diagram are about.
func shownOperation(t *testing.T, r *Result, c narrator.Case) Operation {
	require.Len(t, c.Operations, 1)
	shown := c.Operations[0]
	drawn := reporterOf(r).sequenceRun().Violation.Operations
	require.Len(t, drawn, 1)
	assert.Equal(t, shown.Called, drawn[0].Called)
	assert.Contains(t, r.Account(), narrator.Line(shown.Ended, sim.Name(shown.Client)))
	i := slices.IndexFunc(r.Operations, func(o Operation) bool {
		return workload.ClientID(o.Machine) == shown.Client && o.Called == shown.Called && o.Ended == shown.Ended
	})
	require.GreaterOrEqual(t, i, 0)
	return r.Operations[i]
}

// shownMessage returns the message that both the timeline and the diagram are about.
func shownMessage(t *testing.T, r *Result) mqjudge.Trace {
	published := compile(`publishe[sd] "(.*?)"`).FindStringSubmatch(r.Account())
	require.NotNil(t, published)
	slides := slide.Layout(queueDiagramOf(0, r))
	assert.Equal(t, published[1], queueBodyOf(slides[0].Panels[0]))
	var lanes []sequence.Lane
	for _, page := range slides {
		lanes = append(lanes, page.Panels[0].Lanes...)
	}
	m := reporterOf(r).traces()[slices.IndexFunc(reporterOf(r).traces(), func(m mqjudge.Trace) bool { return m.Value == published[1] })]
	isConsumer := func(lane sequence.Lane) bool { return lane.Machine > workload.ClientID(m.Machine) }
	assert.True(t, slices.ContainsFunc(lanes, isConsumer), "the diagram has no consumer")
	return m
}

func shownJob(t *testing.T, r *Result, c narrator.Case) (start, end time.Duration) {
	if r.Messages == nil {
		o := shownOperation(t, r, c)
		return o.Called, o.Ended
	}
	m := shownMessage(t, r)
	return m.Made, cmp.Or(m.Settled, m.Delivered, r.Length)
}

func assertInSubjectSpan(t *testing.T, at time.Duration) {
	assert.True(t, subjectStart <= at && at < subjectEnd, "%v is outside the span", at)
}

func verifyLateRequest(t *testing.T, r *Result, c narrator.Case) {
	o := shownOperation(t, r, c)
	assertInSubjectSpan(t, cmp.Or(o.Made, o.Called))
	assert.Greater(t, o.Ended-cmp.Or(o.Made, o.Called), subjectLimit)
}

func verifySlowJob(t *testing.T, r *Result, c narrator.Case) {
	start, end := shownJob(t, r, c)
	assertInSubjectSpan(t, start)
	assert.Greater(t, end-start, subjectLimit)
}

func verifyMissingJob(t *testing.T, r *Result, c narrator.Case) {
	start, end := shownJob(t, r, c)
	assert.Less(t, start, subjectEnd-subjectLimit)
	assert.Greater(t, end, subjectEnd)
}

func verifyResponder(t *testing.T, r *Result, c narrator.Case) {
	require.Len(t, c.Subject.Requests, 1)
	request := c.Subject.Requests[0]
	assertInSubjectSpan(t, request.Called)
	assertInSubjectSpan(t, request.Ended)
	var responders []node.ID
	r.again(sim.ObserverFunc(func(e *sim.Event) {
		reply, ok := e.Message.(rsm.Reply)
		if ok && reply.Status == rsm.OK && e.Kind == sim.Delivered && e.Machine == request.Client && e.At == request.Ended {
			responders = append(responders, e.Peer)
		}
	}))
	assert.Equal(t, slices.Compact(responders), c.Subject.Servers)
	assert.Contains(t, r.Account(), narrator.Line(request.Ended, sim.Name(request.Client)+" receives"))
}

// statusWatcher records the status of each server at one point in time.
type statusWatcher struct {
	at       time.Duration
	world    observed
	statuses map[node.ID]node.Status
}

func (w *statusWatcher) begin(world observed, _ func(node.ID) string) { w.world = world }
func (*statusWatcher) Observe(*sim.Event)                             {}

func (w *statusWatcher) afterCall(id node.ID, h node.Handler) {
	if server, ok := h.(node.StatusReporter); ok && w.world.Now() <= w.at {
		w.statuses[id] = server.Status()
	}
}

func statusesAt(r *Result, at time.Duration) map[node.ID]node.Status {
	w := &statusWatcher{at: at, statuses: make(map[node.ID]node.Status)}
	r.watched(w)
	return w.statuses
}

func verifyTwoLeaders(t *testing.T, r *Result, c narrator.Case) {
	assertInSubjectSpan(t, c.At)
	assert.Len(t, c.Subject.Servers, 2)
	for id, status := range statusesAt(r, c.At) {
		assert.Equal(t, status.Role == node.LeaderRole, slices.Contains(c.Subject.Servers, id))
	}
}

func verifyNewLeader(t *testing.T, r *Result, c narrator.Case) {
	assertInSubjectSpan(t, c.At)
	require.Len(t, c.Subject.Servers, 1)
	id := c.Subject.Servers[0]
	assert.NotEqual(t, node.LeaderRole, statusesAt(r, c.At-1)[id].Role)
	assert.Equal(t, node.LeaderRole, statusesAt(r, c.At)[id].Role)
	assert.Contains(t, r.Account(), sim.Name(id)+" is elected")
}

func verifyLaggard(t *testing.T, r *Result, c narrator.Case) {
	require.Len(t, c.Subject.Servers, 2)
	behind, ahead := c.Subject.Servers[0], c.Subject.Servers[1]
	assert.Equal(t, subjectEnd, c.At)
	assert.Less(t, statusesAt(r, c.At)[behind].Applied, statusesAt(r, c.At-500*time.Millisecond)[ahead].Applied)
}

func verifyCharges(times int) func(*testing.T, *Result, narrator.Case) {
	return func(t *testing.T, r *Result, _ narrator.Case) {
		assert.Equal(t, times, r.Messages.Effects("charge")[shownMessage(t, r).Value])
	}
}

func TestReportExplainsWhyMessageWasSlow(t *testing.T) {
	testflags.OnlySlow(t)
	const ms = time.Millisecond
	during := sim.Between(1100*ms, 2200*ms)
	fast, slow := Consumer{Queue: "q", Work: ms}, Consumer{Queue: "q", Work: 60 * ms, ConstantWork: true}
	prefetching := func(c Consumer) Consumer {
		c.Prefetch = 100
		return c
	}
	forgetful := prefetching(fast).Handle(func(job *Job) {
		if job.Attempt > 1 {
			job.Acknowledge()
		}
	})
	for name, c := range map[string]struct {
		options  mq.QueueOptions
		consumer QueueClient
		fault    sim.Fault
		want     string
	}{
		"busy":     {consumer: slow, want: `in "q", waiting for a consumer\.\s+During that time, C2 was busy with \d+ other messages`},
		"hopeless": {consumer: Consumer{Queue: "q", Work: 3 * time.Second}, want: `(?s)still incomplete.*C2 was busy`},
		"prefetch": {consumer: prefetching(slow), want: `in C2's prefetch buffer\.\s+During that time, C2 was busy`},
		"work":     {consumer: Consumer{Queue: "q", Work: 2 * time.Second, ConstantWork: true, Prefetch: 200, Parallel: true}, want: `spent 2 s being processed by C2`},
		"down":     {consumer: fast, fault: sim.Crash{Span: during, Target: "C2"}, want: `C2 was down`},
		"paused":   {consumer: fast, fault: sim.Pause{Span: during, Target: "C2"}, want: `C2 was paused for`},
		"isolated": {consumer: fast, fault: sim.Partition{Span: during, Side: "C2"}, want: `C2 lost \d+ network message`},
		"servers":  {consumer: fast, fault: sim.Crash{Span: during, Target: sim.All}, want: `no server was the leader for`},
		"full":     {options: mq.QueueOptions{MaxLength: 3, Overflow: mq.RejectPublish}, consumer: slow, want: `(?s)spent [^\n]*full.*C2 was busy`},
		"expiry":   {options: mq.QueueOptions{Lease: 2 * time.Second}, consumer: forgetful, want: `leased to C2, which did not acknowledge it before the lease expired`},
		"lease": {
			options: mq.QueueOptions{Lease: 2 * time.Second}, consumer: prefetching(fast), fault: sim.Crash{Span: during, Target: "C2"},
			want: `waiting for C2's lease to expire, because C2 was down`,
		},
	} {
		for _, x := range []Expectation{LatencyAtMost(subjectSpan, 60, subjectLimit), ThroughputAtLeast(subjectSpan, 20)} {
			t.Run(name+"/"+x.kind, func(t *testing.T) {
				s := Queues{"q": c.options}.Scenario(Producer{Queue: "q", Rate: 40}, c.consumer)
				s.Duration, s.Expect, s.Schedule = 2500*ms, []Expectation{x}, sim.Schedule{}
				if c.fault != nil {
					s.Schedule = sim.Schedule{c.fault}
				}
				r := Run(s, Raft, 1)
				require.Equal(t, x.class(), r.Failure, r.Err)
				t.Log(r.Account())
				assert.Regexp(t, c.want, r.Account())
				start, end := shownJob(t, r, reporterOf(r).describeCase())
				assert.Greater(t, end-start, subjectLimit)
			})
		}
	}
}

// A violation's subject must include every server and log index that the checker's message names.
func TestBuiltInViolationsHaveSubjects(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := SwarmScenario(map[string]string{"duration": "2s", "think": "50ms", "openRate": "5"})
	require.NoError(t, err)
	withRules := func(p Protocol, rules func() Invariants) Protocol {
		p.Invariants = rules
		return p
	}
	violated := make(map[string]bool)
	for _, p := range []Protocol{Raft, Paxos, withRules(Raft, RaftRules), withRules(Paxos, PaxosRules), withRules(Raft, nil)} {
		for seed := range uint64(16) {
			r := Run(s, withoutDisk(p), seed)
			if r.details.noticedAt == 0 || r.details.stack != nil {
				continue
			}
			violated[r.Failure.Invariant] = true
			subject, known := r.subject()
			require.True(t, known, r.Violation)
			named := blame.Parse(reporterOf(r).withoutLocation())
			assert.NotEmpty(t, subject.Servers, r.Violation)
			assert.Subset(t, subject.Servers, named.Servers, r.Violation)
			assert.Subset(t, subject.Indexes, named.Indexes, r.Violation)
		}
	}
	assert.GreaterOrEqual(t, len(violated), 5, violated)

	r := queueLoss()
	subject, known := r.subject()
	require.True(t, known, r.Violation)
	require.NotEmpty(t, subject.Messages, r.Violation)
}

func TestTimelineFocusesOnServerWhereViolationWasDetected(t *testing.T) {
	s := Scenario{Duration: time.Second, Clients: []Load{{Rate: 20}}}
	s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(500*time.Millisecond, 600*time.Millisecond), Target: sim.All}}
	r := Run(s, withoutDisk(Paxos), 1)
	require.Equal(t, node.ID(1), r.details.noticedOn, r.Violation)
	g, notes := r.causalGraph()
	var closest []node.ID
	for _, e := range reporterOf(r).storyOf(g, notes).Events {
		if e.Incident == nil && e.Distance == 0 {
			closest = append(closest, g.MachineOf(e.Call))
		}
	}
	assert.Equal(t, []node.ID{1}, closest, r.Account())
}

func TestFailedDuplicateCheckShowsAffectedMessage(t *testing.T) {
	r := Run(failingQueue(Check("no duplicates", func(t *CheckT, r *Result) { t.Errorf("%d duplicates", r.Messages.Duplicated) })), Raft, 1)
	report := r.Account()
	t.Log(report)
	assert.Greater(t, shownMessage(t, r).Deliveries, 1)
	assert.Contains(t, report, "The check names no message")
	assert.NotContains(t, report, "Logs at")
}

// lostUpdate returns a run in which two consumers increment a counter concurrently.
func lostUpdate() *Result {
	consumer := Consumer{Queue: "q"}.Handle(func(job *Job) {
		count := job.Get("count")
		job.Work(100 * time.Millisecond)
		job.Set("count", count+"|")
		job.Acknowledge()
	})
	s := Queues{"q": {}}.Scenario(Producer{Queue: "q", Rate: 10}, consumer, consumer)
	s.Duration = time.Second
	s.Expect = []Expectation{Check("every message is counted", func(t *CheckT, r *Result) {
		if count := len(r.Messages.Database["count"]); count != r.Messages.Confirmed {
			t.Errorf("the count is %d", count)
		}
	})}
	return Run(s, Raft, 1)
}

func TestDiagramOfRaceShowsBothJobs(t *testing.T) {
	r := lostUpdate()
	t.Log(r.Account())
	var writers []string
	for _, point := range slide.Layout(queueDiagramOf(0, r))[0].Panels[0].Points {
		if point.Mark == sequence.DatabaseWrite {
			writers = append(writers, sim.Name(point.Machine))
		}
	}
	assert.Subset(t, writers, []string{"C2", "C3"})

	r.shrunkFrom = &Result{Seed: 7}
	seed, _ := r.ReportedSeed()
	assert.Contains(t, r.Account(), fmt.Sprintf("In seed %d,", seed))
}

func TestReportDecodesRawResults(t *testing.T) {
	raw := func(m rsm.StateMachine, commands ...[]byte) *Operation {
		o := new(Operation)
		for _, command := range commands {
			o.Input, o.Output = linearizability.Command{Text: names.EncodeBinary(string(command))}, names.EncodeBinary(string(m.Apply(command)))
		}
		o.Outcome = linearizability.OutcomeOK
		return o
	}
	r := &Result{script: scriptRecord{decoder: workloads.DecoderFor(rsm.NewKeyValue())}}
	machine := KeyValueWorkload(1, false).Machine
	narrated := reporterOf(r).narratedOperation(raw(machine(), rsm.Put("x", "one"), rsm.Get("x")))
	assert.Equal(t, `"one"`, narrated.Result)
	assert.NotContains(t, narrated.What, `\x`)
	assert.Regexp(t, `^write\("a+…#\w{5}…a+"\) on x$`, reporterOf(r).describeOperation(raw(machine(), rsm.Put("x", strings.Repeat("a", 100)))))
}

func TestQueueHeadlineUsesClientNames(t *testing.T) {
	testflags.OnlySlow(t)
	lost := queueLoss()
	s := lost.Scenario
	s.wanted = linearizable
	r := Run(s, Backup, lost.Seed)
	require.Equal(t, linearizable, r.Failure.Invariant)
	t.Log(r.Account())
	assert.Regexp(t, `by C2, called at \d\.\d+ s`, reporterOf(r).headline())
	assert.NotRegexp(t, `client \d|unknown`, reporterOf(r).headline())
}

func TestShrunkRunDescriptionMentionsSpareServers(t *testing.T) {
	r := Run(Scenario{Servers: 3, Spares: 2, Duration: 100 * time.Millisecond, Schedule: sim.Schedule{}}, Raft, 1)
	assert.Equal(t, ", shrunk to 3 servers, 2 spares and no faults", describeSize(r))
}

func TestShrunkRunDescriptionMentionsUnreliableNetwork(t *testing.T) {
	for _, network := range []sim.Network{{Loss: 0.1}, {Duplication: 0.1}, {Reordering: 0.1}, {Corruption: 0.1}} {
		s := Scenario{Duration: 100 * time.Millisecond, Schedule: sim.Schedule{}}
		s.World.Network = network
		assert.Equal(t, ", shrunk to 3 servers and an unreliable network", describeSize(Run(s, Raft, 1)))
	}
}

func TestTimelineExplainsAcceptForAlreadyLearnedSlot(t *testing.T) {
	s, err := SwarmScenario(map[string]string{"duration": "2s", "think": "50ms", "openRate": "5"})
	require.NoError(t, err)
	assert.Regexp(t, `S2 receives Accept\(ballot=12.3 .*\s+It acknowledges the proposal, having already learned the value in slot 1`,
		Run(s.OutsideOnly(), withoutDisk(Paxos), 23).Account())
}
