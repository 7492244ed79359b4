package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/queue/channel"
	"quorumlab/internal/queue/lifecycle"
	"quorumlab/internal/simulation/causal"
	"quorumlab/internal/simulation/narrator"
	"quorumlab/internal/study/critical"
	"quorumlab/internal/study/served"
	"quorumlab/internal/study/watch"
	"quorumlab/internal/text/blame"
	"quorumlab/internal/text/names"
	"quorumlab/lab/internal/expect"
	"quorumlab/lab/internal/replicas"
	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/plots/data"
	"quorumlab/scenarios/explore"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

// Limits on the number of lines in a timeline. The reports of two protocols together should fit in
// about 60 lines.
const (
	maxTimelineLines       = 26
	maxPairedTimelineLines = 18
)

// timelineStyle controls the presentation of a timeline. The zero value is the default style.
type timelineStyle struct {
	maxLines int
	// inSteps specifies that the events are listed under the steps of an exploration, which say
	// nothing about elections.
	inSteps bool
}

// stepAt returns the number of the exploration step that contains an artificial time.
func stepAt(at time.Duration) int { return int(at / explore.StepLength) }

// story repeats a failing run and returns a timeline of the events that led to the failure.
func (r *Result) story(style timelineStyle) narrator.Story {
	g, notes := r.causalGraph()
	return r.storyOf(g, notes, style)
}

func (r *Result) storyOf(g *causal.Graph, notes []narrator.Event, style timelineStyle) narrator.Story {
	c := r.describeCase()
	c.Notes = notes
	c.MaxLines = cmp.Or(style.maxLines, maxTimelineLines)
	if style.inSteps {
		c.Clock = func(at time.Duration) string { return fmt.Sprint("step ", stepAt(at)) }
		c.InSteps = true
	}
	r.addMessageTimeline(g, &c)
	if x, _ := r.failedExpectation(); x.asksServers && c.Operations == nil {
		c.Notes = append(slices.Clip(notes), r.responseEvent(g, x.Rejected))
	}
	return narrator.Tell(g, c)
}

// responseEvent describes a forbidden response to a request that is not in the history, such as a
// consumer's poll.
func (r *Result) responseEvent(g *causal.Graph, rejected blame.Subject) narrator.Event {
	request, hosts := rejected.Requests[0], r.Protocol.hosts()
	e := narrator.Event{At: request.Ended, Call: g.LastCallBefore(request.Client, g.FirstCallAt(request.Ended+1))}
	e.Text = fmt.Sprintf("%s receives a successful response from %s to the request that it sent at %.3f s.",
		hosts.Of(request.Client), hosts.Of(rejected.Servers[0]), request.Called.Seconds())
	if m := g.Deliveries[e.Call]; m != nil {
		e.Messages = []*causal.Journey{m}
	}
	return e
}

// maxExplainedFaults is the number of faults up to which the timeline shows all of them. A run with
// more faults has not been shrunk, and most of its faults are irrelevant.
const maxExplainedFaults = 12

// describeCase returns the input from which the failure report's timeline is built: which failure
// to explain, and which operations are involved.
func (r *Result) describeCase() narrator.Case {
	c := narrator.Case{
		AllFaults: len(r.Faults) <= maxExplainedFaults,
		OmitsLogs: r.Failure.Judge == Expected && r.userText() != "",
		Spares:    r.Scenario.Spares,
		Hosts:     r.Protocol.hosts(),
		Describe:  entryDescriber(r.plan.Workload),
		Fault:     r.newFaultDescriber(),
	}
	concerned := r.concernedOperations(&c)
	for _, o := range concerned {
		c.Operations = append(c.Operations, r.narratedOperation(o))
	}
	if len(concerned) == 1 && (c.Topic == narrator.Waiting || c.Topic == narrator.Stall) {
		c.Operations[0].Breakdown = r.describeWait(concerned[0])
	}
	return c
}

// reportSubject returns the subject from which both the timeline and the sequence diagram start.
func (r *Result) reportSubject() blame.Subject {
	if subject, known := r.subject(); known {
		return subject
	}
	return blame.Parse(r.userText())
}

