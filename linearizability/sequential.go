package linearizability

import (
	"cmp"
	"slices"
	"time"
)

// CheckSequential checks whether a history is sequentially consistent (Lamport, "How to
// Make a Multiprocessor Computer That Correctly Executes Multiprocess Programs", 1979):
// whether all operations can be put into one order that explains every answer and keeps
// the order of each client. Unlike linearizability, it ignores the order in time
// between different clients. A service may therefore return old values, as long as each
// client sees time go forward. Every linearizable history is sequentially consistent.
// The arguments, errors and report are the same as for [Check].
//
// This check is much more expensive. Sequential consistency is not local: even if each
// key is sequentially consistent, all keys together may not be, so they must be checked
// together. The problem is NP-complete even for one register to which no value is
// written twice (Gibbons and Korach 1997), and no monitor is known.
//
// If monitors prove that a history is linearizable, the check takes O(n log n), with
// JudgeMonitor. Otherwise it needs a depth-first search, with JudgeSearch. The search
// remembers all states to avoid visiting one twice. For k clients with n operations
// each, there may be (n+1)^k of them, times the number of states of the service. Use a
// time limit.
func CheckSequential(m Model, h History, timeout time.Duration) (Report, error) {
	if err := m.checkArguments(h, timeout); err != nil {
		return Report{}, err
	}
	h = h.expandConsumes()
	clock := startBudget(timeout)
	report := Report{Judge: JudgeMonitor, Sequential: true, model: m, recorded: len(h)}
	proved, err := m.provedLinearizable(h)
	if err != nil {
		return Report{}, err
	}
	if proved {
		report.Verdict = VerdictOK
		return report, nil
	}
	report.Judge = JudgeSearch
	whole := part{whole: h, indexes: make([]int32, len(h))}
	for i := range whole.indexes {
		whole.indexes[i] = int32(i)
	}
	h = h.without(func(i int) bool {
		op := &h[i]
		return op.Outcome == OutcomeFailed || op.Outcome == OutcomeUnknown && op.isReadOnly()
	})
	report.Verdict, _ = m.searchSequential(h, clock)
	if report.Verdict == VerdictViolation {
		clock := startBudget(timeout)
		report.whole = whole
		report.Core = m.shrinkSequential(h, clock)
		if verdict, order := m.searchSequential(report.Core, clock); verdict == VerdictViolation {
			report.Order = order
		}
	}
	return report, nil
}

// provedLinearizable reports whether monitors find linearizations of all objects that
// keep the order of each client. They do, unless two operations of a client share an
// instant.
func (m Model) provedLinearizable(h History) (bool, error) {
	if m.monitor == nil || h.clientsTouch() {
		return false, nil
	}
	for _, p := range m.parts(h) {
		if found, err := m.runMonitor(p); err != nil || found.verdict != VerdictOK {
			return false, err
		}
	}
	return true, nil
}

// clientsTouch reports whether a client calls at the instant of its previous return.
func (h History) clientsTouch() bool {
	for _, operations := range h.byClient() {
		for k := 1; k < len(operations); k++ {
			if h[operations[k]].Call == h[operations[k-1]].Return {
				return true
			}
		}
	}
	return false
}

// byClient returns the operations of each client in order. If a client called two at
// the same instant, the one that let it continue first comes first; further ties keep
// the order of the history. If a client continued after an operation without an answer,
// that operation may take effect after the client's next ones, so it is listed
// separately.
func (h History) byClient() [][]int {
	numbers := make(map[int]int)
	var clients [][]int
	for i := range h {
		c, known := numbers[h[i].Client]
		if !known {
			c = len(clients)
			numbers[h[i].Client] = c
			clients = append(clients, nil)
		}
		clients[c] = append(clients[c], i)
	}
	for _, operations := range clients {
		slices.SortStableFunc(operations, func(a, b int) int {
			return cmp.Or(cmp.Compare(h[a].Call, h[b].Call), cmp.Compare(h[a].earliestNextCall(), h[b].earliestNextCall()))
		})
	}
	for c, operations := range clients {
		last := operations[len(operations)-1]
		clients[c] = slices.DeleteFunc(operations, func(i int) bool {
			abandoned := i != last && h[i].Outcome == OutcomeUnknown
			if abandoned {
				clients = append(clients, []int{i})
			}
			return abandoned
		})
	}
	return clients
}

// isReadOnly reports whether an operation never changes anything.
func (o *Operation) isReadOnly() bool {
	switch o.Input.(type) {
	case Read, Poll, Contains:
		return true
	}
	return false
}

// changedNothing reports whether an operation's answer shows that it changed nothing.
func (o *Operation) changedNothing() bool {
	switch o.Input.(type) {
	case Dequeue, Receive:
		return o.Output == nil
	}
	return o.isReadOnly() || o.Output == false
}

// shrinkSequential removes operations that can be removed whatever the order in time
// is. These are the units of Model.units, or, if those depend on the order in time,
// only operations that changed nothing.
func (m Model) shrinkSequential(h History, clock budget) History {
	violates := func(h History) bool {
		part := budget{limited: true, end: time.Now().Add(max(clock.share(shrinkAttempts), 1))}
		if !clock.limited {
			part = clock
		}
		verdict, _ := m.searchSequential(h, part)
		return !clock.spent() && verdict == VerdictViolation
	}
	h = slices.Clone(h)
	h.sortByCall()
	timeless := m
	dependsOnTime := func(op Operation) bool {
		_, takes := op.Input.(Dequeue)
		return op.Output == false || takes && op.Outcome == OutcomeUnknown
	}
	if slices.ContainsFunc(h, dependsOnTime) {
		timeless.units = separateUnits(func(h History) []bool {
			readOnly := make([]bool, len(h))
			for i := range h {
				readOnly[i] = h[i].Outcome == OutcomeOK && h[i].changedNothing()
			}
			return readOnly
		})
	}
	return timeless.removeUnits(h, violates)
}
