package lab

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/narrative/sequence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/expect"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

var (
	timedLine    = regexp.MustCompile(`^ *(\d+\.\d{3} s)  (.*)$`)
	sentenceEnd  = regexp.MustCompile(`\. ([A-Z]|\d+ message)`)
	continuation = regexp.MustCompile(`\n {10,}`)
)

// checkTimeline checks every sentence of a failure's timeline against the run. For each sentence
// pattern that matches, it increments that pattern's count in met.
func checkTimeline(t *testing.T, r *Result, met map[string]int) {
	story := reporterOf(r).story()
	timeline := strings.Join(story.Lines, "\n")
	w := witnessOf(r, timeline)
	report := reporterOf(r).headline() + "\n" + timeline
	w.end = stamp(r.seenBy())
	for _, e := range story.Events {
		w.end = max(w.end, stamp(e.At))
	}
	last := 0
	for line := range strings.Lines(continuation.ReplaceAllString(timeline, " ")) {
		timed := timedLine.FindStringSubmatch(strings.TrimSuffix(line, "\n"))
		if timed == nil {
			continue
		}
		c := claim{runWitness: w, at: parseMilliseconds(timed[1]), line: timed[2], subject: machineNames.FindString(timed[2])}
		assert.GreaterOrEqual(t, c.at, last, report)
		last = c.at
		for sentence := range strings.SplitSeq(sentenceEnd.ReplaceAllString(strings.TrimSuffix(c.line, "."), "\n$1"), "\n") {
			known, holds := c.check(sentence, met)
			assert.True(t, known, "this sentence has no check: %s", sentence)
			assert.True(t, holds || !known, "this did not happen: %s\n%s", sentence, report)
		}
	}
	assert.LessOrEqual(t, len(story.Lines), maxTimelineLines+maxExplainedFaults, report)
}

// check reports whether a sentence has a known form, and whether it is true.
func (c claim) check(sentence string, met map[string]int) (known, holds bool) {
	holds = true
	for pattern, check := range sentenceClaims {
		if c.m = compile("^(?:" + pattern + ")$").FindStringSubmatch(sentence); c.m != nil {
			known = true
			holds = holds && check(c)
			met[pattern]++
		}
	}
	parts := compile(`^<machines> (.*)$`).FindStringSubmatch(sentence)
	if known || parts == nil {
		return known, holds
	}
	// A sentence about multiple servers is timestamped with the latest of their calls.
	servers := machineNames.FindAllString(parts[1], -1)
	when := c.now()
	if len(servers) > 1 {
		when.first = 0
	}
	for effects := parts[2]; effects != ""; {
		rest := effects
		for pattern, check := range effectClaims {
			if c.m = compile("^(?:" + pattern + ")(?:, | and |$)").FindStringSubmatch(effects); c.m != nil {
				met[pattern]++
				rest = effects[len(c.m[0]):]
				holds = holds && eachMachine(parts[1], func(server string) bool {
					return c.was(when, server, func(s *witnessedCall) bool { return check(c, s) })
				})
			}
		}
		if rest == effects { // any other sentence must describe a coverage point
			return c.saw(c.now(), sim.Noted, servers[0], ""), holds
		}
		effects = rest
	}
	return true, holds
}

// failingAfterCalls returns p with an invariant that fails after the given number of handler calls.
func failingAfterCalls(p Protocol, calls int) Protocol {
	p.Invariants = func() Invariants { return &countdown{calls} }
	return p
}

type countdown struct{ left int }

func (c *countdown) CheckAll() error { return nil }

func (c *countdown) Check(node.ID, node.Handler) error {
	c.left--
	if c.left == 0 {
		return &node.Violation{Invariant: "Countdown", Detail: "it has ended"}
	}
	return nil
}

// withoutDisk returns a variant of p whose servers lose all their files at each restart.
func withoutDisk(p Protocol) Protocol {
	server := p.Server
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, s Settings) node.Factory {
		return func(env node.Env) node.Handler {
			files, _ := env.Disk().List()
			for _, name := range files {
				_ = env.Disk().Remove(name)
			}
			return server(servers, machine, s)(env)
		}
	}
	return p
}

