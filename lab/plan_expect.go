package lab

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/lab/internal/expect"
	"quorumlab/lab/internal/options"
	"quorumlab/sim"
)

// Expectation is a claim about each run of a [Scenario]. A run that breaks it is a violation. If nothing puts it to
// the test, there is no verdict.
//
// A span includes its start, but not its end. One without an end lasts until the clients stop.
//
// A role such as sim.Leader means the servers that the last fault with this role has hit. So after a crash of
// the leader, sim.Leader is the crashed server, and sim.Followers are the others. Likewise, sim.Majority is the rest of
// a fault's minority. If no fault names the leader, it is the one at the start of the span. See also [sim.HitBy].
type Expectation struct {
	text    string // it follows the word "expected", and identifies the expectation in a replay
	scope   scope
	span    sim.Span
	servers sim.Target    // or empty
	limit   time.Duration // within which clients need their answers, or zero
	invalid error

	asksServers bool // see run_probes.go
	needsLag    bool // it compares the servers at the end of its span with those a little earlier
	check       func(r *Result, seen *expect.Run) expect.Outcome

	aboutEffects bool // of a queue's handlers
	isCheck      bool // a function of the user's
	needsGoodEnd bool // each message must be acknowledged or rejected
}

// scope says for which runs an expectation is meant, and so what shrinking may change.
type scope uint8

const (
	anyRun   scope = iota // like an invariant
	thisSpan              // these faults and servers, with any clients
	thisRun               // these clients too
)

// String returns the claim, such as "no answers from S1 or S2 between 1 s and 4 s".
func (e Expectation) String() string { return e.text }

func (e Expectation) class() Class { return Class{Expected, visible(e.text)} }

func (e Expectation) isTimed() bool { return e.scope == thisSpan }

// AnswersWithin expects that each request that is made in a span gets its answer within a limit, including its
// retries. A refusal is no answer. The requests of a queue or log are the messages that wait for a confirmation.
func AnswersWithin(span sim.Span, limit time.Duration) Expectation {
	return Expectation{
		text:    fmt.Sprintf("answers within %s %s", expect.Time(limit), expect.Span(span)),
		scope:   thisSpan,
		span:    span,
		limit:   limit,
		invalid: cmp.Or(validateSpan(span), validatePositive("the limit", limit)),
		check:   func(_ *Result, seen *expect.Run) expect.Outcome { return seen.AnswersWithin(span, limit) },
	}
}

// NoAnswersFrom expects that during a span, some servers answer no request that is made in it. They may refuse it, or
// name another server. Clients soon avoid such servers, so the run is repeated with one more client, which asks them all.
func NoAnswersFrom(span sim.Span, servers sim.Target) Expectation {
	return Expectation{
		text:        fmt.Sprintf("no answers from %s %s", expect.Target(servers, "or"), expect.Span(span)),
		scope:       thisSpan,
		span:        span,
		servers:     servers,
		invalid:     cmp.Or(validateSpan(span), validateServers(servers)),
		asksServers: true,
		check:       func(_ *Result, seen *expect.Run) expect.Outcome { return seen.NoAnswersFrom(span, servers) },
	}
}

// LeaderCount expects that at each moment of a span, exactly so many of some servers consider themselves the leader.
// A paused leader still does. The servers must implement [node.Leader].
func LeaderCount(span sim.Span, servers sim.Target, count int) Expectation {
	x := Expectation{
		text:    fmt.Sprintf("%s among %s %s", names.Count(count, "leader"), expect.Target(servers, "and"), expect.Span(span)),
		scope:   thisSpan,
		span:    span,
		servers: servers,
		invalid: cmp.Or(validateSpan(span), validateServers(servers)),
		check:   func(_ *Result, seen *expect.Run) expect.Outcome { return seen.LeaderCount(span, servers, count) },
	}
	if count < 0 {
		x.invalid = errors.New("the count is negative; want 0 or more")
	}
	return x
}

// LeaderStays expects that there is a leader at the start of a span, that it stays, and that no server wins an
// election. The servers must implement [node.Leader].
func LeaderStays(span sim.Span) Expectation {
	return Expectation{
		text:    "the same leader " + expect.Span(span),
		scope:   thisSpan,
		span:    span,
		invalid: validateSpan(span),
		check:   func(_ *Result, seen *expect.Run) expect.Outcome { return seen.LeaderStays(span) },
	}
}

// CaughtUpBy expects that at a moment, some servers run and have caught up. Under load, followers always lag a little. So
// they need only have applied what any server had applied one election timeout and one request earlier. The servers
// must report Applied in their [node.Status].
func CaughtUpBy(deadline time.Duration, servers sim.Target) Expectation {
	return Expectation{
		text:     fmt.Sprintf("%s to have caught up by %s", expect.Target(servers, "and"), expect.Time(deadline)),
		scope:    thisSpan,
		span:     sim.Between(deadline, deadline),
		servers:  servers,
		invalid:  cmp.Or(validatePositive("the moment", deadline), validateServers(servers)),
		needsLag: true,
		check: func(r *Result, seen *expect.Run) expect.Outcome {
			return seen.CaughtUp(r.plan.lagBefore(deadline), deadline, servers)
		},
	}
}

// lagBefore returns the time whose entries a healthy follower has applied by a moment.
func (p *plan) lagBefore(deadline time.Duration) time.Duration {
	timeout, _ := options.Timeouts(p.Settings)
	answer, _ := p.responseTimes()
	return max(0, deadline-timeout-answer).Truncate(time.Millisecond)
}

func validateSpan(span sim.Span) error {
	start, end := span.Window()
	switch {
	case start < 0, end != 0 && end <= start:
		return errors.New("the span is empty or negative; want a start and a later end, such as sim.Between(time.Second, 4*time.Second)")
	case end != 0:
		return validatePositive("the end", end)
	case start != 0:
		return validatePositive("the start", start)
	}
	return nil
}

// validatePositive also refuses a number that lacks its unit.
func validatePositive(what string, d time.Duration) error {
	if d < earliestEnd || d > time.Hour {
		return fmt.Errorf("%s is %v; want a time from %v to 1h, such as 500*time.Millisecond", what, d, earliestEnd)
	}
	return nil
}

func validateServers(servers sim.Target) error {
	isTarget := sim.Schedule{sim.Pause{Target: servers}}.Validate() == nil
	if !isTarget || servers.Includes(sim.Clients) {
		return fmt.Errorf("%q are no servers; want names such as S1+S2, or a role such as leader", servers)
	}
	return nil
}

// validateExpectations returns an error for the first one that is invalid, or names a server that the run lacks.
func (p *plan) validateExpectations() error {
	for i, x := range p.expectations {
		if x.check == nil {
			return fmt.Errorf("expectation %d is empty; make it with a function such as lab.AnswersWithin", i+1)
		}
		if x.invalid != nil {
			return fmt.Errorf("expectation %d (%q): %w", i+1, x, x.invalid)
		}
		if named, _ := x.servers.Machines(); len(named) > 0 && int(slices.Max(named)) > p.Servers+p.Spares {
			return fmt.Errorf("expectation %d (%q): %s is no server; want S1 to S%d", i+1, x, sim.Name(slices.Max(named)), p.Servers+p.Spares)
		}
	}
	return nil
}
