package steer

import (
	"cmp"
	"math/rand/v2"
	"reflect"

	"quorumlab/node"
)

// stepClass is a kind of step, such as: a leader that was elected before gets an answer of an earlier
// term. It has so little detail that there are only some hundreds.
type stepClass struct {
	// A forbidden step has only its rule, and the number of other rules that the run has broken.
	rule        string
	rulesBefore int

	kind                 actionKind
	message              reflect.Type
	age                  int8 // whether the sender's term was lower, the same or higher
	roleBefore, role     node.Role
	last, first, commits int8 // how the indexes change
	uncommitted          bool // the log has such entries afterwards

	electedAgain, truncated, restarted bool
}

// visit is a situation after some number of actions.
type visit struct {
	stepClass
	actions int
}

// visit notes the situation of the action that has just been taken.
func (w *world) visit(m *machine, kind actionKind, got *message, before node.Status) {
	now := m.status
	if kind != restart {
		m.truncated = m.truncated || now.Last < before.Last
		m.restarted = m.restarted && now.Term == before.Term
	}
	s := stepClass{
		kind: kind, roleBefore: before.Role, role: now.Role,
		last:         int8(cmp.Compare(now.Last, before.Last)),
		first:        int8(cmp.Compare(now.First, before.First)),
		commits:      int8(cmp.Compare(now.Committed, before.Committed)),
		uncommitted:  now.Last > now.Committed,
		electedAgain: m.elections > 1 && m.leads(), truncated: m.truncated, restarted: m.restarted,
	}
	if got != nil {
		s.message = got.kind
		s.age = int8(cmp.Compare(got.term, before.Term))
	}
	w.visits = append(w.visits, visit{s, len(w.actions)})
}

// starts are the situations from which runs can go on.
type starts struct {
	byClass map[stepClass]*start
	all     []*start
}

// start is a situation, and some schedules that end in it.
type start struct {
	uses      int // how often runs have reached it or begun there
	schedules []schedule
}

const (
	schedulesPerStart = 16
	maxStartActions   = 250 // actions
)

func (s *starts) add(r *rand.Rand, v visit, run schedule) {
	if v.actions > maxStartActions {
		return
	}
	at := s.byClass[v.stepClass]
	if at == nil {
		if s.byClass == nil {
			s.byClass = make(map[stepClass]*start)
		}
		at = new(start)
		s.byClass[v.stepClass] = at
		s.all = append(s.all, at)
	}
	at.uses++
	run.actions = run.actions[:v.actions]
	if len(at.schedules) < schedulesPerStart {
		at.schedules = append(at.schedules, run)
		return
	}
	// Short schedules are cheaper to repeat, but long ones have to get a turn too.
	old := &at.schedules[r.IntN(schedulesPerStart)]
	if len(run.actions) <= len(old.actions) || r.IntN(4) == 0 {
		*old = run
	}
}

// choose returns a schedule. It prefers rare situations.
func (s *starts) choose(r *rand.Rand) schedule {
	at := oneOf(r, s.all...)
	if other := oneOf(r, s.all...); other.uses < at.uses {
		at = other
	}
	at.uses++
	return oneOf(r, at.schedules...)
}
