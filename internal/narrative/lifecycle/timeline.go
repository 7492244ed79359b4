package lifecycle

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/narrative/narrator"
	"quorumlab/internal/queue/channel"
	"quorumlab/internal/simulation/hosts"
	"quorumlab/internal/text/digits"
	"quorumlab/internal/text/names"
	"quorumlab/mq"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// BodyOf returns the body of the message with the given number in a queue. A number is visible only
// in a delivery, so a message that was never delivered is found by its position in the log, just
// before the message with the next number.
func (l *Lives) BodyOf(g *causal.Graph, queue string, number uint64) (body string, found bool) {
	if body, found = l.bodies[queuedMessage{queue, number}]; found {
		return body, true
	}
	next, found := l.bodies[queuedMessage{queue, number + 1}]
	if !found {
		return "", false
	}
	type publish struct {
		index uint64
		order int
		body  string
	}
	var publishes []publish
	for _, life := range l.Stages {
		for _, s := range life {
			if c, ok := s.Command.(mq.Publish); ok && c.Key == queue && s.Err == nil && len(s.Responses) > 0 {
				publishes = append(publishes, publish{IndexOf(g, s.Request()), s.order, s.Body})
			}
		}
	}
	slices.SortFunc(publishes, func(a, b publish) int { return cmp.Or(cmp.Compare(a.index, b.index), cmp.Compare(a.order, b.order)) })
	if i := slices.IndexFunc(publishes, func(p publish) bool { return p.body == next }); i > 0 && publishes[i-1].index != 0 {
		return publishes[i-1].body, true
	}
	return "", false
}

// Bodies returns the bodies of all messages. Those that no consumer had settled by the given call
// come first, and each group starts with the message that was most recently active.
func (l *Lives) Bodies(last causal.Index) []string {
	type activity struct {
		unsettled int
		latest    causal.Index
	}
	activities := make(map[string]activity)
	for body, life := range l.Stages {
		for _, s := range life {
			if call := s.First().Cause; call <= last && s.Settles() {
				activities[body] = activity{0, call}
			} else if call <= last {
				activities[body] = activity{1, call}
			}
		}
	}
	return slices.SortedFunc(maps.Keys(activities), func(a, b string) int {
		x, y := activities[a], activities[b]
		return cmp.Or(cmp.Compare(y.unsettled, x.unsettled), cmp.Compare(y.latest, x.latest), cmp.Compare(a, b))
	})
}

// Queues returns the names of the queues that delivered any message, in alphabetical order.
func (l *Lives) Queues() (queues []string) {
	for m := range l.bodies {
		queues = append(queues, m.queue)
	}
	slices.Sort(queues)
	return slices.Compact(queues)
}

// Timeline describes the lives of the messages with the given bodies, for a failure report.
func (l *Lives) Timeline(g *causal.Graph, names hosts.Names, bodies []string) *narrator.Message {
	t := &timeline{Graph: g, hosts: names}
	t.IndexOf = func(publish *causal.Journey) uint64 { return IndexOf(g, publish) }
	declared := make(map[*Exchange]bool)
	for _, body := range bodies {
		t.life = l.Stages[body]
		for i, s := range t.life {
			if declaration := l.declarations[queueOf(s)]; declaration != nil && !declared[declaration] {
				declared[declaration] = true
				t.addDeclaration(declaration)
			}
			switch {
			case s.Kind == Publishing:
				t.addPublish(s, slices.ContainsFunc(t.life[:i], func(earlier *Stage) bool { return earlier.Kind == Publishing }))
			case s.IsDelivery():
				t.addDelivery(s)
			default:
				t.addSettlement(s)
			}
		}
	}
	return &t.Message
}

// IndexOf returns the index at which a leader logged a request, or zero.
func IndexOf(g *causal.Graph, request *causal.Journey) uint64 {
	if !request.Delivered() || !g.LeadsAfter(request.Received) {
		return 0
	}
	command := request.Body.(rsm.Request).Command
	tenure := g.Tenure(request.Received)
	for _, call := range tenure[:min(len(tenure), causal.MaxLookBack)] {
		for i := g.StatusBefore(call).Last + 1; i <= g.StatusAfter(call).Last; i++ {
			if channel.SameCommand(g.Entry(call, i).Command, command) {
				return i
			}
		}
	}
	return 0
}

// timeline collects the events in the lives of queue messages.
type timeline struct {
	*causal.Graph
	narrator.Message
	hosts hosts.Names
	life  []*Stage // of the current message
}

