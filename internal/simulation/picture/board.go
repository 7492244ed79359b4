package picture

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/simulation/hosts"
	"quorumlab/node"
	"quorumlab/sim"
)

// Board records how a service's diagram changes over the course of a run. It displays crashes,
// pauses and other faults automatically.
type Board struct {
	Steps []Step
	Parts []Shown // in order of appearance
	// Ladder specifies whether the page shows a sequence diagram for the current message.
	Ladder bool
	// Until is the time after which changes are no longer recorded. If zero, there is no limit.
	Until time.Duration
	// Opening is the index of the step that the page shows initially.
	Opening int

	invitation string // text passed to Invite that has not been added as a step yet
	world      *sim.World
	names      hosts.Names
	narrator   Narrator
	event      uint64
	at         time.Duration
	groups     map[string][]int // indexes in Parts of the currently visible parts, by group
	machines   []node.ID
	states     map[node.ID]string
	noted      []Step // steps reported by the current handler call
	done       map[string]int
}

// Shown is a diagram element that is visible from step From up to, but not including, step To.
type Shown struct {
	From int    `json:"from"`
	To   int    `json:"to,omitempty"` // zero if the element has not been removed
	Name string `json:"name"`
	Part Part   `json:"part"`
}

// Watch returns a board that observes a run that has not started yet, along with the service's
// narrator. The caller must call [Board.Look] after every handler call.
func Watch(w *sim.World, service Narrated, names hosts.Names) (*Board, Narrator) {
	b := &Board{world: w, names: names, groups: make(map[string][]int), states: make(map[node.ID]string), done: make(map[string]int)}
	b.narrator = service.Narrate(b)
	w.Observe(b)
	return b, b.narrator
}

// Name returns a machine's display name, which is also the ID of its box. If the run has
// user-defined names, they are used.
func (b *Board) Name(id node.ID) string { return b.names.Of(id) }

// Now returns the time of the current event.
func (b *Board) Now() time.Duration { return b.at }

func (b *Board) over() bool { return b.Until > 0 && b.at >= b.Until }

// Show replaces the diagram elements in a group, starting at the next step. If no elements are
// given, it removes the group.
func (b *Board) Show(group string, parts ...Part) {
	if b.over() {
		return
	}
	old, now := b.groups[group], make([]int, 0, len(parts))
	for _, p := range parts {
		if i := slices.IndexFunc(old, func(i int) bool { return b.Parts[i].Part == p }); i >= 0 {
			now, old = append(now, old[i]), slices.Delete(old, i, i+1)
			continue
		}
		now = append(now, len(b.Parts))
		b.Parts = append(b.Parts, Shown{From: len(b.Steps), Name: p.partName(), Part: p})
	}
	for _, i := range old {
		b.Parts[i].To = len(b.Steps)
	}
	b.groups[group] = now
	if len(now) == 0 {
		delete(b.groups, group)
	}
}

// Say adds a captioned step to the diagram's animation. The first step describes the initial
// diagram, so it must be added before any of the initial elements are replaced.
func (b *Board) Say(s Step) {
	if !b.over() && b.invitation == "" {
		s.Event, s.At = b.event, b.at
		b.Steps = append(b.Steps, s)
	}
}

// readyTime is the time by which a playground's servers are expected to have elected a leader.
const readyTime = 900 * time.Millisecond

// Invite sets up the diagram for a playground, a run in which the user triggers the actions. The
// whole start-up phase is collapsed into a single step, followed by a step whose caption is text.
func (b *Board) Invite(text string) {
	b.Say(Step{Text: "The servers start."})
	b.invitation, b.Opening = text, 1
}

// Machine shows the box for a machine, and lets the user crash and pause that machine.
func (b *Board) Machine(id node.ID, box Box) {
	name := b.Name(id)
	box.ID = name
	box.Machine = name
	box.Order = int(id)
	b.Show(name, box)
	b.Control(id)
}

// Control lets the user crash and pause a machine.
func (b *Board) Control(id node.ID) {
	if !slices.Contains(b.machines, id) {
		b.machines = append(b.machines, id)
		b.showState(id)
	}
}

// Up reports whether a machine is neither down nor paused.
func (b *Board) Up(id node.ID) bool { return b.states[id] == "" }

