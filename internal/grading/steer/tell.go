package steer

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/grading/steps"
	"quorumlab/internal/worlds/describe"
	"quorumlab/node"
)

// Story is a short run, told step by step.
type Story struct {
	Servers int
	Steps   []Step
	Logs    []steps.Log     // at the end
	Broken  *node.Violation // the guarantee that the last step breaks, or nil

	Forbidden *node.Violation // the rule that the first forbidden step breaks, or nil
	Step      int             // the number of that step
	StepText  string          // that step in full
}

// Step is a step of a story. The first one has the number 1.
type Step struct {
	Server node.ID
	Text   string
	// Effect says only what the step changes, without its server. It is empty if Text has to be told in full.
	Effect string
	// Minor means that a short story can do without the step, such as a vote.
	Minor   bool
	Sender  node.ID // of the message that arrives, or zero
	SentIn  int     // the number of the step that sent it
	Refusal bool    // that message is one
}

// TellBroken shortens a run that breaks a guarantee, and tells it.
func (f *Finding) TellBroken() Story {
	same := func(w *world) bool { return w.broken != nil && w.broken.Invariant == f.Invariant }
	story := f.system.narrate(f.system.shrink(f.schedule, false, same))
	if story.Broken == nil { // the servers are not deterministic, or the watcher has caught their panic
		story.Broken = f.Violation
	}
	return story
}

// TellForbidden does the same for a run up to its first forbidden step.
func (f *Finding) TellForbidden() Story {
	same := func(w *world) bool {
		if len(w.forbidden) == 0 || w.forbidden[0].Invariant != f.Invariant {
			return false
		}
		w.actions = w.actions[:w.forbidden[0].step]
		return true
	}
	story := f.system.narrate(f.system.shrink(f.schedule, true, same))
	if story.Forbidden == nil {
		return Story{Forbidden: f.Violation}
	}
	return story
}

func (s *System) narrate(plan schedule) Story {
	n := &narrator{system: s, logs: make(map[node.ID]map[uint64]node.LogEntry)}
	w := s.replay(plan, true, n)
	story := Story{Servers: plan.servers, Steps: n.steps, Broken: w.broken}
	if wrong := w.wrongStep(); wrong != nil {
		story.Forbidden = wrong.Violation
		story.Step = wrong.step
		story.StepText = wrong.text
	}
	for _, m := range w.machines {
		story.Logs = append(story.Logs, n.logOf(m))
	}
	if plan.padding > 0 {
		story.hidePadding(plan.padding)
	}
	return story
}

var padding = regexp.MustCompile(`_{8,}`)

// hidePadding replaces the padding of commands by its length.
func (s *Story) hidePadding(bytes int) {
	hide := func(text *string) { *text = padding.ReplaceAllString(*text, fmt.Sprintf("<%d bytes>", bytes)) }
	hide(&s.StepText)
	for i := range s.Steps {
		hide(&s.Steps[i].Text)
		hide(&s.Steps[i].Effect)
	}
	for _, v := range []*node.Violation{s.Broken, s.Forbidden} {
		if v != nil {
			hide(&v.Detail)
		}
	}
}

// narrator writes a line for each action. A nil narrator does nothing.
type narrator struct {
	system    *System
	steps     []Step
	times     []time.Duration // at which each began
	logs      map[node.ID]map[uint64]node.LogEntry
	electedIn int  // the number of the step with the newest election
	silent    bool // in a calm, which has too many steps to tell
}

func (n *narrator) begin(server node.ID, now time.Duration) {
	if n != nil {
		n.steps = append(n.steps, Step{Server: server, Minor: true})
		n.times = append(n.times, now)
	}
}

// stepAt returns the number of the step that was under way at some time.
func (n *narrator) stepAt(t time.Duration) int {
	begun, _ := slices.BinarySearch(n.times, t+1)
	return begun
}

// current returns the step that is being told, or nil.
func (n *narrator) current() *Step {
	if len(n.steps) == 0 || n.silent {
		return nil
	}
	return &n.steps[len(n.steps)-1]
}

// addMajor tells something that a short story needs in full.
func (n *narrator) addMajor(format string, details ...any) {
	n.addMinor(format, details...)
	if step := n.current(); step != nil {
		step.Minor = false
		step.Effect = ""
	}
}

// addMinor tells something that a short story can leave out.
func (n *narrator) addMinor(format string, details ...any) {
	step := n.current()
	if step == nil {
		return
	}
	if step.Text != "" {
		step.Text += "; "
	}
	step.Text += fmt.Sprintf(format, details...)
}

// addEffect tells a change of a server. If nothing else is special about the step, a short story has only that.
func (n *narrator) addEffect(effect string) {
	step := n.current()
	if step == nil {
		return
	}
	isOnly := step.Minor
	n.addMajor("it %s", effect)
	if isOnly {
		step.Effect = effect
	}
}

