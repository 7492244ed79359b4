package lab

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/lab/queue"
	"quorumlab/mq"
	"quorumlab/mq/reference"
	"quorumlab/sim"
)

// Resource limits for runs whose faults or configuration come from a file, a link or --set.
// Scenarios written in Go are not limited. Most oversized runs are rejected before they start, but
// the amount of work also depends on the protocol, so the rest are stopped when they reach a limit.
const (
	maxRunDuration = 3 * time.Hour
	maxArrivals    = 2_000_000 // open-loop operations; leadership transfers are limited to a tenth of this
	maxSessions    = 10_000
	maxEvents      = 40_000_000
	maxRecorded    = 5_000_000 // events recorded by a Tape, which keeps them in memory
	maxPending     = 2_000_000 // events pending at the same time
	maxBoots       = 20_000
)

// errTooLarge ends a run that exceeds a resource limit. The run has no verdict.
var errTooLarge = errors.New("the run is too large")

// validate returns an error if the run is invalid or would exceed the resource limits.
func (d *draft) validate() error {
	if d.invalid != nil {
		return d.invalid
	}
	if err := errors.Join(d.World.Validate(), d.validateFaults(), d.validateMessaging(), d.validateCrashPoints()); err != nil {
		return err
	}
	for i, load := range d.Clients {
		if !(load.Rate >= 0) || load.Sessions < 0 || load.Think < 0 {
			return fmt.Errorf("clients: client %d: %w", i+1, validateLoad(load))
		}
	}
	if err := d.validateWriteQuorum(d.schedule); err != nil || !d.limited {
		return err
	}
	return d.validateLimits(d.schedule)
}

// validateSigns returns an error if a count or duration in the scenario is negative.
func (s *Scenario) validateSigns() error {
	for _, field := range []string{"Servers", "Spares", "Duration", "Settle", "Timeout", "Due", "Transfers", "DiagramFrom"} {
		if value := reflect.ValueOf(s).Elem().FieldByName(field); value.Int() < 0 {
			return fmt.Errorf("%s: %v is negative; want a positive value, or 0 for the default", strings.ToLower(field), value)
		}
	}
	return nil
}

// validateLimits returns an error if the run would exceed the resource limits. The faults must
// already be valid.
func (p *plan) validateLimits(faults sim.Schedule) error {
	if err := faults.ValidateLimits(min(p.length(), maxRunDuration)); err != nil {
		return err
	}
	if p.Duration > maxRunDuration {
		return fmt.Errorf("faults: the run would last %v; want faults that end within %v", p.Duration, maxRunDuration)
	}
	rate, sessions := 0.0, 0
	for _, load := range p.Clients {
		if sessions += load.Sessions; load.Sessions == 0 {
			rate += load.Rate
		}
	}
	switch seconds := p.Duration.Seconds(); {
	case sessions > maxSessions:
		return fmt.Errorf("clients: %d sessions exceed the limit of %d", sessions, maxSessions)
	case rate*seconds > maxArrivals:
		return fmt.Errorf("clients: a rate of %g for %v exceeds the limit of %d operations; use a lower rate or a shorter run",
			rate, p.Duration, maxArrivals)
	case p.Transfers > 0 && int(p.Duration/p.Transfers) > maxArrivals/10: // each transfer request is sent to every server
		return fmt.Errorf("transfers: an interval of %v is too short; want at least %v for a run of %v",
			p.Transfers, p.Duration/(maxArrivals/10), p.Duration)
	}
	return nil
}

