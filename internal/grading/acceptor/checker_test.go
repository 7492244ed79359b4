package acceptor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/wal"
	"quorumlab/node"
	"quorumlab/paxos/synod"
)

// student is an acceptor with the same helpers as the exercise's skeleton. The solution's hooks may
// handle a request themselves, and return true if they did.
type student struct {
	solution
	env      node.Env
	log      *wal.Log
	promised synod.Number
	accepted synod.Proposal
	attempts int
}

type solution struct {
	prepare func(a *student, n synod.Number) bool
	accept  func(a *student, p synod.Proposal) bool
	restart func(a *student)
	// waits makes a Nack wait for the disk too.
	waits bool
}

func (s solution) checker() *Checker {
	newAcceptor := func(env node.Env) node.Handler { return &student{solution: s, env: env} }
	return NewChecker(newAcceptor, testflags.Amount(50, 500))
}

func (a *student) Start() {
	log, records, err := wal.Open(a.env, "acceptor")
	if err != nil {
		panic(err)
	}
	a.log = log
	if len(records) > 0 {
		a.accepted = synod.Proposal{}
		// The value is missing if nothing has been accepted.
		_, _ = fmt.Sscan(string(records[len(records)-1]), &a.promised, &a.accepted.Number, &a.accepted.Value)
		if a.restart != nil {
			a.restart(a)
		}
	}
	a.log.Flush()
}

// Receive follows the pseudocode of MIT's 6.824 unless a hook handles the request.
func (a *student) Receive(_ node.ID, message node.Message) {
	defer a.log.Flush()
	switch m := message.(type) {
	case synod.Prepare:
		switch {
		case a.prepare != nil && a.prepare(a, m.Number):
		case m.Number > a.promised:
			a.promised = m.Number
			a.persist()
			a.promise(m.Number)
		default:
			a.nack(m.Number, a.promised)
		}
	case synod.Accept:
		switch p := m.Proposal; {
		case a.accept != nil && a.accept(a, p):
		case p.Number >= a.promised:
			a.promised, a.accepted = p.Number, p
			a.persist()
			a.confirm(p)
		default:
			a.nack(p.Number, a.promised)
		}
	}
}

func (a *student) Timeout(node.Timer) {}

func (a *student) Synced(s node.Sync, err error) {
	if err := a.log.Synced(s, err); err != nil {
		panic(err)
	}
}

// The following helpers return true, so that a hook can use one as its result.

func (a *student) persist() bool {
	return a.log.Append(fmt.Appendf(nil, "%d %d %s", a.promised, a.accepted.Number, a.accepted.Value)) == nil
}

func (a *student) promise(n synod.Number) bool {
	a.log.Send(proposerOf(n), synod.Promise{Number: n, Accepted: a.accepted})
	return true
}

func (a *student) confirm(p synod.Proposal) bool {
	a.log.Send(proposerOf(p.Number), synod.Accepted{Proposal: p})
	return true
}

func (a *student) nack(n, promised synod.Number) bool {
	send := a.env.Send
	if a.waits {
		send = a.log.Send
	}
	send(proposerOf(n), synod.Nack{Number: n, Promised: promised})
	return true
}

// mistakes returns the names of the checks that fail, and their reports.
func mistakes(c *Checker) (failed, report string) {
	var names []string
	for _, check := range []struct {
		name string
		run  func() error
	}{
		{"OneAttempt", c.OneAttempt}, {"Progress", c.Progress}, {"Safety", c.Safety}, {"Crashes", c.Crashes}, {"SlowDisk", c.SlowDisk},
	} {
		if err := check.run(); err != nil {
			names = append(names, check.name)
			report += err.Error() + "\n"
		}
	}
	return strings.Join(names, " "), report
}