// failingRuns returns runs that fail in as many ways as possible.
func failingRuns(t *testing.T, p Protocol, seed uint64) []*Result {
	short, err := SwarmScenario(map[string]string{"duration": "2s", "think": "50ms", "openRate": "5"})
	require.NoError(t, err)
	span := sim.Between(time.Second, 2*time.Second)
	impatient := short
	impatient.Expect = []Expectation{AnswersWithin(span, 50*time.Millisecond)}
	listed := func(set map[string]string, x Expectation, faults ...sim.Fault) *Result {
		s := Scenario{Duration: 2 * time.Second, Clients: []Load{{Rate: 50}}, Schedule: faults, Expect: []Expectation{x}}
		for name, value := range set {
			s, err = s.With(name + "=" + value)
			require.NoError(t, err)
		}
		return Run(s, p, seed)
	}
	runs := []*Result{
		Run(short, failingAfterCalls(p, 100+50*int(seed)), seed),
		Run(short, withoutDisk(p), seed),
		Run(short.OutsideOnly(), withoutDisk(p), seed),
		Run(short, Backup, seed),
		Run(impatient, p, seed),
		listed(nil, impatient.Expect[0], sim.Crash{Span: sim.Between(time.Second, 0), Target: sim.Majority}),
		listed(nil, impatient.Expect[0], sim.FullDisk{Span: sim.Between(time.Second, 4*time.Second), Target: sim.Majority}),
		listed(nil, impatient.Expect[0], sim.SlowDisk{Span: span, Target: sim.All, Factor: 100}),
		listed(nil, LatencyAtMost(span, 50, 20*time.Millisecond), sim.Bandwidth{Span: span, Target: sim.Leader, BytesPerSecond: 3000}),
		listed(map[string]string{"cpu": "10ms"}, impatient.Expect[0]),
		listed(map[string]string{"servers": "5"}, impatient.Expect[0], sim.ConstrainedElection{Span: sim.Between(500*time.Millisecond, 0), Lag: sim.Duration(500 * time.Millisecond)}),
		listed(map[string]string{"additions": "off"}, LeaderStays(span), sim.Disturbance{Span: span, Target: sim.All, Loss: 0.7}),
		listed(nil, CaughtUpBy(2*time.Second, sim.All), sim.Partition{Span: span, Side: sim.Follower}),
		Run(failingQueue(AnswersWithin(span, 100*time.Millisecond)), p, seed),
		Run(failingQueue(Check("one delivery", blameRedelivery)), p, seed),
	}
	return slices.DeleteFunc(runs, func(r *Result) bool { return r.Violation == "" })
}

// failingQueue returns a scenario in which a queue fills up and leases expire.
func failingQueue(x Expectation) Scenario {
	s := Queues{"q": {Lease: 300 * time.Millisecond, MaxLength: 5, Overflow: mq.RejectPublish}}.Scenario(
		Producer{Queue: "q", Rate: 20}, Consumer{Queue: "q", Work: 30 * time.Millisecond})
	s.Duration = 2 * time.Second
	s.Schedule = sim.Schedule{sim.Pause{Span: sim.Between(time.Second, 1800*time.Millisecond), Target: "C2"}}
	s.Expect = []Expectation{x}
	return s
}

func blameRedelivery(t *CheckT, r *Result) {
	for _, m := range r.Messages.Messages {
		if m.Deliveries > 1 {
			t.Errorf("the queue delivered %s twice", m.Value)
			return
		}
	}
}

func TestTimelineSentencesMatchRun(t *testing.T) {
	met := make(map[string]int)
	for seed := range uint64(testflags.Amount(2, 24)) {
		for _, r := range failingRuns(t, Protocols()[seed%2], seed) {
			checkTimeline(t, r, met)
		}
	}
	for _, r := range []*Result{lostWriteRun(t, Raft), lostWriteRun(t, Paxos), reproposal(t)} {
		checkTimeline(t, r, met)
	}
	t.Logf("met %d of %d forms", len(met), len(sentenceClaims)+len(effectClaims))
	assert.GreaterOrEqual(t, len(met), testflags.Amount(35, 55), "the runs must exercise most sentence patterns")
}

// In Paxos, a Promise for a trial ballot grants a pre-vote, although it does not count as a vote.
func TestTimelineTreatsPaxosPreVoteAsGranted(t *testing.T) {
	s := Scenario{
		Duration: 3 * time.Second,
		Clients:  []Load{{Rate: 20}},
		Schedule: sim.Schedule{sim.Pause{Span: sim.Between(time.Second, 2*time.Second), Target: sim.Leader}},
		Expect:   []Expectation{LeaderStays(sim.Between(time.Second, 3*time.Second))},
	}
	report := Run(s, Paxos, 1).Account()
	assert.Regexp(t, `so it starts an election\.\n.* is elected in ballot`, report)
	assert.NotContains(t, report, "fails")
}

