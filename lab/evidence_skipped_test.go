package lab

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// omission is a set of optional methods and fields that a test server does not provide.
type omission uint

const (
	noLeads omission = 1 << iota
	noStatus
	noDamaged
	noTerm
	noApplied
	noMembers
	hiddenMachine // the executor cannot report the state machine
	ownMachine    // the server ignores the state machine that it is passed
	allOmissions
)

// flawedCopier is a copier that exposes its state, and has at most one bug. The bug is named after
// the check that should find it.
type flawedCopier struct {
	copier
	omits omission
	bug   string
}

// neverApplies is a bug in which the followers apply no commands, so the "Left Behind" check fails.
const neverApplies = "never applies"

func (c *flawedCopier) Receive(from node.ID, m node.Message) {
	if batch, isCopy := m.(copied); isCopy {
		switch {
		case c.bug == neverApplies, c.bug == leftBehind && c.env.ID() == 3 && c.applied > 2:
			return
		case c.bug == ReplicasAgree && c.env.ID() == 3:
			batch.requests = slices.Clone(batch.requests)
			slices.Reverse(batch.requests[:min(len(batch.requests), 4)])
			m = batch
		}
	}
	c.copier.Receive(from, m)
}

func (c *flawedCopier) Leads() (uint64, bool) {
	return 1, c.env.ID() == 1 || c.bug == OneLeaderPerTerm && c.env.ID() == 2
}

func (c *flawedCopier) Damaged() bool { return c.bug == DamageHasACause }

func (c *flawedCopier) Status() (s node.Status) {
	if c.omits&noTerm == 0 {
		s.Term = 1
	}
	if c.omits&noApplied == 0 {
		s.Applied = uint64(c.applied + len(c.log))
	}
	if c.omits&noMembers == 0 {
		s.Members = []node.ID{1, 2, 3}
	}
	return s
}

// opaque forwards Receive, and hides the server's optional methods.
type opaque struct {
	receive func(node.ID, node.Message)
}

func (opaque) Start()                                 {}
func (opaque) Timeout(node.Timer)                     {}
func (opaque) Synced(node.Sync, error)                {}
func (o opaque) Receive(from node.ID, m node.Message) { o.receive(from, m) }

type (
	leadsFunc   func() (uint64, bool)
	statusFunc  func() node.Status
	damagedFunc func() bool
)

func (f leadsFunc) Leads() (uint64, bool) { return f() }
func (f statusFunc) Status() node.Status  { return f() }
func (f damagedFunc) Damaged() bool       { return f() }

// exposing returns a handler for c that has only the methods that c does not omit.
func (c *flawedCopier) exposing() node.Handler {
	b := opaque{receive: c.Receive}
	l, s, d := leadsFunc(c.Leads), statusFunc(c.Status), damagedFunc(c.Damaged)
	return [...]node.Handler{
		0: &struct {
			opaque
			leadsFunc
			statusFunc
			damagedFunc
		}{b, l, s, d},
		noLeads: &struct {
			opaque
			statusFunc
			damagedFunc
		}{b, s, d},
		noStatus: &struct {
			opaque
			leadsFunc
			damagedFunc
		}{b, l, d},
		noDamaged: &struct {
			opaque
			leadsFunc
			statusFunc
		}{b, l, s},
		noLeads | noStatus: &struct {
			opaque
			damagedFunc
		}{b, d},
		noLeads | noDamaged: &struct {
			opaque
			statusFunc
		}{b, s},
		noStatus | noDamaged: &struct {
			opaque
			leadsFunc
		}{b, l},
		noLeads | noStatus | noDamaged: &b,
	}[c.omits&(noLeads|noStatus|noDamaged)]
}

func runFlawedCopier(omits omission, bug string) *Result {
	p := Protocol{Name: "mine", Guarantees: Guarantees{RepairsDisks: true}}
	p.Server = func(_ []node.ID, machine func() rsm.StateMachine, _ Settings) node.Factory {
		if omits&ownMachine != 0 {
			machine = func() rsm.StateMachine { return rsm.NewKeyValue() }
		}
		return func(env node.Env) node.Handler {
			if omits&hiddenMachine != 0 {
				env = struct{ node.Env }{env}
			}
			server := copier{env: env, executor: rsm.NewExecutor(env, machine()), resends: true}
			return (&flawedCopier{server, omits, bug}).exposing()
		}
	}
	s := Scenario{
		Servers: 3, Duration: 2 * time.Second, Settle: 100 * time.Millisecond, Clients: []Load{{Sessions: 1, Think: 50 * time.Millisecond}},
		Schedule: sim.Schedule{sim.Partition{Span: sim.Between(time.Microsecond, 400*time.Millisecond), Side: "S3", Other: "S1"}},
	}
	return Run(s, p, 1)
}