// concernedOperations returns the operations that the failure is about, and sets the topic and the
// times of its case.
func (r *Result) concernedOperations(c *narrator.Case) (concerned []*Operation) {
	c.Subject, c.UserText, c.DetectedOn = r.reportSubject(), r.userText(), r.noticedOn
	c.At = r.seenBy()
	switch x, _ := r.failedExpectation(); {
	case x.isTimed():
		concerned = r.describeExpectation(x, c)
	case r.Failure.Judge == Live:
		c.Topic = narrator.Stall
		c.Since = max(0, c.At-2*time.Second)
		if r.Unanswered != nil {
			concerned = []*Operation{r.Unanswered}
			c.At = r.Unanswered.Ended
		}
	default:
		c.IsStep = r.noticedAt > 0 && r.Protocol.Programs == nil
		concerned = r.operationsInViolation()
		if concerned == nil && !c.IsStep {
			concerned = r.namedOperations(c.UserText)
		}
	}
	return concerned
}

// describeExpectation sets the topic and period of a violated expectation that applies to a span of
// time. It returns the operation that violated the expectation or, if the expectation is about many
// operations, a representative.
func (r *Result) describeExpectation(x checkedExpectation, c *narrator.Case) (concerned []*Operation) {
	c.Since, c.Until = expect.Window(x.span, r.Length)
	for _, request := range x.Rejected.Requests {
		concerned = append(concerned, r.operationsOf(request)...)
	}
	switch {
	case x.asksServers:
		c.Topic = narrator.Leadership
		return slices.DeleteFunc(concerned, func(o *Operation) bool { return o.Ended != x.At })
	case x.needsLag:
		c.Topic = narrator.Stall
		c.Since = 0
	case x.scope == thisLoad:
		c.Topic = narrator.Waiting
		c.At = c.Subject.At
		if concerned != nil {
			c.At = concerned[0].Ended
		}
	case x.limit > 0:
		c.Topic = narrator.Waiting
	default:
		c.Topic = narrator.Leadership
	}
	return concerned
}

// namedOperations returns up to two operations that a user's text identifies, either by their
// input or by their client and time.
func (r *Result) namedOperations(violation string) (named []*Operation) {
	inputs := make(map[string]int)
	for _, o := range r.Operations {
		inputs[fmt.Sprint(o.Input)]++
	}
	for i := range r.Operations {
		o := &r.Operations[i]
		input := fmt.Sprint(o.Input)
		hasInput := inputs[input] == 1 && strings.Contains(violation, input)
		hasTime := indexOfMention(violation, o.Called.String()) >= 0 || indexOfMention(violation, o.Ended.String()) >= 0
		if (hasInput || hasTime) && len(named) < 2 {
			named = append(named, o)
		}
	}
	return named
}

func (r *Result) narratedOperation(o *Operation) narrator.Operation {
	narrated := narrator.Operation{Operation: r.causalOperation(o), What: r.describeOperation(o)}
	for _, other := range r.Operations {
		if other.Machine == o.Machine && other.Called == o.Called {
			narrated.Together++
			narrated.Position += oneIf(other.Call < o.Call)
		}
	}
	return narrated
}

func (r *Result) causalOperation(o *Operation) causal.Operation {
	operation := causal.Operation{
		Client:    workload.ClientID(o.Machine),
		Called:    o.Called,
		Ended:     o.Ended,
		Write:     r.commands.accessOf(o.Input) == writeAccess,
		Directed:  slices.Contains(r.directedClients, o.Machine),
		Completed: o.Outcome != linearizability.OutcomeUnknown,
	}
	if operation.Completed {
		operation.Result = r.describeResult(o)
	}
	return operation
}