// reportWith returns the failure report of a short run with the given settings and faults.
func reportWith(t *testing.T, p Protocol, settings string, x Expectation, faults ...sim.Fault) string {
	t.Helper()
	s, err := Scenario{Duration: 2 * time.Second, Schedule: faults, Expect: []Expectation{x}}.With(strings.Fields("rate=50 " + settings)...)
	require.NoError(t, err)
	return Run(s, p, 1).Account()
}

func TestReportsOfSlowQueues(t *testing.T) {
	span := millisecondSpan(2000, 4000)
	report := func(options mq.QueueOptions, reconnect time.Duration, x Expectation, f sim.Fault) string {
		s := Queues{"orders": options}.Scenario(
			Producer{Queue: "orders", Rate: 10, Reconnect: reconnect}, Consumer{Queue: "orders", Work: 10 * time.Millisecond})
		s.Duration, s.Expect, s.Schedule = 4*time.Second, []Expectation{x}, sim.Schedule{f}
		return Run(s, Paxos, 1).Account()
	}
	quickly := AnswersWithin(span, 50*time.Millisecond)

	// The leader's sync for C1-20 finishes after the followers have formed a quorum.
	disks := report(mq.QueueOptions{}, 0, quickly, sim.SlowDisk{Span: span, Target: sim.All, Factor: 40})
	assert.Regexp(t, `S1, the leader, needs up to 10\d ms for a single disk sync`, disks)
	assert.NotContains(t, disks, "S2 waits up to", "S2's wait for its previous sync must not be reported as the bottleneck")
	assert.NotContains(t, disks, "C1-19")

	slowLinks := sim.SlowNetwork{Span: span, Target: "C2", Latency: sim.Constant(100 * time.Millisecond)}
	assert.Regexp(t, `prefetch limit.*in transit`, report(mq.QueueOptions{}, 0, LatencyAtMost(span, 100, 100*time.Millisecond), slowLinks))

	outage := sim.Crash{Span: span, Target: sim.All}
	assert.Contains(t, report(mq.QueueOptions{Contract: mq.AtMostOnce}, 100*time.Millisecond, quickly, outage), "The producer abandoned the message at")
}

func TestReportIdentifiesAffectedServer(t *testing.T) {
	span := millisecondSpan(500, 2000)
	assert.Regexp(t, `(?s)links to and from S[23],.*saturates its network link to S[23]:`,
		reportWith(t, Raft, "leader=S1", CaughtUpBy(1900*time.Millisecond, sim.All), sim.Bandwidth{Span: span, Target: sim.Follower, BytesPerSecond: 500}))
	assert.Contains(t, reportWith(t, Raft, "leader=S1", LeaderCount(span, "S2", 1)), "S2 was not leader")
}

func TestReportExplainsWait(t *testing.T) {
	span := sim.Between(time.Second, 2*time.Second)
	quickly := AnswersWithin(span, 100*time.Millisecond)
	constrained := sim.ConstrainedElection{Span: sim.Between(500*time.Millisecond, 4*time.Second), Lag: sim.Duration(500 * time.Millisecond)}

	assert.Regexp(t, `(?s)The pre-vote fails: .*reject it because the candidate's log is out of date.* fails in this way \d+ more times.* on failed pre-votes`,
		reportWith(t, Raft, "servers=5", quickly, constrained))
	assert.Regexp(t, `(?s)the leader, is overloaded.* of its CPU time on \d+ Request messages, at 10 ms each.*waiting behind other work`,
		reportWith(t, Raft, "cpu=10ms", quickly))
	assert.Regexp(t, `on network delays \(the longest is \d+ ms, from \w+ in [A-Z]{2} to \w+ in [A-Z]{2}\)`,
		reportWith(t, Paxos, "regions=VA+IR+JP duration=3s", AnswersWithin(sim.Between(2*time.Second, 3*time.Second), 50*time.Millisecond)))
	assert.Regexp(t, `(?s)saturates its network links.*AppendEntries messages make up`,
		reportWith(t, Raft, "", LatencyAtMost(span, 50, 20*time.Millisecond), sim.Bandwidth{Span: span, Target: sim.Leader, BytesPerSecond: 3000}))

	report := reportWith(t, Raft, "", quickly, sim.FullDisk{Span: sim.Between(time.Second, 4*time.Second), Target: sim.Majority})
	assert.Contains(t, report, " 1.000 s  Fault: full disk")
	assert.Equal(t, 1, strings.Count(report, "the leader, exits"), "a server that has just restarted is not the leader")
	assert.NotRegexp(t, `the leader, exits.* times`, report)
	assert.Regexp(t, `restarts\. This happens \d+ times`, report)

	assert.Contains(t, Run(failingQueue(AnswersWithin(span, 100*time.Millisecond)), Raft, 1).Account(), `The queue "q" is full`)
}