// validateService returns an error if the scenario's clients are incompatible with the protocol. It
// is more permissive than Suits, because users may rename their copies of a scenario or protocol.
func (d *draft) validateService() error {
	p := d.protocol
	builtIn, isBuiltIn := d.written.builtInValues()
	isOtherScenario := p.isBuiltIn() && isBuiltIn && builtIn.name != p.Scenario
	if cmp.Or(p.original, &p).Name == d.runsOn || p.Programs != nil {
		return nil
	}
	if p.Scenario != "" {
		hasNoServers := func() bool { return p.Server == nil && !d.driverCreatesServers() }
		if isOtherScenario || hasNoServers() {
			return names.Errorf("protocol", "%s requires special clients; use the %s scenario, or choose another protocol",
				p.Name, p.Scenario)
		}
	}
	if p.isBuiltIn() && d.runsOn != "" && d.driverCreatesServers() {
		return names.Errorf("protocol", "the scenario provides its own servers; run it with %s, not %s", d.runsOn, p.Name)
	}
	return nil
}

func validateLoad(l Load) error {
	switch {
	case l.Sessions < 0 || l.Sessions > 1000:
		return fmt.Errorf("sessions: %d is not between 0 and 1000", l.Sessions)
	case l.Think < 0:
		return fmt.Errorf("think: %v is negative", l.Think)
	case l.Think > 365*24*time.Hour:
		return fmt.Errorf("think: %v is more than a year", l.Think)
	case !(l.Rate >= 0 && l.Rate <= 10_000):
		return fmt.Errorf("rate: %v is not between 0 and 10000", l.Rate)
	case !slices.IsSortedFunc(l.Calls, func(a, b Call) int { return cmp.Compare(a.At, b.At) }):
		return errors.New("calls: not sorted by time")
	}
	for i, c := range l.Calls {
		if c.At < 0 || c.Number < 1 || c.Number > 1<<30 {
			return fmt.Errorf("calls: call %d has number %d and time %v; want a positive number and a non-negative time",
				i+1, c.Number, c.At)
		}
	}
	return nil
}

// validateMessaging returns an error if a queue's clients are configured so that they can never
// finish, even with correct servers. Without this check, the run would blame the servers.
func (d *draft) validateMessaging() error {
	driver := d.newMessagingDriver()
	if driver == nil || d.replayed || d.purpose == forScript {
		return nil
	}
	m := driver.Configuration()
	if len(m.Roles) == 0 {
		return nil
	}
	declared := declaredNames{options: make(map[string]mq.QueueOptions)}
	machine := mq.New()
	for _, d := range m.Declarations {
		if err := declared.add(machine, d); err != nil {
			return err
		}
	}
	removes := false // whether a client other than a receiver may empty a queue
	for _, role := range m.Roles {
		switch role := role.(type) {
		case queue.Operator:
			for _, c := range role.Commands {
				declared.note(c)
			}
			removes = true
		case queue.Gateway:
			removes = true
		}
	}
	for i, role := range m.Roles {
		if err := declared.validate(role); err != nil {
			return fmt.Errorf("client C%d: %w", i+1, err)
		}
	}
	if removes {
		return nil
	}
	if err := d.validateDrain(driver); err != nil || d.SafetyOnly {
		return err
	}
	for _, i := range clientsWith[queue.Publisher](m) {
		if i >= len(d.Clients) || d.Clients[i].Silent() {
			continue
		}
		if err := tryPublisher(machine, m.Roles[i].(queue.Publisher), i+1); err != nil {
			return fmt.Errorf("client C%d: the service would reject every message: %w", i+1, err)
		}
	}
	return declared.validateReceivers(m)
}

// tryPublisher applies a message like those of the publisher with the given client number to
// machine. It returns any error that the publisher cannot handle.
func tryPublisher(machine *mq.Machine, p queue.Publisher, client int) error {
	var number mq.Number
	if p.Producer != 0 {
		number = mq.Number{Producer: mq.ProducerID(client), Sequence: 1} // publishers may share an ID
	}
	if p.Spread {
		p.Partition = 0
	}
	var err error
	if p.Log != "" {
		c := mq.Append{Log: p.Log, Partition: p.Partition, Number: number, Records: []mq.Record{{Key: p.Key}}}
		_, err = c.Result(machine.Apply(mq.Encode(c)))
	} else {
		c := mq.Publish{Exchange: p.Exchange, Key: p.Key, TTL: p.TTL, Number: number, Messages: [][]byte{nil}}
		_, err = c.Result(machine.Apply(mq.Encode(c)))
	}
	if errors.Is(err, mq.ErrQueueFull) {
		return nil
	}
	return err
}

