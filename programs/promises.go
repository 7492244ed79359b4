package programs

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"quorumlab/internal/checkers/consistency"
	"quorumlab/internal/text/names"
	"quorumlab/linearizability"
	"quorumlab/node"
)

// Deliveries checks at-least-once delivery: every acknowledged message must be received, and every
// received message must have been sent. Declare a Deliveries variable in the test function, and use
// it from clients and from programs that are functions. Each run starts with an empty copy.
//
//	var d programs.Deliveries
//	Step:  func(m *programs.Machine, _ *rand.Rand) error { return d.Send(m, publish) },
//	Check: d.Check, // the consumers call d.Receive
type Deliveries struct {
	set      growingSet
	received []string
}

// Send calls send with a new unique message, such as "m17". If send returns an error, the message
// may or may not be delivered, unless the error was wrapped by [NoEffect].
func (d *Deliveries) Send(m *Machine, send func(message string) error) error {
	return d.set.add(m, "m", send)
}

// Receive records that a consumer has received a message.
func (d *Deliveries) Receive(message string) {
	d.set.mu.Lock()
	defer d.set.mu.Unlock()
	d.received = append(d.received, message)
}

// Check verifies at-least-once delivery, waiting up to a minute for any missing messages to arrive.
func (d *Deliveries) Check(m *Machine) error {
	return eventually(func() error {
		d.set.mu.Lock()
		received := slices.Clone(d.received)
		d.set.mu.Unlock()
		r, h := d.set.check(map[string][]string{m.Name(): received})
		if r.Verdict == linearizability.VerdictOK {
			return nil
		}
		detail := "no message was acknowledged or received, so nothing was tested"
		if len(r.Anomalies) > 0 {
			a := r.Anomalies[0]
			detail = fmt.Sprintf("%q was received, but it was never sent, or its sender was told that the send had no effect", a.Element)
			if sent := h[a.Operations[0]]; a.Name == "lost" {
				detail = fmt.Sprintf("%s was acknowledged to %s, but never received (%d lost in total)", a.Element, sent.Client, a.Count)
			}
			return &node.Violation{Invariant: "At Least Once", Detail: detail}
		}
		return errors.New(detail)
	})
}

// Convergence checks that all replicas eventually contain the same set of elements. If clients add
// elements with Add, every replica must contain all acknowledged elements, and no element that was
// never added. Declare and use a Convergence in the same way as [Deliveries].
type Convergence struct{ set growingSet }

// Add calls add with a new unique element, such as "e17". Errors are interpreted as in
// [Deliveries.Send].
func (c *Convergence) Add(m *Machine, add func(element string) error) error {
	return c.set.add(m, "e", add)
}

// Check repeatedly reads the elements of each host, such as those in m.Servers(), until all hosts
// agree. It returns an error if they have not converged within a minute. The order of the elements
// is ignored.
func (c *Convergence) Check(hosts []string, read func(host string) (elements []string, err error)) error {
	broken := func(format string, values ...any) error {
		return &node.Violation{Invariant: "Convergence", Detail: fmt.Sprintf(format, values...)}
	}
	return eventually(func() error {
		reads := make(map[string][]string)
		for _, host := range hosts {
			elements, err := read(host)
			if err != nil {
				return fmt.Errorf("cannot read %s: %w", host, err)
			}
			reads[host] = slices.Compact(slices.Sorted(slices.Values(elements)))
		}
		r, h := c.set.check(reads)
		if added := len(h) > len(reads); added && len(r.Anomalies) > 0 {
			a := r.Anomalies[0]
			if a.Name == "lost" {
				return broken("%s is missing %s, although %s had already added or read it", h[a.Operations[1]].Client, a.Element, h[a.Operations[0]].Client)
			}
			return broken("%s contains %q, which no client added", h[a.Operations[0]].Client, a.Element)
		}
		for _, host := range hosts {
			if !slices.Equal(reads[host], reads[hosts[0]]) {
				first, other := fmt.Sprint(reads[hosts[0]]), fmt.Sprint(reads[host])
				return broken("%s contains %s, but %s contains %s", hosts[0], names.Contrast(first, other, 300), host, names.Contrast(other, first, 300))
			}
		}
		if len(hosts) == 0 || len(reads[hosts[0]]) == 0 {
			return errors.New("all replicas are empty, so nothing was tested")
		}
		return nil
	})
}

// eventually retries a check every second until it passes, and returns the last error if it has not
// passed within a minute.
func eventually(check func() error) error {
	for start := time.Now(); ; time.Sleep(time.Second) {
		if err := check(); err == nil || time.Since(start) >= time.Minute {
			return err
		}
	}
}

// growingSet records the history of a grow-only set. Its timestamps come from a logical clock that
// counts calls and returns, because the machines' clocks are not synchronised.
type growingSet struct {
	mu      sync.Mutex
	history []consistency.SetOperation
	clock   int64
}

func (s *growingSet) add(m *Machine, prefix string, add func(element string) error) error {
	s.mu.Lock()
	s.clock++
	i := len(s.history)
	element := fmt.Sprint(prefix, i+1)
	s.history = append(s.history, consistency.SetOperation{Element: element, Operation: consistency.Operation{Client: m.Name(), Call: s.clock, Outcome: linearizability.OutcomeUnknown}})
	s.mu.Unlock()

	err := add(element)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.clock++
	if o := &s.history[i]; err == nil {
		o.Return, o.Outcome = s.clock, linearizability.OutcomeOK
	} else if errors.As(err, new(noEffect)) {
		o.Return, o.Outcome = s.clock, linearizability.OutcomeFailed
	}
	return err
}

// check appends the final reads, which are keyed by reader, to a copy of the history. It returns
// the checker's report and the extended history.
func (s *growingSet) check(reads map[string][]string) (consistency.Report, []consistency.SetOperation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := slices.Clone(s.history)
	for _, reader := range slices.Sorted(maps.Keys(reads)) {
		h = append(h, consistency.SetOperation{Read: true, Final: true, Elements: reads[reader],
			Operation: consistency.Operation{Client: reader, Call: s.clock + 1, Return: s.clock + 2, Outcome: linearizability.OutcomeOK}})
	}
	return consistency.EventualSet(h), h
}