// add appends an event at the time at which m was sent. Events with the same key repeat each other,
// unless the network treats their messages differently.
func (t *timeline) add(m *causal.Journey, key, format string, arguments ...any) {
	if key != "" {
		key += fateOf(m, "it")
	}
	text := fmt.Sprintf(format, arguments...)
	t.Events = append(t.Events, narrator.Event{At: m.Sent, Call: m.Cause, Text: text, Messages: []*causal.Journey{m}, Key: key, Distance: 1})
}

// queueOf returns the name of the queue that a stage uses, unless it publishes to an exchange.
func queueOf(s *Stage) string {
	if c, ok := s.Command.(mq.Publish); ok && c.Exchange == "" {
		return c.Key
	}
	return s.Queue
}

// addDeclaration adds the options of a queue, which determine what should happen to its messages.
func (t *timeline) addDeclaration(x *Exchange) {
	c := x.Command.(mq.DeclareQueue)
	if options := DescribeOptions(c.Options); options != "" {
		t.add(x.Requests[0], "", "%s declares the queue %s%s.", t.hosts.Of(x.Client), quoted(c.Queue), options)
	}
}

// DescribeOptions returns a suffix such as " with lease 1s", or "" if a queue has the default options.
func DescribeOptions(o mq.QueueOptions) string {
	var parts []string
	for field, value := range reflect.ValueOf(o).Fields() {
		switch {
		case value.IsZero():
		case field.Name == "DeadLetters":
			parts = append(parts, fmt.Sprintf("dead-letter queue %q", o.DeadLetters))
		case field.Name == "DeliveryLimit" && o.DeliveryLimit == mq.NoDeliveryLimit:
			parts = append(parts, "no delivery limit")
		// Overflow has no String method, because its number is part of the queue's replicated
		// responses.
		case field.Name == "Overflow" && o.Overflow == mq.RejectPublish:
			parts = append(parts, "overflow RejectPublish")
		default:
			parts = append(parts, fmt.Sprint(names.LowerFirst(field.Name), " ", value))
		}
	}
	if parts == nil {
		return ""
	}
	return " with " + strings.Join(parts, ", ")
}

func (t *timeline) addPublish(s *Stage, isRepeated bool) {
	t.Publishes = append(t.Publishes, s.Requests...)
	producer, body := t.hosts.Of(s.Client), quoted(s.Body)
	for i, m := range s.Requests {
		verb, manner := "publishes", ""
		switch {
		case i > 0:
			verb = "has no confirmation, so it resends"
		case isRepeated:
			manner = " again, as a new command"
		}
		key := ""
		if i > 0 && m != s.Request() {
			response := t.ResponseTo(m)
			isRedirected := response != nil && response.Redirects
			key = fmt.Sprint("retry", body, isRedirected)
		}
		t.add(m, key, "%s %s %s to %s%s%s%s.", producer, verb, body, t.hosts.Of(m.To), manner, sequenceOf(s.Command), fateOf(m, "the request"))
	}
	for i, m := range s.Responses {
		if i > 0 && s.Responses[i-1].Delivered() && bytes.Equal(s.results[i-1], s.results[i]) {
			continue
		}
		server := t.hosts.Of(m.From)
		details, err := publishResult(s.Command, s.results[i])
		if err != nil {
			t.add(m, body+err.Error(), "%s rejects %s: %v.", server, body, err)
			continue
		}
		t.Confirmed = cmp.Or(t.Confirmed, m.Cause)
		text := fmt.Sprintf("%s confirms %s%s%s.", server, body, details, fateOf(m, "the confirmation"))
		t.add(m, text, "%s", text)
	}
}

// sequenceOf returns a phrase for the number by which the service detects a repeated publish.
func sequenceOf(command mq.Command) string {
	var number mq.Number
	switch c := command.(type) {
	case mq.Publish:
		number = c.Number
	case mq.Append:
		number = c.Number
	}
	if number == (mq.Number{}) {
		return ""
	}
	return fmt.Sprintf(" (sequence number %d)", number.Sequence)
}

// publishResult returns a phrase that qualifies a confirmation, or the error of a rejection.
func publishResult(command mq.Command, result []byte) (details string, err error) {
	var repetition mq.Repetition
	switch c := command.(type) {
	case mq.Publish:
		var published mq.Published
		published, err = c.Result(result)
		repetition = published.Repetition
	case mq.Append:
		var appended mq.Appended
		appended, err = c.Result(result)
		repetition = appended.Repetition
		details = fmt.Sprintf(" in a batch that starts at offset %d", appended.First)
	}
	if repetition.Duplicate {
		details = " as a duplicate"
	}
	return details, err
}

