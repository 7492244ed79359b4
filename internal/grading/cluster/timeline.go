package cluster

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/grading/steps"
	"quorumlab/internal/simulation/runrecord"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// step is one line in the timeline of a simulated run.
type step struct {
	at   time.Duration
	text string
}

// maxSteps is the maximum number of steps in a timeline. The timeline shows the last steps of the
// run or, if an operation received no response, the steps that follow its invocation.
const maxSteps = 24

// narrate returns a timeline of the run and the servers' final logs. The timeline includes faults,
// client operations and every event that changes a server's state.
func (e *Exercise) narrate(r *lab.Result) (string, []steps.Log) {
	up := r.CloseUp(1, math.MaxUint64)
	t := &narrator{up: up, servers: slices.Clone(up.Base), exercise: e, losing: make(map[[2]node.ID]bool), promises: e.Promises()}
	state, entry := 0, 0
	end := r.FailedAt()
	t.tail = firstOfLastCalls(up.Events, end, r.Failure.Invariant)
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
	all := append(t.steps, operations(r)...)
	all = slices.DeleteFunc(all, func(s step) bool { return s.at > end })
	slices.SortStableFunc(all, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	var b strings.Builder
	first := max(len(all)-maxSteps, 0)
	if o, ok := unanswered(r); ok {
		if i := slices.IndexFunc(all, func(s step) bool { return s.at >= o.Called }); i >= 0 {
			first = min(first, i)
		}
	}
	if first > 0 {
		fmt.Fprintf(&b, "     (%d earlier steps omitted)\n", first)
	}
	all = all[first:]
	for i, s := range all[:min(len(all), maxSteps)] {
		fmt.Fprintf(&b, "%3d. %7.1f ms  %s\n", i+1, float64(s.at)/float64(time.Millisecond), s.text)
	}
	if later := len(all) - maxSteps; later > 0 {
		fmt.Fprintf(&b, "     (%d later steps omitted)\n", later)
	}
	return b.String(), t.logs(up.Entries[:entry])
}

// logs reconstructs each server's log by applying the given entry changes.
func (n *narrator) logs(changes []runrecord.EntryChange) []steps.Log {
	logs := make([]steps.Log, len(n.servers))
	for i, s := range n.servers {
		v := s.View
		logs[i] = steps.Log{Server: node.ID(i + 1), Role: "down"}
		if v.Up && v.First > 0 {
			logs[i] = steps.Log{Server: node.ID(i + 1), Role: v.Role + " in " + v.Term, First: v.First, Committed: v.Committed, Entries: make([]node.LogEntry, v.Last+1-v.First)}
		}
	}
	for _, c := range changes {
		if log := logs[c.Server]; c.Place >= log.First && c.Place-log.First < uint64(len(log.Entries)) {
			log.Entries[c.Place-log.First] = node.LogEntry{Term: uint64(c.Entry.Mark), Text: c.Entry.Text}
		}
	}
	return logs
}

// unanswered returns the operation whose missing response caused a liveness violation, if there is
// one.
func unanswered(r *lab.Result) (lab.Operation, bool) {
	if o := r.Unanswered; o != nil && o.Outcome == linearizability.OutcomeUnknown {
		return *o, true
	}
	return lab.Operation{}, false
}

// describeCall describes a client's request, such as "C1 writes x=3".
func describeCall(o lab.Operation) string {
	if w, write := o.Input.(linearizability.Write); write {
		return fmt.Sprintf("C%d writes %s=%v", o.Machine, o.Key, w.Value)
	}
	return fmt.Sprintf("C%d reads %s", o.Machine, o.Key)
}

// firstOfLastCalls returns the index of the event from which the timeline includes every handler
// call, even calls that change nothing. This ensures that it shows the call that violated the rule,
// or several iterations of a message loop.
func firstOfLastCalls(events []sim.Event, end time.Duration, rule string) int {
	calls := 1
	if rule == messagesWithoutEnd {
		calls = 8
	}
	for i, e := range slices.Backward(events) {
		if e.At <= end && (e.Kind == sim.Delivered || e.Kind == sim.Expired) {
			calls--
			if calls == 0 {
				return i
			}
		}
	}
	return len(events)
}

type narrator struct {
	tail       int                 // result of firstOfLastCalls
	losing     map[[2]node.ID]bool // links on which the latest message was dropped
	unreported sim.Event           // latest handler call, if the timeline omitted it
	up         *runrecord.CloseUp
	servers    []runrecord.ServerState
	exercise   *Exercise
	promises   func(from, to string, m node.Message) string
	steps      []step
}

func (n *narrator) addStep(e *sim.Event, format string, details ...any) {
	n.steps = append(n.steps, step{e.At, fmt.Sprintf(format, details...)})
}

func (n *narrator) event(i int, e *sim.Event, states []runrecord.ServerState, entries []runrecord.EntryChange) {
	name := sim.Name(e.Machine)
	call, always := "", i >= n.tail
	switch e.Kind {
	case sim.FaultBegan:
		n.addStep(e, "Fault begins: %s", n.faultLabel(e.Note.(sim.Fault)))
		return
	case sim.FaultEnded:
		n.addStep(e, "Fault ends: %s", n.faultLabel(e.Note.(sim.Fault)))
		return
	case sim.Sent:
		if promise := n.promises(name, sim.Name(e.Peer), e.Message); promise != "" {
			if call := n.unreported; call.Kind == sim.Delivered && call.Machine == e.Machine && call.At == e.At {
				n.unreported = sim.Event{}
				n.addStep(e, "%s", describeDelivery(&call))
			}
			n.addStep(e, "%s", promise)
		}
		return
	case sim.Dropped:
		// Recurring faults do not report when they take effect, so report the first message dropped
		// on each link instead.
		if link := linkOf(e); !n.losing[link] && int(max(e.Machine, e.Peer)) <= len(n.servers) && e.Reason == sim.Cut {
			n.losing[link] = true
			n.addStep(e, "%s is partitioned from %s, so %s is dropped", sim.Name(link[0]), sim.Name(link[1]), lab.MessageName(e.Message))
		}
		return
	case sim.Crashed:
		n.addStep(e, "%s crashes", name)
		return
	case sim.Exited:
		n.addStep(e, "%s exits: %v", name, e.Err)
		return
	case sim.Started:
		if e.At > 0 {
			call, always = name+" restarts", true
		}
	case sim.Expired:
		call = fmt.Sprintf("%s's %s expires", name, n.up.Timers[i])
	case sim.Delivered:
		call = describeDelivery(e)
		delete(n.losing, linkOf(e))
	}
	var changes []string
	for _, s := range states {
		changes = append(changes, n.changes(s, entries)...)
		n.servers[s.Server] = s
	}
	n.unreported = sim.Event{}
	switch {
	case len(changes) > 0 && call == "":
		n.addStep(e, "%s %s", name, strings.Join(changes, ", "))
	case len(changes) > 0:
		n.addStep(e, "%s; it %s", call, strings.Join(changes, ", "))
	case call != "" && always && int(e.Machine) <= len(n.servers):
		n.addStep(e, "%s", call)
	default:
		n.unreported = *e
	}
}

// linkOf returns the two endpoints of a message event, with the lower ID first.
func linkOf(e *sim.Event) [2]node.ID {
	return [2]node.ID{min(e.Machine, e.Peer), max(e.Machine, e.Peer)}
}

// describeDelivery returns the timeline text for a message delivery.
func describeDelivery(e *sim.Event) string {
	again := ""
	if e.Duplicate {
		again = " a second time"
	}
	return fmt.Sprintf("%s receives %s from %s%s", sim.Name(e.Machine), steps.Message(e.Message), sim.Name(e.Peer), again)
}

// faultLabel returns the label of a fault, followed by the servers or links that it affected.
func (n *narrator) faultLabel(f sim.Fault) string {
	var affected []string
	for _, a := range n.up.Affected {
		if !reflect.DeepEqual(a.Fault, f) {
			continue
		}
		for _, link := range a.Links {
			if back := slices.Contains(a.Links, [2]node.ID{link[1], link[0]}); !back {
				affected = append(affected, sim.Name(link[0])+" to "+sim.Name(link[1]))
			} else if link[0] < link[1] {
				affected = append(affected, sim.Name(link[0])+"-"+sim.Name(link[1]))
			}
		}
		if len(a.Servers) > 0 {
			affected = nil
			for _, id := range a.Servers {
				affected = append(affected, sim.Name(id))
			}
		}
		break
	}
	if len(affected) == 0 {
		return f.Label()
	}
	return fmt.Sprintf("%s (%s)", f.Label(), strings.Join(affected, ", "))
}

// changes describes how a handler call changed a server's role, term, log and commit index.
func (n *narrator) changes(now runrecord.ServerState, entries []runrecord.EntryChange) (all []string) {
	before, v := n.servers[now.Server].View, now.View
	if !v.Up {
		return nil
	}
	role := v.Role + " in " + v.Term
	switch {
	case v.Kind != before.Kind && before.Up:
		all = append(all, "becomes "+role)
	case v.Kind == node.CandidateRole && v.Reign != before.Reign:
		all = append(all, "becomes "+role+" again")
	case v.Reign != before.Reign && v.Reign > 0:
		all = append(all, "advances to "+v.Term)
	case !before.Up && v.Reign > 0:
		all = append(all, "is in "+v.Term)
	}
	if before.Up && v.Last < before.Last && v.First == before.First {
		all = append(all, fmt.Sprintf("truncates its log after entry %d", v.Last))
	}
	for _, e := range entries {
		if e.Server == now.Server && e.Entry.Mark > 0 && e.Place > before.Committed {
			text := TextOf(node.LogEntry{Text: e.Entry.Text})
			all = append(all, fmt.Sprintf(n.exercise.Wrote, e.Place, text, e.Entry.Mark))
		}
	}
	if v.First > before.First && before.Up && before.First > 0 {
		all = append(all, fmt.Sprintf("now has a snapshot through entry %d", v.First-1))
	}
	if v.Committed > before.Committed && before.Up {
		all = append(all, fmt.Sprintf(n.exercise.Committed, v.Committed))
	}
	return all
}

// TextOf returns the command in a log entry, or "no command" if the entry is empty.
func TextOf(e node.LogEntry) string {
	if e.Text == "" {
		return "no command"
	}
	return e.Text
}

// operations returns the timeline steps for the clients' requests and responses.
func operations(r *lab.Result) (steps []step) {
	for _, o := range r.Operations {
		client := fmt.Sprintf("C%d", o.Machine)
		w, write := o.Input.(linearizability.Write)
		steps = append(steps, step{o.Called, describeCall(o)})
		switch {
		case o.Outcome != linearizability.OutcomeOK:
		case write:
			steps = append(steps, step{o.Ended, fmt.Sprintf("%s's write %s=%v is acknowledged", client, o.Key, w.Value)})
		case o.Output == nil:
			steps = append(steps, step{o.Ended, fmt.Sprintf("%s's read of %s returns no value", client, o.Key)})
		default:
			steps = append(steps, step{o.Ended, fmt.Sprintf("%s's read returns %s=%v", client, o.Key, o.Output)})
		}
	}
	return steps
}