// operationsOf returns the operation that a request identifies, as a one-element slice, or nil if
// there is none. If no operation matches the request's end, it returns the slowest that matches its start.
func (r *Result) operationsOf(request blame.Request) (found []*Operation) {
	for i := range r.Operations {
		o := &r.Operations[i]
		startsThen := o.Called == request.Called || o.Made == request.Called
		switch {
		case workload.ClientID(o.Machine) != request.Client || !startsThen:
		case o.Ended == request.Ended:
			return []*Operation{o}
		case found == nil || o.Ended > found[0].Ended:
			found = []*Operation{o}
		}
	}
	return found
}

// operationsInViolation returns up to four of the operations that prove a linearizability
// violation, ordered by call time.
func (r *Result) operationsInViolation() (all []*Operation) {
	const maxOperations = 4
	if r.Report.Verdict != linearizability.VerdictViolation {
		return nil
	}
	core := r.Report.Core
	if why := r.Report.Explain(); len(core) > maxOperations && why.Wrong.Outcome != 0 {
		core = append(slices.Clone(why.Because), why.Wrong)
	}
	for _, inCore := range core[max(0, len(core)-maxOperations):] {
		if o := r.operationOf(inCore); o != nil {
			all = append(all, o)
		}
	}
	return all
}

// operationOf returns the run's operation that corresponds to an operation in a checker's report,
// or nil if there is none.
func (r *Result) operationOf(named linearizability.Operation) *Operation {
	i := slices.IndexFunc(r.Operations, func(o Operation) bool { return o.Call == named.Call && o.Client == named.Client })
	if i < 0 {
		return nil
	}
	return &r.Operations[i]
}

// newFaultDescriber returns a function that produces the timeline sentence for the start of each
// fault, along with the machines that the fault affected.
func (r *Result) newFaultDescriber() func(sim.Fault) (string, []node.ID) {
	hits := slices.Clone(r.hits)
	return func(f sim.Fault) (sentence string, hit []node.ID) {
		i := slices.IndexFunc(hits, func(h sim.Hit) bool { return h.Fault == f })
		if i >= 0 {
			hit = hits[i].Machines
			hits = slices.Delete(hits, i, i+1)
		}
		traits := sim.TraitsOf(f)
		onlyCrashes := traits.Stops != "" && !traits.Wipes && !traits.Triggered // the timeline already shows the crash event
		degradesLinks := traits.Affects == sim.PartLinks && traits.Cuts == ""
		switch {
		case traits.Marker, onlyCrashes, i >= 0 && len(hit) == 0 && !isRepair(f):
			return "", nil
		case isRepair(f):
			return "Repair: " + r.Protocol.hosts().Replace(schedules.WithoutTimes(f)) + ".", nil
		case degradesLinks && !traits.Triggered && len(hit) > 0 && len(hit) < r.plan.Servers:
			f = schedules.WithField(f, "Target", sim.Machines(hit...))
			hit = nil // the machines at the other ends of the links are affected too
		case traits.Triggered || degradesLinks:
			hit = nil // such a fault may affect any machine
		case len(hit) > 0:
			f = schedules.WithField(schedules.WithField(f, "Target", sim.Machines(hit...)), "Side", sim.Machines(hit...))
		}
		text := "Fault: "
		if traits.NamesMessage { // the message may be sent much later
			text += "of the messages sent from now on, "
		}
		text += r.Protocol.hosts().Replace(schedules.WithoutTimes(f))
		if start, end := f.Window(); end > start && end <= r.Length && !traits.NamesMessage {
			text += fmt.Sprintf(", until %.3f s", end.Seconds())
		}
		return text + ".", hit
	}
}