// maxShownDone is the maximum number of processed messages that a box shows.
const maxShownDone = 6

// Process adds a step to the diagram in which the consumer shown as box processes a message. The
// caption points out the duplicate work if the message has already been processed in the same
// scope, such as the same queue.
func (b *Board) Process(box, scope, message string) {
	b.done[box]++
	b.done[scope+"\x00"+message]++
	place, count := b.done[box], b.done[scope+"\x00"+message]
	b.Show(fmt.Sprint("done ", box, place%maxShownDone), Item{Box: box, Message: message, Place: int64(place), Count: count, Done: true})
	switch s := Via(Processed, message, box); count {
	case 1:
		b.Say(s.Says("%s has processed %s.", box, message))
	case 2:
		b.Say(s.Says("%s has processed %s again, so the work has been done twice.", box, message))
	default:
		b.Say(s.Says("%s has processed %s again, so the work has been done %d times.", box, message, count))
	}
}

// Observe implements sim.Observer.
func (b *Board) Observe(e *sim.Event) {
	// A pause has no event, and a resumed machine handles its backlog before the same fault resumes
	// the next machine, so any event may be the first after a change.
	b.notePauses()
	b.event, b.at = e.Number, e.At
	if text := b.invitation; text != "" && (e.At >= readyTime || e.Kind == sim.FaultBegan) {
		b.invitation = ""
		b.Say(Step{Text: text})
	}
	b.narrator.Observe(e)
	switch e.Kind {
	case sim.Crashed:
		b.change(e.Machine, "down", "%s crashes.")
	case sim.Exited:
		b.Look(e.Machine, nil)
		b.change(e.Machine, "down", "%s exits with an error.")
	case sim.Started:
		b.change(e.Machine, "", "%s restarts.")
	case sim.Noted:
		if s, ok := e.Note.(Step); ok {
			b.noted = append(b.noted, s)
		}
	case sim.FaultBegan, sim.FaultEnded:
		f := e.Note.(sim.Fault)
		if t := sim.TraitsOf(f); t.Affects != sim.PartPower && t.Repairs != sim.PartPower {
			verb := "begins"
			if e.Kind == sim.FaultEnded || t.Heals != "" || t.Repairs != "" {
				verb = "ends"
			}
			b.Say(Step{}.Says("A fault %s: %s.", verb, b.names.Replace(sim.Describe(f).Short)))
		}
	}
}

// Look must be called after every handler call. The handler is nil if the process has exited.
func (b *Board) Look(id node.ID, h node.Handler) {
	b.narrator.Look(id, h)
	for _, s := range b.noted {
		b.Say(s)
	}
	b.noted = b.noted[:0]
}

func (b *Board) notePauses() {
	for _, id := range b.machines {
		switch paused := b.world.Paused(id); {
		case paused && b.states[id] == "":
			b.change(id, "paused", "%s is paused, and doesn't notice that time passes.")
		case !paused && b.states[id] == "paused":
			b.change(id, "", "%s resumes where it left off.")
		}
	}
}

func (b *Board) change(id node.ID, state, sentence string) {
	if b.states[id] == state {
		return
	}
	b.states[id] = state
	if slices.Contains(b.machines, id) {
		b.showState(id)
		b.Say(Via("", "", b.Name(id)).Says(sentence, b.Name(id)))
	}
}

func (b *Board) showState(id node.ID) {
	name, group := b.Name(id), "state "+b.Name(id)
	switch state := b.states[id]; state {
	case "down":
		b.Show(group, Status{name, state}, Offer(id, restart))
	case "paused":
		b.Show(group, Status{name, state}, Offer(id, resume))
	default:
		b.Show(group, Offer(id, crash), Offer(id, pause))
	}
}

// Window is the number of most recent log positions whose records a diagram shows.
const Window = 24

// Record shows a message at the given position in a Log box or one of its rows. If message is
// empty, it clears that position.
func (b *Board) Record(box string, place int64, message string) {
	if group := fmt.Sprint(box, " place ", place%Window); message == "" {
		b.Show(group)
	} else {
		b.Show(group, Item{Box: box, Message: message, Place: place})
	}
}
