package acceptor

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"quorumlab/docs/exercises/grading"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/wal"
	"quorumlab/node"
	"quorumlab/paxos/synod"
)

// answer is an acceptor with pluggable handlers, used to model student solutions. It does not
// depend on acceptor.go, because students may change everything in that file except New.
type answer struct {
	env      node.Env
	log      *wal.Log
	promised synod.Number
	accepted synod.Proposal
	prepare  func(a *answer, from node.ID, m synod.Prepare)
	accept   func(a *answer, from node.ID, m synod.Accept)
}

func (a *answer) send(to node.ID, m node.Message)            { a.env.Send(to, m) }
func (a *answer) sendWhenDurable(to node.ID, m node.Message) { a.log.Send(to, m) }

func (a *answer) persist(promised synod.Number, accepted synod.Proposal) {
	if err := a.log.Append(fmt.Appendf(nil, "%d %d %s", promised, accepted.Number, accepted.Value)); err != nil {
		a.env.Exit(err)
	}
}

// Start implements node.Handler.
func (a *answer) Start() {
	log, records, err := wal.Open(a.env, "acceptor")
	if err != nil {
		a.env.Exit(err)
		return
	}
	a.log = log
	for _, record := range records {
		// The value is missing from the record if no proposal has been accepted.
		if n, err := fmt.Sscanf(string(record), "%d %d %s", &a.promised, &a.accepted.Number, &a.accepted.Value); n < 2 {
			a.env.Exit(err)
		}
	}
	a.log.Flush()
}

// Receive implements node.Handler.
func (a *answer) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case synod.Prepare:
		a.prepare(a, from, m)
	case synod.Accept:
		a.accept(a, from, m)
	}
	a.log.Flush()
}

// Timeout implements node.Handler.
func (a *answer) Timeout(node.Timer) {}

// Synced implements node.Handler.
func (a *answer) Synced(s node.Sync, err error) {
	if err := a.log.Synced(s, err); err != nil {
		a.env.Exit(err)
	}
}

// prepareByTheBook and acceptByTheBook implement the two rules quoted in README.md literally.

func prepareByTheBook(a *answer, from node.ID, m synod.Prepare) {
	if m.Number <= a.promised {
		a.send(from, synod.Nack{Number: m.Number, Promised: a.promised})
		return
	}
	a.promised = m.Number
	a.persist(a.promised, a.accepted)
	a.sendWhenDurable(from, synod.Promise{Number: m.Number, Accepted: a.accepted})
}

func acceptByTheBook(a *answer, from node.ID, m synod.Accept) {
	if m.Proposal.Number < a.promised {
		a.send(from, synod.Nack{Number: m.Proposal.Number, Promised: a.promised})
		return
	}
	a.accepted = higher(a.accepted, m.Proposal)
	a.persist(a.promised, a.accepted)
	a.sendWhenDurable(from, synod.Accepted(m))
}

func higher(a, b synod.Proposal) synod.Proposal {
	if a.Number > b.Number {
		return a
	}
	return b
}

// The following functions are alternative correct solutions.

func prepareAgain(a *answer, from node.ID, m synod.Prepare) {
	if m.Number == a.promised {
		a.sendWhenDurable(from, synod.Promise{Number: m.Number, Accepted: a.accepted})
		return
	}
	prepareByTheBook(a, from, m)
}

func prepareOnce(a *answer, from node.ID, m synod.Prepare) {
	if m.Number != a.promised {
		prepareByTheBook(a, from, m)
	}
}

func acceptAsPromise(a *answer, from node.ID, m synod.Accept) {
	if m.Proposal.Number >= a.promised {
		a.promised, a.accepted = m.Proposal.Number, m.Proposal
	}
	acceptByTheBook(a, from, m)
}

func acceptNothingLower(a *answer, from node.ID, m synod.Accept) {
	if m.Proposal.Number < a.accepted.Number {
		a.send(from, synod.Nack{Number: m.Proposal.Number, Promised: a.accepted.Number})
		return
	}
	acceptByTheBook(a, from, m)
}

func student(prepare func(*answer, node.ID, synod.Prepare), accept func(*answer, node.ID, synod.Accept)) maker {
	return func(env node.Env, _ synod.Config) node.Handler {
		return &answer{env: env, prepare: prepare, accept: accept}
	}
}

// TestGaps checks that the unmodified skeleton earns less than half of the points.
func TestGaps(t *testing.T) {
	grading.NotNow(t)
	source, err := os.ReadFile("acceptor.go")
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(source), "// GAP") {
		if earned, most := grading.Grade(parts(New, 1000)).Points(); earned >= most/2 {
			t.Errorf("the skeleton earns %d of %d points; want less than half", earned, most)
		}
	}
}

// TestRightAnswers checks that every correct solution earns full points.
func TestRightAnswers(t *testing.T) {
	testflags.OnlySlow(t)
	grading.NotNow(t)
	for name, make := range map[string]maker{
		"Quorumlab's own":                func(env node.Env, config synod.Config) node.Handler { return synod.NewAcceptor(env, config) },
		"by the book":                    student(prepareByTheBook, acceptByTheBook),
		"responds to a repeated Prepare": student(prepareAgain, acceptByTheBook),
		"ignores a repeated Prepare":     student(prepareOnce, acceptByTheBook),
		"accepting implies a promise":    student(prepareAgain, acceptAsPromise),
		"never accepts a lower proposal": student(prepareByTheBook, acceptNothingLower),
	} {
		t.Run(name, func(t *testing.T) {
			if r := grading.Grade(parts(make, 2000)); !r.Done() {
				t.Error(r)
			}
		})
	}
}

