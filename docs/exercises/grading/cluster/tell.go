package cluster

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// step is one step of a told run.
type step struct {
	at   time.Duration
	text string
}

// mostSteps is the number of steps that are told, the last ones.
const mostSteps = 40

// narrate describes a run step by step: faults, what clients do, and every event that
// changes the state of a server.
func (x *Exercise) narrate(r *lab.Result) string {
	up := r.CloseUp(1, math.MaxUint64)
	t := &narrator{up: up, servers: slices.Clone(up.Base), exercise: x, promises: x.Promises()}
	state, entry := 0, 0
	end := r.FailedAt()
	for i, e := range up.Events {
		if e.At > end {
			break
		}
		from := state
		for state < len(up.States) && up.States[state].Event <= i {
			state++
		}
		changed := entry
		for entry < len(up.Entries) && up.Entries[entry].Event <= i {
			entry++
		}
		t.event(i, &e, up.States[from:state], up.Entries[changed:entry])
	}
	steps := append(t.steps, operations(r)...)
	steps = slices.DeleteFunc(steps, func(s step) bool { return s.at > end })
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	var b strings.Builder
	if left := len(steps) - mostSteps; left > 0 {
		fmt.Fprintf(&b, "     (%d earlier steps)\n", left)
		steps = steps[left:]
	}
	for i, s := range steps {
		fmt.Fprintf(&b, "%3d. %7.1f ms  %s\n", i+1, float64(s.at)/float64(time.Millisecond), s.text)
	}
	return b.String()
}

type narrator struct {
	up       *lab.CloseUp
	servers  []lab.ServerState
	exercise *Exercise
	promises func(from, to string, m node.Message) string
	steps    []step
}

func (t *narrator) say(e *sim.Event, format string, details ...any) {
	t.steps = append(t.steps, step{e.At, fmt.Sprintf(format, details...)})
}

func (t *narrator) event(i int, e *sim.Event, states []lab.ServerState, entries []lab.EntryChange) {
	name := sim.Name(e.Machine)
	why := ""
	switch e.Kind {
	case sim.FaultBegan:
		t.say(e, "Fault: %s", t.named(e.Note.(sim.Fault).Label()))
		return
	case sim.FaultEnded:
		t.say(e, "End of the fault: %s", e.Note.(sim.Fault).Label())
		return
	case sim.Sent:
		if promise := t.promises(name, sim.Name(e.Peer), e.Message); promise != "" {
			t.say(e, "%s", promise)
		}
		return
	case sim.Crashed:
		t.say(e, "%s crashes", name)
		return
	case sim.Exited:
		t.say(e, "%s exits: %v", name, e.Err)
		return
	case sim.Started:
		if e.At > 0 {
			why = " restarts and"
		}
	case sim.Expired:
		why = fmt.Sprintf("'s %s expires, and it", t.up.Timers[i])
	case sim.Delivered:
		again := ""
		if e.Duplicate {
			again = " a second time"
		}
		why = fmt.Sprintf(" gets %s from %s%s and", lab.MessageName(e.Message), sim.Name(e.Peer), again)
	}
	for _, s := range states {
		changes := t.changes(s, entries)
		t.servers[s.Server] = s
		if len(changes) == 0 {
			continue
		}
		t.say(e, "%s%s %s", name, why, strings.Join(changes, ", "))
	}
}

// named adds the leader's name to the label of a fault that is aimed at it.
func (t *narrator) named(label string) string {
	if !strings.HasPrefix(label, "leader ") {
		return label
	}
	leader, term := 0, uint64(0)
	for i, s := range t.servers {
		if s.View.Kind == node.LeaderRole && s.View.Reign > term {
			leader, term = i+1, s.View.Reign
		}
	}
	if leader == 0 {
		return label + " (a random server, because there is none)"
	}
	return fmt.Sprintf("%s (S%d)", label, leader)
}

// changes says what a call of a server's handler has changed.
func (t *narrator) changes(now lab.ServerState, entries []lab.EntryChange) (all []string) {
	before, v := t.servers[now.Server].View, now.View
	if !v.Up {
		return nil
	}
	role := v.Role + " of " + v.Term
	switch {
	case v.Kind != before.Kind && before.Up:
		all = append(all, "becomes "+role)
	case v.Kind == node.CandidateRole && v.Reign != before.Reign:
		all = append(all, "becomes "+role+" again")
	case v.Reign != before.Reign && v.Reign > 0:
		all = append(all, "moves to "+v.Term)
	case !before.Up && v.Reign > 0:
		all = append(all, "is in "+v.Term)
	}
	if before.Up && v.Last < before.Last && v.First == before.First {
		all = append(all, fmt.Sprintf("removes the entries after %d", v.Last))
	}
	for _, e := range entries {
		if e.Server == now.Server && e.Entry.Mark > 0 && e.Place > before.Committed {
			text := TextOf(node.LogEntry{Text: e.Entry.Text})
			all = append(all, fmt.Sprintf(t.exercise.Wrote, e.Place, text, e.Entry.Mark))
		}
	}
	if v.First > before.First && before.Up && before.First > 0 {
		all = append(all, fmt.Sprintf("has a snapshot up to entry %d", v.First-1))
	}
	if v.Committed > before.Committed && before.Up {
		all = append(all, fmt.Sprintf(t.exercise.Committed, v.Committed))
	}
	return all
}

// TextOf returns the command of an entry.
func TextOf(e node.LogEntry) string {
	if e.Text == "" {
		return "no command"
	}
	return e.Text
}

// operations tells what clients do.
func operations(r *lab.Result) (steps []step) {
	for _, o := range r.Operations {
		client := fmt.Sprintf("C%d", o.Machine)
		w, write := o.Input.(linearizability.Write)
		input := "reads " + o.Key
		if write {
			input = fmt.Sprintf("writes %s=%v", o.Key, w.Value)
		}
		steps = append(steps, step{o.Called, client + " " + input})
		switch {
		case o.Outcome != linearizability.OutcomeOK:
		case write:
			steps = append(steps, step{o.Ended, fmt.Sprintf("%s is told that %s=%v is written", client, o.Key, w.Value)})
		case o.Output == nil:
			steps = append(steps, step{o.Ended, fmt.Sprintf("%s gets the answer that %s has no value", client, o.Key)})
		default:
			steps = append(steps, step{o.Ended, fmt.Sprintf("%s gets the answer %s=%v", client, o.Key, o.Output)})
		}
	}
	return steps
}