// describeWait returns a sentence that divides an operation's latency into its largest components.
// It returns "" if most of the time cannot be attributed.
func (r *Result) describeWait(o *Operation) string {
	const maxComponents = 4
	var components []*component
	var attributed time.Duration
	for _, step := range r.criticalPath(o) {
		if step.Part == critical.Unassigned {
			continue
		}
		i := slices.IndexFunc(components, func(c *component) bool { return c.longest.Part == step.Part })
		if i < 0 {
			i = len(components)
			components = append(components, &component{longest: step})
		}
		components[i].add(step)
		attributed += step.Length()
	}
	if attributed == 0 || attributed < o.Latency()/2 {
		return ""
	}
	slices.SortStableFunc(components, func(a, b *component) int { return cmp.Compare(b.total, a.total) })
	var phrases []string
	for _, c := range components[:min(len(components), maxComponents)] {
		if c.total >= attributed/20 {
			activity := strings.Replace("on "+c.longest.Part.Phrase(), "on waiting", "waiting", 1)
			phrases = append(phrases, narrator.ComponentLength(c.total)+" "+activity+r.locateWait(c))
		}
	}
	return fmt.Sprintf("It spent %s.", names.Join(phrases, "and"))
}

// component is the time that an operation spent on one kind of waiting.
type component struct {
	total   time.Duration
	longest critical.Step
	isMixed bool // whether the steps differ in their machine or detail
}

func (c *component) add(step critical.Step) {
	c.total += step.Length()
	c.isMixed = c.isMixed || step.From != c.longest.From || step.Detail != c.longest.Detail
	if step.Length() > c.longest.Length() {
		c.longest = step
	}
}

// locateWait returns a parenthesis that says where the longest step of a component took place, or "" if
// the component has no location.
func (r *Result) locateWait(c *component) string {
	step, qualifier := c.longest, ""
	if c.isMixed {
		qualifier = "the longest: "
	}
	switch step.Part {
	case critical.Network:
		return fmt.Sprintf(" (the longest is %s, from %s to %s)",
			narrator.ComponentLength(step.Length()), r.nameWithRegion(step.From), r.nameWithRegion(step.To))
	case critical.OtherWork, critical.Timers:
		return fmt.Sprintf(" (%s%s)", qualifier, strings.TrimSpace(critical.DetailLabel(step.Detail)+" on "+r.Protocol.hosts().Of(step.From)))
	case critical.Disk, critical.Processor, critical.Paused:
		return fmt.Sprintf(" (%s%s)", qualifier, r.Protocol.hosts().Of(step.From))
	}
	return ""
}

func (r *Result) nameWithRegion(id node.ID) string {
	name, regions := r.Protocol.hosts().Of(id), r.plan.World.Network.Regions
	names, position := regions.Servers, int(id)-1
	if !causal.IsServer(id) {
		position = int(id - workload.ClientID(1))
		if len(regions.Clients) > 0 {
			names = regions.Clients
		}
	}
	if len(names) == 0 {
		return name
	}
	return name + " in " + names[position%len(names)]
}

// pathWatcher records a repeated run for critical path analysis, as a study does.
type pathWatcher struct {
	plan       *plan
	causes     *critical.Recorder // nil if the run has no virtual time
	leadership *watch.Leadership
}

func (w *pathWatcher) begin(world observed, _ func(node.ID) string) {
	if simulated, ok := world.(*sim.World); ok {
		w.leadership = watch.ObserveLeadership(simulated, w.plan.Servers, w.plan.Settings.WriteQuorum)
		w.causes = critical.Record(simulated)
		w.leadership.LinksChanged = w.causes.NoteLinks
	}
}

func (*pathWatcher) Observe(*sim.Event)              {}
func (*pathWatcher) afterCall(node.ID, node.Handler) {}