// TestSubtleAnswers checks the score of solutions that never choose two values in the small systems.
func TestSubtleAnswers(t *testing.T) {
	testflags.OnlySlow(t)
	grading.NotNow(t)
	for part, accept := range map[string]func(a *answer, from node.ID, m synod.Accept){
		"refuses": func(a *answer, from node.ID, m synod.Accept) { // never accepts a second value
			if a.accepted.Number != 0 && a.accepted.Value != m.Proposal.Value {
				a.send(from, synod.Nack{Number: m.Proposal.Number, Promised: a.promised})
				return
			}
			acceptAsPromise(a, from, m)
		},
		"crash": func(a *answer, from node.ID, m synod.Accept) { // raises its promise after persisting
			if m.Proposal.Number < a.promised {
				a.send(from, synod.Nack{Number: m.Proposal.Number, Promised: a.promised})
				return
			}
			a.accepted = m.Proposal
			a.persist(a.promised, a.accepted)
			a.promised = m.Proposal.Number
			a.sendWhenDurable(from, synod.Accepted(m))
		},
	} {
		for _, m := range grading.Grade(parts(student(prepareByTheBook, accept), 1000)) {
			if failed := m.Wrong != ""; failed != (m.Part.Name == part) {
				t.Errorf("only %s must fail, but the result of %s is %q", part, m.Part.Name, m.Wrong)
			}
		}
	}
}

// TestWrongAnswers checks that each buggy solution fails the expected part, and that the report
// shows two different values being chosen.
func TestWrongAnswers(t *testing.T) {
	testflags.OnlySlow(t)
	grading.NotNow(t)
	for name, c := range map[string]struct {
		prepare func(a *answer, from node.ID, m synod.Prepare)
		accept  func(a *answer, from node.ID, m synod.Accept)
		part    string
	}{
		"promises everything": {part: "two-proposers", prepare: func(a *answer, from node.ID, m synod.Prepare) {
			a.promised = m.Number
			a.persist(a.promised, a.accepted)
			a.sendWhenDurable(from, synod.Promise{Number: m.Number, Accepted: a.accepted})
		}},
		"keeps no promise": {part: "two-proposers", accept: func(a *answer, from node.ID, m synod.Accept) {
			a.accepted = m.Proposal
			a.persist(a.promised, a.accepted)
			a.sendWhenDurable(from, synod.Accepted(m))
		}},
		"does not report": {part: "two-proposers", prepare: func(a *answer, from node.ID, m synod.Prepare) {
			if m.Number > a.promised {
				a.promised = m.Number
				a.persist(a.promised, a.accepted)
				a.sendWhenDurable(from, synod.Promise{Number: m.Number})
			}
		}},
		"reports the last instead of the highest": {part: "another-attempt", accept: func(a *answer, from node.ID, m synod.Accept) {
			if m.Proposal.Number >= a.promised {
				a.accepted = m.Proposal
				a.persist(a.promised, a.accepted)
				a.sendWhenDurable(from, synod.Accepted(m))
			}
		}},
		"does not persist its promise": {part: "crash", prepare: func(a *answer, from node.ID, m synod.Prepare) {
			if m.Number > a.promised {
				a.promised = m.Number
				a.sendWhenDurable(from, synod.Promise{Number: m.Number, Accepted: a.accepted})
			}
		}},
		"does not persist its acceptance": {part: "crash", accept: func(a *answer, from node.ID, m synod.Accept) {
			if m.Proposal.Number >= a.promised {
				a.accepted = higher(a.accepted, m.Proposal)
				a.sendWhenDurable(from, synod.Accepted(m))
			}
		}},
		"persists the previous proposal": {part: "crash", accept: func(a *answer, from node.ID, m synod.Accept) {
			if m.Proposal.Number >= a.promised {
				a.persist(a.promised, a.accepted)
				a.accepted = higher(a.accepted, m.Proposal)
				a.sendWhenDurable(from, synod.Accepted(m))
			}
		}},
		"promises too soon": {part: "slow-disk", prepare: func(a *answer, from node.ID, m synod.Prepare) {
			if m.Number > a.promised {
				a.promised = m.Number
				a.persist(a.promised, a.accepted)
				a.send(from, synod.Promise{Number: m.Number, Accepted: a.accepted})
			}
		}},
		"accepts too soon": {part: "slow-disk", accept: func(a *answer, from node.ID, m synod.Accept) {
			if m.Proposal.Number >= a.promised {
				a.accepted = higher(a.accepted, m.Proposal)
				a.persist(a.promised, a.accepted)
				a.send(from, synod.Accepted(m))
			}
		}},
		"promises too soon after a duplicate": {part: "slow-disk", prepare: func(a *answer, from node.ID, m synod.Prepare) {
			if m.Number == a.promised {
				a.send(from, synod.Promise{Number: m.Number, Accepted: a.accepted})
				return
			}
			prepareByTheBook(a, from, m)
		}},
		"accepts too soon after a duplicate": {part: "slow-disk", accept: func(a *answer, from node.ID, m synod.Accept) {
			if m.Proposal == a.accepted {
				a.send(from, synod.Accepted(m))
				return
			}
			acceptByTheBook(a, from, m)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if c.prepare == nil {
				c.prepare = prepareByTheBook
			}
			if c.accept == nil {
				c.accept = acceptByTheBook
			}
			all := parts(student(c.prepare, c.accept), 15_000)
			i := slices.IndexFunc(all, func(p grading.Part) bool { return p.Name == c.part })
			report := grading.Grade([]grading.Part{all[0], all[i]})
			if report[0].Wrong != "" || !strings.Contains(report[1].Wrong, "two values were chosen") {
				t.Error(report)
			}
		})
	}
}