// logOf returns the role and the log of a server.
func (n *narrator) logOf(m *machine) steps.Log {
	log := steps.Log{Server: m.id, Role: steps.Role(m.status.Role) + " of " + m.status.TermName, First: m.status.First, Committed: m.status.Committed}
	for index := log.First; index <= m.status.Last; index++ {
		e := n.logs[m.id][index]
		e.Text = padding.ReplaceAllString(e.Text, "…")
		log.Entries = append(log.Entries, e)
	}
	return log
}

func (n *narrator) expires(m *machine, t node.Timer, late bool) {
	if n == nil {
		return
	}
	if late {
		n.addMajor("All servers stand still for %v", stallLength)
	}
	n.addMinor("%s's %s expires", steps.Name(m.id), steps.TimerName(m.handler, t))
}

func (n *narrator) receives(m *message, bootedIn int) {
	if n == nil {
		return
	}
	step := &n.steps[len(n.steps)-1]
	step.Sender = m.from
	step.SentIn = m.step
	step.Refusal = describe.IsRefusal(m.body)
	again := ""
	if m.arrived {
		again = " again"
	}
	text := fmt.Sprintf("%s gets %s from %s%s (sent in step %d)", steps.Name(m.to), steps.Message(m.body), steps.Name(m.from), again, m.step)
	if m.arrived || m.step < bootedIn || m.step < n.electedIn {
		n.addMajor("%s", text) // it is late
	} else {
		n.addMinor("%s", text)
	}
}

func (n *narrator) requests(m *machine, o *operation) {
	switch {
	case n == nil:
	case o.request.ReadOnly:
		n.addMajor("C%d asks %s for x", o.request.Client, steps.Name(m.id))
	default:
		n.addMajor("C%d asks %s to write %s", o.request.Client, steps.Name(m.id), o.request.Command)
	}
}

// maxListed is the number of entries or answers that a step lists.
const maxListed = 4

func (n *narrator) replies(all []*operation) {
	if n == nil {
		return
	}
	for i, o := range all {
		switch {
		case len(all) <= maxListed || i == 0 || i == len(all)-1:
			n.addMajor("%s", o.outcome())
		case i == 1:
			n.addMajor("%d more clients get their answers", len(all)-2)
		}
	}
}

func (n *narrator) restarts(m *machine) {
	if n != nil {
		n.addMajor("%s crashes and restarts", steps.Name(m.id))
	}
}

func (n *narrator) beginsRecovery() {
	if n != nil {
		n.addMajor("From now on nothing fails: every new message arrives, and every timer expires on time")
		n.silent = true
	}
}

func (n *narrator) crashesBeforeSync(m *machine) {
	if n != nil {
		n.addMajor("%s sends a message, crashes before its disk has finished writing, and restarts", steps.Name(m.id))
	}
}

// changes tells what a call has changed on a server.
func (n *narrator) changes(m *machine, now node.Status) {
	if n == nil || n.silent {
		return
	}
	var all []string
	before := m.status
	booted := before.Role == node.NoRole
	onlyTerm := 0 // how many of them a short story can do without
	if now.Role == node.LeaderRole && before.Role != node.LeaderRole {
		n.electedIn = len(n.steps)
	}
	switch {
	case booted:
		all = append(all, fmt.Sprintf("is in %s, with a log up to %d", now.TermName, now.Last))
	case now.Role != before.Role || now.Term != before.Term && now.Role != node.FollowerRole:
		all = append(all, fmt.Sprintf("becomes %s of %s", steps.Role(now.Role), now.TermName))
	case now.Term != before.Term:
		all = append(all, "moves to "+now.TermName)
		onlyTerm = 1
	}
	if now.Last < before.Last {
		all = append(all, fmt.Sprintf("removes the entries after %d", now.Last))
	}
	if written := n.written(m, now); !booted {
		all = append(all, written...)
	}
	if now.Committed > before.Committed {
		all = append(all, fmt.Sprintf(n.system.Committed, now.Committed))
	}
	if now.First > max(before.First, 1) {
		all = append(all, fmt.Sprintf("has a snapshot up to entry %d", now.First-1))
	}
	switch {
	case len(all) > onlyTerm:
		n.addEffect(strings.Join(all, ", "))
	case len(all) > 0:
		n.addMinor("it %s", all[0])
	}
}

// written describes the entries that are new in a server's log.
func (n *narrator) written(m *machine, now node.Status) (all []string) {
	reporter, ok := m.handler.(node.LogReporter)
	if !ok {
		return nil
	}
	log := make(map[uint64]node.LogEntry)
	for index := now.First; index <= now.Last; index++ {
		e := reporter.LogEntry(index)
		log[index] = e
		if e != n.logs[m.id][index] && e.Term > 0 {
			if e.Text == "" {
				e.Text = "no command"
			}
			all = append(all, fmt.Sprintf(n.system.Wrote, index, e.Text, e.Term))
		}
	}
	n.logs[m.id] = log
	if len(all) > maxListed {
		return []string{all[0], fmt.Sprintf("does the same for %d more", len(all)-2), all[len(all)-1]}
	}
	return all
}