// criticalPath repeats the run and returns the steps of an operation's critical path. Time without a
// leader is divided into failure detection and elections.
func (r *Result) criticalPath(o *Operation) (steps []critical.Step) {
	service := served.New(r.servedHistory())
	job := slices.IndexFunc(service.Requests, func(j served.Job) bool { return r.Operations[j.Operation()].Call == o.Call })
	if job < 0 || !r.hasHandlerCalls() {
		return nil
	}
	w := &pathWatcher{plan: &r.plan}
	r.watched(w)
	if w.causes == nil {
		return nil
	}
	defer w.causes.Release()
	w.leadership.Finish(r.Length)
	var leadership critical.Leadership
	for _, leader := range r.Leaders {
		leadership.Leaders = append(leadership.Leaders, critical.Leader(leader))
	}
	if w.leadership.CanLead && !r.Protocol.Promises().NoLeader {
		leadership.Leaderless, leadership.NoQuorum = w.leadership.Leaderless, w.leadership.NoQuorum
	}
	paths := w.causes.Finish(service, leadership)
	all := paths.Operation(service.Requests[job]).Steps
	for len(all) > 0 {
		hasLeader := func(s critical.Step) bool { return s.Part != critical.NoLeader }
		end := slices.IndexFunc(append(slices.Clip(all), critical.Step{}), hasLeader)
		if end == 0 {
			steps, all = append(steps, all[0]), all[1:]
			continue
		}
		steps = append(steps, paths.WithoutLeader(served.Span{Start: all[0].Start, End: all[end-1].End}).Steps...)
		all = all[end:]
	}
	// A failed election lasts until the next one, so it may have ended long before the operation began.
	requestsVotes := func(m causal.Message) bool {
		return m.Candidacy && !m.PreVote && o.Called <= m.Sent && m.Sent <= o.Ended
	}
	if !slices.ContainsFunc(paths.Messages, requestsVotes) {
		for i := range steps {
			if steps[i].Part == critical.FailedElections {
				steps[i].Part = critical.NoLeader
			}
		}
	}
	return steps
}

// addMessageTimeline makes a case follow the queue messages that its violation is about, if any.
func (r *Result) addMessageTimeline(g *causal.Graph, c *narrator.Case) {
	if !r.mayBeAboutMessage() {
		return
	}
	lives := lifecycle.Read(g)
	bodies, isExample := r.followedMessages(g, lives)
	if len(bodies) == 0 {
		return
	}
	c.Message = lives.Timeline(g, r.Protocol.hosts(), bodies)
	c.Message.IsExample = isExample
	for _, trace := range r.traces() {
		if slices.Contains(bodies, trace.Value) {
			c.Message.Events = append(c.Message.Events, r.eventsOfTrace(g, trace)...)
		}
	}
	if path, job := r.slowMessage(); path != nil {
		c.Since = job.Start
		c.Message.Events = append(c.Message.Events, r.latencyEvent(g, lives, path, job))
	}
	if c.Topic != narrator.Safety {
		return
	}
	c.Operations = nil // the messages' lives include them
	if at := c.Subject.At; at > 0 && !c.IsStep {
		c.At = min(c.At, at)
	}
}

// slowMessage returns the job of the message that a latency or throughput expectation rejected. The
// path contains that message and the follow-up messages that determined its latency, and is nil if
// there is no such message.
func (r *Result) slowMessage() (path []mqjudge.Trace, job served.Job) {
	x, _ := r.failedExpectation()
	if x.scope != thisLoad || len(x.Rejected.Messages) == 0 {
		return nil, job
	}
	history := r.servedHistory()
	history.Duration = cmp.Or(r.scriptEnd, history.Duration)
	service := served.New(history)
	for _, job := range service.Waiting() {
		if m := &r.Messages.Messages[job.Message()]; x.Rejected.Messages[0] != (blame.Message{Queue: m.Queue, Body: m.Value}) {
			continue
		}
		for _, stage := range service.CriticalStages(job) {
			path = append(path, r.Messages.Messages[stage.Message()])
		}
		return path, job
	}
	return nil, job
}

// latencyEvent returns the last event in the timeline of a slow message, which explains its latency.
func (r *Result) latencyEvent(g *causal.Graph, lives *lifecycle.Lives, path []mqjudge.Trace, job served.Job) narrator.Event {
	outcome := "is complete, %s after its creation"
	switch job.Outcome {
	case data.Unknown:
		outcome = "is still incomplete when the measurement ends, %s after its creation"
	case data.Failed:
		outcome = describeFate(path) + ", so it never completes. It lasted %s"
	}
	return narrator.Event{
		At:     job.End,
		Call:   min(g.FirstCallAt(job.End+1), g.FinalCall()),
		Text:   fmt.Sprintf("%.40q "+outcome+".", path[0].Value, narrator.Length(job.Length())),
		Detail: strings.Join(lives.ExplainLatency(g, r.Protocol.hosts(), r.Messages.Worked, path, job.Start, job.End), "\n"),
	}
}