// declaredNames contains the queues, logs and exchanges that a scenario has declared.
type declaredNames struct {
	queues, logs, exchanges []string
	options                 map[string]mq.QueueOptions
}

// add applies a declaration to machine and records the declared name. It returns an error if the
// declaration is invalid.
func (n *declaredNames) add(machine *mq.Machine, declaration mq.Command) error {
	if d, ok := declaration.(mq.DeclareQueue); ok {
		if err := validateDeadLetters(d.Queue, d.Options, n.queues); err != nil {
			return err
		}
	}
	n.note(declaration)
	if answer := machine.Apply(mq.Encode(declaration)); len(answer) > 0 && answer[0] != 0 {
		err := mq.Acknowledge{}.Result(answer) // all commands use the same error encoding
		return fmt.Errorf("invalid declaration %s: %w", reference.Text(declaration), err)
	}
	return nil
}

// validateDeadLetters returns an error if a queue's dead-letter queue is the queue itself or has
// not been declared earlier.
func validateDeadLetters(queue string, o mq.QueueOptions, declared []string) error {
	switch o.DeadLetters {
	case "":
		return nil
	case queue:
		return fmt.Errorf("DeadLetters of queue %q: a queue cannot be its own dead-letter queue; specify a different queue", queue)
	}
	others := slices.DeleteFunc(slices.Clone(declared), func(name string) bool { return name == queue })
	if err := requireName("queue", o.DeadLetters, others); err != nil {
		return fmt.Errorf("DeadLetters of queue %q: %w", queue, err)
	}
	return nil
}

func (n *declaredNames) note(c mq.Command) {
	switch c := c.(type) {
	case mq.DeclareQueue:
		n.queues = append(n.queues, c.Queue)
		n.options[c.Queue] = c.Options
	case mq.DeclareLog:
		n.logs = append(n.logs, c.Log)
	case mq.DeclareExchange:
		n.exchanges = append(n.exchanges, c.Exchange)
	}
}

func (n *declaredNames) validate(role queue.Role) error {
	switch role := role.(type) {
	case queue.Receiver:
		return requireName("queue", role.Queue, n.queues)
	case queue.Follower:
		return requireName("log", role.Log, n.logs)
	case queue.Publisher:
		switch {
		case role.Log != "":
			return requireName("log", role.Log, n.logs)
		case role.Exchange != "":
			return requireName("exchange", role.Exchange, n.exchanges)
		case n.options[role.Key].Contract == mq.EffectivelyOnce && role.Producer == 0:
			return fmt.Errorf("queue %q requires sequence numbers for deduplication; set the publisher's Producer field", role.Key)
		}
		return requireName("queue", role.Key, n.queues)
	}
	return nil
}

func requireName(kind, name string, known []string) error {
	if slices.Contains(known, name) {
		return nil
	}
	advice := "declare it"
	if len(known) > 0 {
		advice = cmp.Or(names.Similar(name, known), "declare it, or use one of "+strings.Join(known, ", "))
	}
	return fmt.Errorf("%s %.80q is not declared; %s", kind, name, advice)
}

// validateReceivers returns an error if messages are published to a queue that has no consumer and
// no TTL, because that queue would never drain.
func (n *declaredNames) validateReceivers(m queue.Messaging) error {
	received := make(map[string]bool)
	for _, i := range clientsWith[queue.Receiver](m) {
		received[m.Roles[i].(queue.Receiver).Queue] = true
	}
	for _, i := range clientsWith[queue.Publisher](m) {
		p := m.Roles[i].(queue.Publisher)
		if p.Log == "" && p.Exchange == "" && !received[p.Key] && p.TTL == 0 && n.options[p.Key].TTL == 0 {
			return fmt.Errorf("client C%d: queue %q has no consumer; add one, and use a crash fault if it should be absent for a while",
				i+1, p.Key)
		}
	}
	return nil
}