// skippedIn returns the checks that a run's notes list as not performed.
func skippedIn(r *Result) (checks []string) {
	for note := range r.Evidence().Notes {
		if name, _, found := strings.Cut(note, " check was not performed"); found {
			checks = append(checks, strings.TrimPrefix(name, "The "))
		}
	}
	return checks
}

// For every combination of optional methods and fields, each bug is either found, or its check is
// listed as not performed and is not claimed to have held.
func TestNoCheckIsSkippedSilently(t *testing.T) {
	testflags.OnlySlow(t)
	for omits := range allOmissions {
		if omits&noStatus != 0 && omits&(noTerm|noApplied|noMembers) != 0 {
			continue
		}
		correct := runFlawedCopier(omits, "")
		require.Equal(t, linearizability.VerdictOK, correct.Verdict, "omits %08b: %s", omits, correct.Violation)
		for _, bug := range []string{OneLeaderPerTerm, DamageHasACause, ReplicasAgree, leftBehind, neverApplies} {
			r := runFlawedCopier(omits, bug)
			check, name := strings.Replace(bug, neverApplies, leftBehind, 1), fmt.Sprintf("omits %08b, bug %q", omits, bug)
			if r.Verdict != linearizability.VerdictOK {
				require.Equal(t, check, r.Failure.Invariant, name)
				require.NotContains(t, skippedIn(correct), check, name)
				continue
			}
			require.Contains(t, skippedIn(r), check, name)
			require.NotContains(t, r.Evidence().Invariants, check, name)
		}
	}
}

func TestCatchUpCheckWorksWithIncompleteStatus(t *testing.T) {
	assert.Equal(t, leftBehind, runFlawedCopier(noMembers, neverApplies).Failure.Invariant)
	assert.Equal(t, leftBehind, runFlawedCopier(noMembers|noApplied, leftBehind).Failure.Invariant)
	assert.Empty(t, skippedIn(runFlawedCopier(noMembers|noApplied, "")))
}

// withoutMembers is a server whose Status omits Members.
type withoutMembers struct {
	node.Handler
	node.Leader
	node.PaceReporter
}

func (s withoutMembers) Status() node.Status {
	status := s.Handler.(node.StatusReporter).Status()
	status.Members = nil
	return status
}

// A correct protocol that changes its membership but does not report it must not fail the checks
// that need the membership.
func TestChecksAreSkippedIfMembershipIsUnreported(t *testing.T) {
	testflags.OnlySlow(t)
	p := Protocol{Name: "mine", Guarantees: Guarantees{ChangesMembers: true}}
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, s Settings) node.Factory {
		return func(env node.Env) node.Handler {
			h := Raft.Server(servers, machine, s)(env)
			return withoutMembers{h, h.(node.Leader), h.(node.PaceReporter)}
		}
	}
	s := Scenario{Servers: 3, Spares: 1, Duration: 2 * time.Second, Changes: Changes{Every: 300 * time.Millisecond, Insist: true}}
	r := Run(s, p, 1)
	require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
	assert.ElementsMatch(t, []string{leftBehind, administratorCheck, "Pace"}, skippedIn(r))

	s.Spares, s.Changes = 0, Changes{}
	assert.Empty(t, skippedIn(Run(s, p, 1)))
}

// brokenStatus is a server whose Status method panics once the server has received a message.
type brokenStatus struct {
	opaque
	received *bool
}

func (s brokenStatus) Status() node.Status {
	if *s.received {
		panic("inconsistent state")
	}
	return node.Status{}
}

func TestPanicInStatusDoesNotHideOriginalFailure(t *testing.T) {
	p := implementation(func(node.Env) node.Handler {
		received := new(bool)
		return brokenStatus{opaque{receive: func(node.ID, node.Message) {
			*received = true
			panic("the bug")
		}}, received}
	}, nil)
	assert.Contains(t, Run(Scenario{Servers: 3}, p, 1).Violation, "the bug")
}