// Correct acceptors differ in how they treat a duplicate, and in whether accepting a proposal affects
// lower numbers.
var (
	prepareStyles = map[string]func(*student, synod.Number) bool{
		"rejects a duplicate": nil,
		"ignores a duplicate": func(a *student, n synod.Number) bool { return n == a.promised },
		"repeats its promise": func(a *student, n synod.Number) bool { return n == a.promised && a.promise(n) },
		"rejects a number that it has accepted": func(a *student, n synod.Number) bool {
			return n <= a.accepted.Number && a.nack(n, max(a.promised, a.accepted.Number))
		},
	}
	acceptStyles = map[string]func(*student, synod.Proposal) bool{
		"promises by accepting":      nil,
		"follows phase 2b literally": keepHighest,
		"rejects a lower proposal": func(a *student, p synod.Proposal) bool {
			if p.Number < a.accepted.Number {
				return a.nack(p.Number, a.accepted.Number)
			}
			return keepHighest(a, p)
		},
		"confirms a duplicate even if it is stale": func(a *student, p synod.Proposal) bool { return p == a.accepted && a.confirm(p) },
		"ignores a duplicate":                      func(a *student, p synod.Proposal) bool { return p == a.accepted },
		"persists the promise first": func(a *student, p synod.Proposal) bool {
			a.promised = max(a.promised, p.Number)
			a.persist()
			return false
		},
	}
)

func keepHighest(a *student, p synod.Proposal) bool {
	if p.Number < a.promised {
		return false
	}
	if p.Number > a.accepted.Number {
		a.accepted = p
		a.persist()
	}
	return a.confirm(p)
}

func TestReferenceAcceptorPasses(t *testing.T) {
	testflags.OnlySlow(t)
	config := synod.Config{Proposers: []node.ID{1, 2, 3}, Acceptors: []node.ID{4, 5, 6}, Patience: 1, Backoff: 1}
	c := NewChecker(func(env node.Env) node.Handler { return synod.NewAcceptor(env, config) }, 50)
	failed, report := mistakes(c)
	assert.Empty(t, failed, report)
	assert.Empty(t, c.Warning())
}

func TestEveryCombinationOfCorrectStylesPasses(t *testing.T) {
	testflags.OnlyExhaustive(t)
	for prepareName, prepare := range prepareStyles {
		for acceptName, accept := range acceptStyles {
			for _, waits := range []bool{false, true} {
				c := solution{prepare: prepare, accept: accept, waits: waits}.checker()
				failed, report := mistakes(c)
				assert.Empty(t, failed, "%s, %s: %s", prepareName, acceptName, report)
				assert.Empty(t, c.Warning(), "%s, %s", prepareName, acceptName)
			}
		}
	}
}