// describeFate returns a verb phrase that explains why the first message of a path never completes.
func describeFate(path []mqjudge.Trace) string {
	for i, trace := range path {
		switch removal := trace.Removal(); {
		case removal == "":
		case i == 0:
			return "is " + removal
		default:
			return "has a follow-up message that is " + removal
		}
	}
	if len(path) > 1 {
		return "or a follow-up message is lost"
	}
	return "is lost"
}

// mayBeAboutMessage reports whether the run tests a queue, and its violation concerns that queue. A
// protocol's invariant is about the log, even if the violation quotes a message from that log.
func (r *Result) mayBeAboutMessage() bool {
	if r.plan.Workload.Machine == nil || !r.hasHandlerCalls() {
		return false
	}
	_, isQueue := r.plan.Workload.Machine().(channel.Queue)
	return (isQueue || r.Messages != nil) && (r.noticedAt == 0 || r.blamesStateMachine())
}

// blamesStateMachine reports whether a replica's state machine misbehaved, as opposed to the
// protocol that replicates it.
func (r *Result) blamesStateMachine() bool {
	return r.Failure.Invariant == replicas.RightAnswer || r.Failure.Invariant == replicas.StateEquality
}

// traces returns the traces of the queue's messages, which are unavailable if an invariant ended
// the run.
func (r *Result) traces() []mqjudge.Trace {
	if r.Messages == nil {
		return nil
	}
	return r.Messages.Messages
}

// eventsOfTrace returns the events in the life of a message that are not visible on the network.
func (r *Result) eventsOfTrace(g *causal.Graph, trace mqjudge.Trace) (events []narrator.Event) {
	add := func(e narrator.Event) {
		e.Call = min(g.FirstCallAt(e.At), g.FinalCall())
		events = append(events, e)
	}
	producer := r.Protocol.hosts().Of(workload.ClientID(trace.Machine))
	if waited := trace.Sent - trace.Made; trace.Made > 0 && trace.Sent > 0 && waited > r.Length/100 {
		reason := "to be sent"
		isAhead := func(m mqjudge.Trace) bool {
			return m.Machine == trace.Machine && m.Made < trace.Made && m.Confirmed > trace.Made
		}
		if slices.ContainsFunc(r.traces(), isAhead) {
			reason = "behind earlier messages"
		}
		add(narrator.Event{
			At:   trace.Made,
			Text: fmt.Sprintf("%s creates %.40q, which waits %s %s.", producer, trace.Value, narrator.Length(waited), reason),
		})
	}
	if blocked := trace.Times.Blocked; blocked > 0 {
		add(narrator.Event{
			At:   trace.Sent,
			Text: fmt.Sprintf("The queue %q is full, so %.40q waits %s for space.", trace.Queue, trace.Value, narrator.Length(blocked)),
		})
	}
	if trace.Abandoned > 0 {
		text := fmt.Sprintf("%s abandons the unconfirmed %.40q, because the queue is at-most-once.", producer, trace.Value)
		last := max(0, g.FirstCallAt(trace.Abandoned+1)-1) // a retry at the same instant came first
		events = append(events, narrator.Event{At: trace.Abandoned, Call: last, Text: text})
	}
	if trace.Removed > 0 {
		add(narrator.Event{At: trace.Removed, Distance: 1, Text: fmt.Sprintf("The queue %q removes %.40q.", trace.Queue, trace.Value)})
	}
	return events
}

// maxTimelineMessages limits the number of messages in one timeline.
const maxTimelineMessages = 2