// fateOf returns a clause for a message that never arrives, or "".
func fateOf(m *causal.Journey, noun string) string {
	switch {
	case m.Delivered() || !m.Dropped:
		return ""
	case m.Reason == sim.MachineDown:
		return ", but the receiver is down"
	}
	return ", but " + noun + " is lost"
}

func (t *timeline) addDelivery(s *Stage) {
	m := s.First()
	if response, _ := s.Response(); response.Delivered() {
		m = response
	}
	server, consumer, body := t.hosts.Of(m.From), t.hosts.Of(s.Client), quoted(s.Body)
	if s.Kind == Fetching {
		t.add(m, fmt.Sprint(body, consumer, s.Offset), "%s fetches %s from %s, at offset %d%s.", consumer, body, server, s.Offset, fateOf(m, "the response"))
		return
	}
	details := fmt.Sprintf("message %d in %s, attempt %d", s.Lease.Message, quoted(s.Queue), s.Lease.Attempt)
	if s.Death != nil {
		details += fmt.Sprintf(", dead-lettered with the reason %q", s.Death.Reason)
	}
	if s.Duration > 0 {
		details += fmt.Sprintf(", leased for %v", s.Duration)
	}
	key := ""
	if s.Lease.Attempt > 2 {
		key = fmt.Sprint("redelivery", s.Queue, s.Lease.Message)
	}
	t.add(m, key, "%s delivers %s to %s (%s)%s.", server, body, consumer, details, fateOf(m, "the delivery"))
	t.addExpiry(s)
}

// addExpiry adds the end of a delivery's lease, unless the consumer has settled or extended the
// lease, or the queue has already delivered the message again.
func (t *timeline) addExpiry(delivery *Stage) {
	at, verb := delivery.First().Sent+delivery.Duration, "reaches its deadline"
	for _, s := range t.life {
		if s == delivery || s.Queue != delivery.Queue || s.Lease.Message != delivery.Lease.Message {
			continue
		}
		if response, _ := s.Response(); !s.IsDelivery() && s.Lease == delivery.Lease && response != nil && !errors.Is(s.Err, mq.ErrLeaseExpired) {
			return
		}
		if s.IsDelivery() && s.Lease.Attempt == delivery.Lease.Attempt+1 {
			// Leases follow the queue's clock, which can differ from the simulator's.
			if s.Leased < delivery.Leased+delivery.Duration {
				return
			}
			at, verb = min(at, s.First().Sent), "expires"
		}
	}
	if delivery.Duration == 0 {
		return
	}
	e := narrator.Event{At: at, Call: min(t.FirstCallAt(at), t.FinalCall()), Distance: 1}
	e.Text = fmt.Sprintf("%s's lease on %s (attempt %d) %s.", t.hosts.Of(delivery.Client), quoted(delivery.Body), delivery.Lease.Attempt, verb)
	if delivery.Lease.Attempt > 1 {
		e.Key = fmt.Sprint("expiry", delivery.Queue, delivery.Lease.Message)
	}
	t.Events = append(t.Events, e)
}

var settlementVerbs = map[Kind]string{Acknowledging: "acknowledges", Returning: "returns", Rejecting: "rejects", Extending: "extends its lease on"}

func (t *timeline) addSettlement(s *Stage) {
	action := fmt.Sprintf("%s %s %s (attempt %d)", t.hosts.Of(s.Client), settlementVerbs[s.Kind], quoted(s.Body), s.Lease.Attempt)
	if c, ok := s.Command.(mq.Extend); ok {
		action += fmt.Sprintf(" to %v from now", c.Timeout)
	}
	if s.Kind == Committing {
		action = fmt.Sprintf("%s commits offset %d", t.hosts.Of(s.Client), s.Offset)
	}
	outcome := ", but no server responds"
	response, _ := s.Response()
	switch {
	case response == nil:
	case s.Err != nil:
		outcome = fmt.Sprintf(", but %s rejects that at %s: %v", t.hosts.Of(response.From), digits.Timestamp(response.Sent), s.Err)
	default:
		outcome = fmt.Sprintf(", and %s accepts that at %s", t.hosts.Of(response.From), digits.Timestamp(response.Sent))
	}
	t.add(s.Requests[0], fmt.Sprint(s.Kind, s.Body, s.Err, response == nil), "%s%s.", action, outcome)
	if response != nil {
		last := &t.Events[len(t.Events)-1]
		last.Messages = append(last.Messages, response)
	}
}

// quoted formats a user's text, such as a message body, for use in a sentence.
func quoted(text string) string {
	const maxLength = 40
	return names.Quote(text, maxLength)
}
