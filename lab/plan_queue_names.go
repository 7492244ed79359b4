package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/lab/queue"
	"quorumlab/mq"
	"quorumlab/mq/reference"
)

// validateMessaging returns an error if a queue's clients are configured so that they can never
// finish, even with correct servers. Without this check, the run would blame the servers.
func (d *draft) validateMessaging() error {
	m, ok := d.messaging()
	if !ok || d.replayed || d.purpose == forScript || len(m.Roles) == 0 {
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
	if removes || d.SafetyOnly {
		return nil
	}
	return declared.validateReceivers(m)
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
	if err := requireName("queue", o.DeadLetters, declared); err != nil {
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