// followedMessages returns the bodies of the messages that the timeline follows, most important
// first. If a Check names nothing, the result is an example of a message with an unusual fate.
func (r *Result) followedMessages(g *causal.Graph, lives *lifecycle.Lives) (bodies []string, isExample bool) {
	path, _ := r.slowMessage()
	for _, trace := range path {
		bodies = names.AppendNew(bodies, trace.Value)
	}
	if bodies != nil {
		return bodies, false
	}
	subject := r.reportSubject()
	bodies = r.namedMessages(g, lives, subject)
	x, _ := r.failedExpectation()
	if !x.isCheck || len(bodies)+len(subject.Servers)+len(subject.Indexes) > 0 {
		return bodies, false
	}
	if example, fate := r.unusualMessage(); fate != "" {
		return []string{example}, true
	}
	return nil, false
}

// unusualMessage returns the first message with the worst fate, and a verb phrase for that fate. The
// phrase is empty if every message was delivered once.
func (r *Result) unusualMessage() (body, fate string) {
	for _, kind := range []struct {
		fate    string
		matches func(m mqjudge.Trace) bool
	}{
		{"was dead-lettered", func(m mqjudge.Trace) bool { return m.Dead }},
		{"was discarded", func(m mqjudge.Trace) bool { return m.Discarded || m.Removed > 0 }},
		{"was never delivered", func(m mqjudge.Trace) bool { return m.Deliveries == 0 }},
		{"was delivered more than once", func(m mqjudge.Trace) bool { return m.Deliveries > 1 || m.Times.Redelivery > 0 }},
	} {
		if i := slices.IndexFunc(r.traces(), kind.matches); i >= 0 {
			return r.traces()[i].Value, kind.fate
		}
	}
	return "", ""
}

// namedMessages returns the bodies of the messages that a violation names, by their body, their number
// or their operation. If it only shows that the queue's state is wrong, the latest unsettled messages
// are the suspects.
func (r *Result) namedMessages(g *causal.Graph, lives *lifecycle.Lives, subject blame.Subject) (bodies []string) {
	text, all := r.userText(), lives.Bodies(g.FinalCall())
	add := func(more ...string) {
		for _, body := range more {
			if len(lives.Stages[body]) > 0 && len(bodies) < maxTimelineMessages {
				bodies = names.AppendNew(bodies, body)
			}
		}
	}
	mentioned := slices.DeleteFunc(slices.Clone(all), func(body string) bool { return indexOfMention(text, body) < 0 })
	slices.SortStableFunc(mentioned, func(a, b string) int { return cmp.Compare(indexOfMention(text, a), indexOfMention(text, b)) })
	add(mentioned...)
	queues := lives.Queues()
	for _, m := range subject.Messages {
		if m.Number == 0 {
			add(m.Body)
			continue
		}
		for _, queue := range queues {
			if queue != m.Queue && indexOfMention(text, queue) < 0 {
				continue
			}
			if body, found := lives.BodyOf(g, queue, m.Number); found {
				add(body)
			}
		}
	}
	if len(bodies) == 0 {
		add(r.messagesOfOperations(all)...)
	}
	if len(bodies) == 0 && r.blamesStateMachine() {
		add(all...)
	}
	return bodies
}

// messagesOfOperations returns the messages of the operations that a violation is about. For a
// publish that waited behind an earlier message, it also returns that message.
func (r *Result) messagesOfOperations(all []string) (bodies []string) {
	var c narrator.Case
	for _, o := range r.concernedOperations(&c) {
		text := " " + o.Text()
		for _, body := range all {
			if indexOfMention(text, body) >= 0 {
				bodies = append(bodies, body)
			}
		}
		if _, publishes := o.Input.(linearizability.Enqueue); !publishes || c.Topic == narrator.Safety {
			continue
		}
		isSentImmediately := func(m mqjudge.Trace) bool {
			return m.Machine == o.Machine && m.Sent == o.Made && slices.Contains(bodies, m.Value)
		}
		if slices.ContainsFunc(r.traces(), isSentImmediately) {
			continue
		}
		for _, trace := range r.traces() {
			if trace.Machine == o.Machine && trace.Sent <= o.Made && o.Made < trace.Confirmed {
				bodies = append(bodies, trace.Value)
			}
		}
	}
	return bodies
}
