package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/narrative/lifecycle"
	"quorumlab/internal/narrative/narrator"
	"quorumlab/internal/queue/channel"
	"quorumlab/internal/text/blame"
	"quorumlab/internal/text/names"
	"quorumlab/lab/internal/replicas"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/plots/data"
	"quorumlab/scenarios/mqjudge"
)

// addMessageTimeline makes a case follow the queue messages that its violation is about, if any.
func (r reporter) addMessageTimeline(g *causal.Graph, c *narrator.Case) {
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
	if len(c.Message.Events) == 0 { // the service does not use the commands of package mq
		c.Message = nil
		return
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
func (r reporter) slowMessage() (path []mqjudge.Trace, job served.Job) {
	x, _ := r.failedExpectation()
	if x.scope != thisLoad || len(x.Rejected.Messages) == 0 {
		return nil, job
	}
	history := r.ServedHistory()
	history.Duration = cmp.Or(r.script.end, history.Duration)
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
func (r reporter) latencyEvent(g *causal.Graph, lives *lifecycle.Lives, path []mqjudge.Trace, job served.Job) narrator.Event {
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
		Text:   fmt.Sprintf("%s "+outcome+".", quoteBody(path[0].Value), narrator.Length(job.Length())),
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
func (r reporter) mayBeAboutMessage() bool {
	if r.plan.Workload.Machine == nil || !hasHandlerCalls(r.Result) {
		return false
	}
	_, isQueue := r.plan.Workload.Machine().(channel.Queue)
	return (isQueue || r.Messages != nil) && (r.details.noticedAt == 0 || r.blamesStateMachine())
}

// blamesStateMachine reports whether a replica's state machine misbehaved, as opposed to the
// protocol that replicates it.
func (r reporter) blamesStateMachine() bool {
	return r.Failure.Invariant == replicas.RightAnswer || r.Failure.Invariant == replicas.StateEquality
}

// traces returns the traces of the queue's messages, which are unavailable if an invariant ended
// the run.
func (r reporter) traces() []mqjudge.Trace {
	if r.Messages == nil {
		return nil
	}
	return r.Messages.Messages
}

// eventsOfTrace returns the events in the life of a message that are not visible on the network.
func (r reporter) eventsOfTrace(g *causal.Graph, trace mqjudge.Trace) (events []narrator.Event) {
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
			Text: fmt.Sprintf("%s creates %s, which waits %s %s.", producer, quoteBody(trace.Value), narrator.Length(waited), reason),
		})
	}
	if blocked := trace.Times.Blocked; blocked > 0 {
		add(narrator.Event{
			At:   trace.Sent,
			Text: fmt.Sprintf("The queue %q is full, so %s waits %s for space.", trace.Queue, quoteBody(trace.Value), narrator.Length(blocked)),
		})
	}
	if trace.Abandoned > 0 {
		text := fmt.Sprintf("%s abandons the unconfirmed %s, because the queue is at-most-once.", producer, quoteBody(trace.Value))
		last := max(0, g.FirstCallAt(trace.Abandoned+1)-1) // a retry at the same instant came first
		events = append(events, narrator.Event{At: trace.Abandoned, Call: last, Text: text})
	}
	if trace.Removed > 0 {
		add(narrator.Event{At: trace.Removed, Distance: 1, Text: fmt.Sprintf("The queue %q removes %s.", trace.Queue, quoteBody(trace.Value))})
	}
	return events
}

// describeRemoval names the options that apply to a message that reached its delivery limit or a
// dead-letter queue. It returns "" if there is no such message, or if no expectation failed.
func (r reporter) describeRemoval() string {
	x, failed := r.failedExpectation()
	removed := slices.DeleteFunc(slices.Clone(r.traces()), func(m mqjudge.Trace) bool {
		return m.RemovalReason() != mq.ReasonDeliveryLimit && !m.DeadLettered()
	})
	if !failed || len(removed) == 0 {
		return ""
	}
	isRejected := func(m mqjudge.Trace) bool {
		return slices.ContainsFunc(x.Rejected.Messages, func(rejected blame.Message) bool { return rejected.Body == m.Value })
	}
	m := removed[max(0, slices.IndexFunc(removed, isRejected))]
	fate := "discarded"
	if m.DeadLettered() {
		fate = "dead-lettered"
	}
	text := fmt.Sprintf("The queue %q %s %s %s.", m.Queue, fate, quoteBody(m.Value), r.whyRemoved(m))
	switch {
	case m.Poison:
		return text + " The producer's Poison field marked it as a poison message."
	case x.needsGoodEnd && isRejected(m):
		return text + " It is not a poison message (see Producer.Poison and job.Poison), so the expectation applies to it."
	}
	return text
}

// describeEmptyRun points out that an expectation failed in a run without messages, as a low rate can
// cause by chance. Otherwise, it returns "".
func (r reporter) describeEmptyRun() string {
	_, failed := r.failedExpectation()
	if !failed || !r.Evidence().NothingPublished {
		return ""
	}
	return "No message was published in this run."
}

// whyRemoved returns a phrase that names the option or the call that removed a message from its queue.
func (r reporter) whyRemoved(m mqjudge.Trace) string {
	switch m.RemovalReason() {
	case mq.ReasonRejected:
		return "because a consumer rejected it"
	case mq.ReasonTTL:
		return "when its TTL expired"
	case mq.ReasonLength:
		return "to stay within its MaxLength or MaxBytes"
	}
	messaging, _ := r.plan.messaging()
	for _, c := range messaging.Declarations {
		switch declared, ok := c.(mq.DeclareQueue); {
		case !ok || declared.Queue != m.Queue:
		case declared.Options.DeliveryLimit == 0:
			return fmt.Sprintf("at the default DeliveryLimit of %d, which mq.NoDeliveryLimit disables", mq.DefaultDeliveryLimit)
		default:
			return fmt.Sprintf("at its DeliveryLimit of %d", declared.Options.DeliveryLimit)
		}
	}
	return "at its DeliveryLimit"
}

// maxTimelineMessages limits the number of messages in one timeline.
const maxTimelineMessages = 2

// followedMessages returns the bodies of the messages that the timeline follows, most important
// first. If a Check names nothing, the result is an example of a message with an unusual fate.
func (r reporter) followedMessages(g *causal.Graph, lives *lifecycle.Lives) (bodies []string, isExample bool) {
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
func (r reporter) unusualMessage() (body, fate string) {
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
func (r reporter) namedMessages(g *causal.Graph, lives *lifecycle.Lives, subject blame.Subject) (bodies []string) {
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
func (r reporter) messagesOfOperations(all []string) (bodies []string) {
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

// quoteBody formats a message body for a timeline.
func quoteBody(body string) string { return names.Quote(body, 40) }