func TestFailedCheckReportOmitsUnrelatedRequests(t *testing.T) {
	slow := Check("low latency", func(t *CheckT, _ *Result) { t.Errorf("the latency is high") })
	report := reportWith(t, Raft, "cpu=10ms", slow)
	assert.Contains(t, report, "is overloaded")
	assert.NotContains(t, report, "C1")
	assert.NotContains(t, report, "Logs at")
}

func TestReportEndsAtViolation(t *testing.T) {
	span := sim.Between(time.Second, 2*time.Second)
	s := Scenario{Duration: 2 * time.Second, Schedule: sim.Schedule{sim.Disturbance{Span: span, Target: sim.All, Loss: 0.8}}, Expect: []Expectation{LeaderStays(span)}}
	r := Run(s, Raft, 1)
	story := reporterOf(r).story()
	require.NotEmpty(t, story.Events)
	assert.Equal(t, r.seenBy(), story.Events[len(story.Events)-1].At)
	assert.Contains(t, r.Account(), "the network loses")
}

// A leader's rejection of a pre-vote does not reset the candidate's election timer.
func TestReportShowsTimeSinceCandidateHeardFromLeader(t *testing.T) {
	span := sim.Between(time.Second, 2*time.Second)
	report := reportWith(t, Raft, "leader=S1", CaughtUpBy(1550*time.Millisecond, sim.All), sim.Filter{Span: span, Types: "AppendEntries", To: "S3", Drop: 1})
	assert.Regexp(t, `not heard from a leader for \d{3} ms`, report)
	assert.Equal(t, 1, strings.Count(report, "has not heard from a leader"), report)
	assert.Equal(t, 2, strings.Count(report, "starts an election"), report)
}

func TestReportMentionsThatFailureNeedsNoFaults(t *testing.T) {
	span := sim.Between(time.Second, 2*time.Second)
	s := Scenario{Duration: 2 * time.Second, Clients: []Load{{Rate: 50}}, Expect: []Expectation{AnswersWithin(span, 100*time.Millisecond)}}
	s.Schedule = sim.Schedule{sim.Crash{Span: span, Target: sim.Leader}}
	assert.Empty(t, compareWithoutFaults(Run(s, Raft, 1), s))
	overloaded, err := s.With("cpu=10ms")
	require.NoError(t, err)
	assert.NotEmpty(t, compareWithoutFaults(Run(overloaded, Raft, 1), overloaded))
}

// lostWriteRun returns a run in which a chosen write is lost, because the only follower that has
// accepted it restarts with an empty disk.
func lostWriteRun(t *testing.T, p Protocol) *Result {
	s, err := Scenario{
		Duration: 3 * time.Second,
		Clients:  []Load{{Sessions: 1, Think: 100 * time.Millisecond}},
		Schedule: sim.Schedule{
			sim.Partition{Span: sim.Between(500*time.Millisecond, 1500*time.Millisecond), Side: "S3"},
			sim.Crash{Span: sim.Between(time.Second, 1100*time.Millisecond), Target: "S2"},
			sim.Partition{Span: sim.Between(time.Second, 3*time.Second), Side: "S1"},
		},
	}.OutsideOnly().With("leader=S1")
	require.NoError(t, err)
	r := Run(s, withoutDisk(p), 1)
	require.NotEmpty(t, r.Violation)
	return r
}

func TestReportShowsHistoryOfEntry(t *testing.T) {
	assert.Regexp(t, `(?s)marks entry (\d+) as committed.*S2 crashes.*S2 restarts: .*has lost .* in entry \d+.*is elected.*This contradicts.*Logs at`, lostWriteRun(t, Raft).Account())
	assert.Regexp(t, `(?s)marks slot \d+ as chosen.*S2 restarts: .*has lost .*sends Promise\(.*accepted=\[.*holds .* in slot \d+.*is elected in ballot.*This contradicts`,
		lostWriteRun(t, Paxos).Account())
}

// reproposal returns a run in which a new Paxos leader recovers the value in slot 1, and a Check
// fails with a message that names that slot.
func reproposal(t *testing.T) *Result {
	s, err := Scenario{
		Duration: 2 * time.Second,
		Clients:  []Load{{Calls: []Call{{At: 1010 * time.Millisecond, Number: 1}}}},
		Schedule: sim.Schedule{
			sim.Filter{Span: sim.Between(time.Second, 1100*time.Millisecond), Types: "Accepted", Drop: 1},
			sim.Crash{Span: sim.Between(1050*time.Millisecond, 2*time.Second), Target: "S1"},
		},
		Expect: []Expectation{Check("nothing", func(t *CheckT, _ *Result) { t.Errorf("slot 1 has a value") })},
	}.With("leader=S1")
	require.NoError(t, err)
	return Run(s, Paxos, 1)
}