func TestEachMistakeFailsOneCheck(t *testing.T) {
	testflags.OnlySlow(t)
	for name, c := range map[string]struct {
		solution
		failed, report string
	}{
		"keeps its first value": {solution{accept: func(a *student, p synod.Proposal) bool {
			return a.accepted.Number != 0 && a.accepted.Value != p.Value && a.nack(p.Number, a.promised)
		}}, "Progress", "receives Accept(1.2=v2) from S2; it sends Nack(1.2, promised 1.2) to S2"},
		"ignores the same value with a higher number": {solution{accept: func(a *student, p synod.Proposal) bool {
			return p.Number >= a.promised && p.Value == a.accepted.Value
		}}, "Progress", "with Accepted(1.2=v1)"},
		"promises only a higher round": {solution{prepare: func(a *student, n synod.Number) bool {
			return n/numbersPerRound == a.promised/numbersPerRound && a.nack(n, a.promised)
		}}, "Progress", "rejects Prepare(1.2), although it has not seen a higher number"},
		"compares numbers as text": {solution{prepare: func(a *student, n synod.Number) bool {
			return n.String() < a.promised.String() && a.nack(n, a.promised)
		}}, "Progress", "although it has not seen a higher number"},
		"gives up after eight attempts": {solution{prepare: func(a *student, n synod.Number) bool {
			a.attempts++
			return a.attempts > 8 && n > a.promised
		}}, "Progress", "with a Promise for"},
		"sends a Nack as well as its second promise": {solution{prepare: func(a *student, n synod.Number) bool {
			if a.promised != 0 && n > a.promised {
				a.nack(n, a.promised)
			}
			return false
		}}, "Progress", "rejects Prepare(1.2)"},
		"ignores a stale Accept once it has a value": {solution{accept: func(a *student, p synod.Proposal) bool {
			return p.Number < a.promised && a.accepted.Number != 0
		}}, "Progress", "with Nack("},
		"exaggerates in its Nack for a duplicate": {solution{prepare: func(a *student, n synod.Number) bool {
			return n == a.promised && a.nack(n, 1<<63)
		}}, "Progress", "but no request had the number"},
		"keeps the old number for the same value": {solution{accept: func(a *student, p synod.Proposal) bool {
			return p.Number >= a.promised && p.Value == a.accepted.Value && a.confirm(p)
		}}, "Safety", "reports 1.1=v1, although it has accepted 1.2=v1"},
		"reports its value with the promised number": {solution{prepare: func(a *student, n synod.Number) bool {
			if n > a.promised && a.accepted.Number != 0 {
				a.accepted.Number = a.promised
			}
			return false
		}}, "Safety", "which was never proposed"},
		"confirms its value with the promised number": {solution{accept: func(a *student, p synod.Proposal) bool {
			if p.Number < a.promised {
				a.confirm(synod.Proposal{Number: a.promised, Value: p.Value})
			}
			return false
		}}, "Safety", "accepts 1.2=v1, which was never proposed"},
		"raises its promise after persisting": {solution{accept: func(a *student, p synod.Proposal) bool {
			if p.Number < a.promised {
				return false
			}
			a.accepted = p
			a.persist()
			a.promised = p.Number
			return a.confirm(p)
		}}, "Crashes", `the acceptor's promise for 2.1 reports 1.1=v1, although it has accepted 1.2=v2; the run consists of these steps:
the acceptor receives Accept(1.2=v2) from S2; it sends Accepted(1.2=v2) to S2
the acceptor crashes and restarts
the acceptor receives Accept(1.1=v1) from S1; it sends Accepted(1.1=v1) to S1
the acceptor receives Prepare(2.1) from S1; it sends Promise(2.1, accepted 1.1=v1) to S1
`},
		"rejects everything after a restart": {solution{restart: func(a *student) { a.promised = 1 << 63 }}, "Crashes", "crashes and restarts"},
		"panics in a restart":                {solution{restart: func(*student) { panic("no luck") }}, "Crashes", "panic: no luck"},
		"repeats its promise before the sync": {solution{prepare: func(a *student, n synod.Number) bool {
			if n == a.promised {
				a.env.Send(proposerOf(n), synod.Promise{Number: n, Accepted: a.accepted})
			}
			return n == a.promised
		}}, "SlowDisk", "loses its unsynced writes"},
		"erases its value in the first of two records": {solution{prepare: func(a *student, n synod.Number) bool {
			if accepted := a.accepted; n > a.promised {
				a.accepted = synod.Proposal{}
				a.persist()
				a.accepted = accepted
			}
			return false
		}}, "SlowDisk", "loses only its last unsynced write"},
	} {
		t.Run(name, func(t *testing.T) {
			failed, report := mistakes(c.checker())
			assert.Equal(t, c.failed, failed, report)
			assert.Contains(t, report, c.report)
		})
	}
}

func TestOneAttemptChecksEachReply(t *testing.T) {
	for want, s := range map[string]solution{
		"does not reply to S1's Prepare(1.1) with a Promise for 1.1": {prepare: func(a *student, n synod.Number) bool { return a.promise(n + numbersPerRound) }},
		"rejects Accept(1.1=v1)":                 {accept: func(a *student, p synod.Proposal) bool { return p.Number <= a.promised && a.nack(p.Number, a.promised) }},
		"accepts 1.1=, which was never proposed": {accept: func(a *student, p synod.Proposal) bool { return a.confirm(synod.Proposal{Number: p.Number}) }},
		"which was never proposed": {prepare: func(a *student, n synod.Number) bool {
			a.accepted.Number = n
			return false
		}},
		"it sends Accepted(1.1=v1) to S4": {accept: func(a *student, p synod.Proposal) bool {
			a.env.Send(a.env.ID(), synod.Accepted{Proposal: p})
			return true
		}},
		"it sends a *synod.Promise to S1": {prepare: func(a *student, n synod.Number) bool {
			a.env.Send(proposerOf(n), &synod.Promise{Number: n})
			return true
		}},
	} {
		assert.ErrorContains(t, s.checker().OneAttempt(), want)
	}
}

// An acceptor that accepts only the number that it promised is safe and live, so it keeps its points.
func TestRejectingAnUnpromisedProposalIsOnlyAWarning(t *testing.T) {
	testflags.OnlySlow(t)
	c := solution{accept: func(a *student, p synod.Proposal) bool { return p.Number != a.promised && a.nack(p.Number, a.promised) }}.checker()
	failed, report := mistakes(c)
	require.Empty(t, failed, report)
	assert.Contains(t, c.Warning(), "does not reply to S1's Accept(1.1=v1) with Accepted(1.1=v1)")
}