func TestReproposalIsNotReportedAsOverwrite(t *testing.T) {
	report := reproposal(t).Account()
	assert.Contains(t, report, "proposes the same value in slot 1 again")
	assert.NotContains(t, report, "overwrite")
}

func TestReportShowsLifecycleOfQueueMessage(t *testing.T) {
	report := Run(failingQueue(Check("one delivery", blameRedelivery)), Raft, 1).Account()
	assert.Regexp(t, `(?s)declares the queue "q" with .*maxLength 5.*publishes "C1-\d+".*confirms.*delivers .*attempt 1.*lease on "C1-\d+" \(attempt 1\) expires.*delivers .*attempt 2`, report)
	assert.Contains(t, report, "Fault: pause of C2")
	assert.NotContains(t, report, "elect")
	assert.NotContains(t, report, "Logs at")
}

func TestDiagramShowsEventsOfReport(t *testing.T) {
	for _, p := range Protocols() {
		run := reporterOf(lostWriteRun(t, p)).sequenceRun()
		panel := sequence.NewSelector(run, 0).Episode(sequence.Everything).Panel(sequence.Page{})
		drawn := make(map[int]bool)
		for _, point := range panel.Points {
			drawn[int(point.Call)] = true
		}
		require.NotEmpty(t, run.Violation.Events)
		for _, e := range run.Violation.Events {
			assert.True(t, e.Incident != nil || drawn[int(e.Call)], "%s: the diagram omits: %s", p.Name, e.Text)
		}
	}
}

// Shrinking must keep the crash, even though a run with fewer messages and no crash would fail for a different reason.
func TestShrunkRunStillNeedsItsFaults(t *testing.T) {
	position := func(text string) (n int) {
		for _, digit := range text[strings.LastIndex(text, "-")+1:] {
			n = 10*n + int(digit-'0')
		}
		return n
	}
	inOrder := Consumer{Queue: "q"}.Handle(func(job *Job) {
		switch next := position(job.Get("done")) + 1; {
		case position(job.Text) > next:
			return
		case position(job.Text) == next:
			job.Set("done", job.Text)
			job.EffectOnce("charge", job.Text)
		}
		job.Acknowledge()
	})
	s := Queues{"q": {Lease: time.Second}}.Scenario(Producer{Queue: "q", Rate: 2}, inOrder)
	s.Duration = 4 * time.Second
	s.Expect = []Expectation{ExactlyOnce("q", "charge")}
	s.Schedule = sim.Schedule{sim.CrashPoint{Span: sim.Between(2*time.Second, 4*time.Second), Target: "C2", Call: 2, Length: sim.Duration(100 * time.Millisecond)}}
	small, _, err := Shrink(t.Context(), Run(s, Raft, 1).Freeze(), s, Raft, Budget{Runs: 150}, nil)
	require.NoError(t, err)
	assert.NotEmpty(t, small.Schedule)
	assert.Equal(t, expect.MissingEffect, symptomOf(small.Run(s, Raft)))
	assert.Empty(t, small.withoutFaults().Run(s, Raft).Violation)
}

func TestReportShowsDeliveryToCrashedConsumer(t *testing.T) {
	s := Queues{"orders": {Contract: mq.AtMostOnce}}.Scenario(
		Producer{Queue: "orders", Rate: 5},
		Consumer{Queue: "orders", Prefetch: 10}.Handle(func(job *Job) { job.Effect("ship") }),
	)
	s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(6*time.Second, 7*time.Second), Target: "C2"}}
	s.Expect = []Expectation{AtLeastOnce("orders", "ship")}
	assert.Regexp(t, `(?s)publishes .* delivers .* to C2.* is down`, reporterOf(Run(s, Raft, 1)).account().String())
}

func TestTimelineOmitsServersThatShrinkingRemoved(t *testing.T) {
	r := Run(Scenario{Servers: 3, Spares: 1, Duration: time.Second, Clients: []Load{{Rate: 5}}}, Raft, 1)
	require.NoError(t, r.Err)
	for target, want := range map[sim.Target]string{
		"S2+S4+S5+C1": "Repair: S2+S4+C1 healed.",
		"S5+clients":  "Repair: clients healed.",
		"S5+S6":       "",
	} {
		sentence, _ := reporterOf(r).newFaultDescriber()(sim.Heal{Instant: sim.At(time.Second), Target: target})
		assert.Equal(t, want, sentence)
	}
}
