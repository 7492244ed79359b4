package sim

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// CrashPoint strikes a program of package programs between two calls: just after one that changes a file,
// syncs, sends or receives. No time passes there, so a fault at a fixed time can't. It strikes each target
// at most once. It also strikes a queue's consumer with a handler, after a call of a method of its lab.Job.
// It does nothing to other machines.
//
// Calls are counted from the start of the fault, and again from each start of the program.
type CrashPoint struct {
	Span
	Target Target `json:"target"`
	// After is a line of source, such as "orders.go:96" or "shop/orders.go:96". Only calls count that this
	// line makes, directly or not. Empty means all.
	After string `json:"after,omitempty"`
	// Site, instead of After, selects the calls with one stack: the first that appears, the second, and
	// so on. Rare calls are then as likely to be hit as frequent ones.
	Site int `json:"site,omitempty"`
	// Call is the number of the call after which the fault strikes. Zero means the first.
	Call int `json:"call,omitempty"`
	// Starting limits the fault to a program that starts during it, in order to hit the recovery.
	Starting bool `json:"starting,omitempty"`
	// By is what happens. Empty means what happens in the test's other crashes.
	By Interruption `json:"by,omitempty"`
	// Length is the time until the machine boots again, or goes on after a pause. It does so at the latest when
	// the fault ends.
	Length Duration `json:"length,omitempty"`
}

// Interruption is what happens at a [CrashPoint].
type Interruption string

const (
	ByKill       Interruption = "kill"       // the program ends, as with kill -9
	ByPower      Interruption = "power"      // an arbitrary part of what is not durable is lost too
	ByTotalLoss  Interruption = "total-loss" // all of that is lost
	ByDisconnect Interruption = "disconnect" // the program goes on, but its connections are reset
	ByLongPause  Interruption = "pause"      // a consumer with a handler stands still, as in a [Pause]
)

var interruptions = map[Interruption]string{
	"": "crash", ByKill: "kill", ByPower: "power failure", ByTotalLoss: "loss of power and unsynced data", ByDisconnect: "broken connections",
	ByLongPause: "pause",
}

// Kind implements Fault.
func (CrashPoint) Kind() string { return "crash-point" }

func (f CrashPoint) traits() Traits {
	switch f.By {
	case ByDisconnect:
		return Traits{Affects: PartLinks, Triggered: true, OnlyPrograms: true}
	case ByLongPause:
		return Traits{Affects: PartPower, Triggered: true, Delays: true, OnlyPrograms: true, OnlyHandlers: true}
	}
	return Traits{Affects: PartPower, Stops: f.Target, Triggered: true, OnlyPrograms: true}
}

// Label implements Fault.
func (f CrashPoint) Label() string { return fmt.Sprintf("%s of %s", interruptions[f.By], f.Target) }

func (f CrashPoint) String() string {
	where := fmt.Sprintf("call %d", max(f.Call, 1))
	switch {
	case f.Site > 0:
		where += fmt.Sprintf(" from site %d", f.Site)
	case f.After != "" && f.Call > 1:
		where = fmt.Sprintf("%s (its %s)", f.After, where)
	case f.After != "":
		where = f.After
	}
	if f.Starting {
		where += " once it has started again"
	}
	if f.By != ByDisconnect {
		where += fmt.Sprintf(", for %v", f.Length)
	}
	return fmt.Sprintf("%s after %s, %v", f.Label(), where, f.Span)
}

var lineOfSource = regexp.MustCompile(`^[^\x00-\x1f]+:[1-9]\d*$`)

func (f CrashPoint) validate() error {
	switch err := allValid(f.Span.validate(), f.Target.validate("target")); {
	case err != nil:
		return err
	case f.After != "" && !lineOfSource.MatchString(f.After):
		return names.Errorf("after", "%q is not a line of source such as orders.go:96", f.After)
	case f.After != "" && f.Site != 0:
		return names.Errorf("site", "leave it out, or after")
	case f.Site < 0:
		return names.Errorf("site", "%d is negative", f.Site)
	case f.Call < 0:
		return names.Errorf("call", "%d is negative", f.Call)
	case f.Length < 0:
		return names.Errorf("length", "%v is negative", f.Length)
	case interruptions[f.By] == "":
		return names.Errorf("by", "%q is not one of %s, %s, %s, %s, %s", string(f.By), ByKill, ByPower, ByTotalLoss, ByDisconnect, ByLongPause)
	}
	return nil
}

func (f CrashPoint) begin(w *World, s *stream) effect {
	var own []*Trap
	targets := w.resolve(f.Target, s)
	for _, m := range w.machines {
		if targets.has(m) {
			own = append(own, &Trap{Fault: f, tally: w.beginning, machine: m, boots: m.incarnation, wasUp: m.up && f.Start > 0})
		}
	}
	for _, t := range own {
		t.alone = len(own) == 1
	}
	w.traps = append(w.traps, own...)
	return effect{
		machine: func(m *machine, c *machineCondition) {
			holds := slices.ContainsFunc(own, func(t *Trap) bool { return t.machine == m && t.holds })
			c.paused = c.paused || holds && f.By == ByLongPause
			c.down = c.down || holds && f.By != ByLongPause
		},
		end: func() {
			for _, t := range own {
				t.over = true
			}
		},
	}
}

// Trap is a [CrashPoint] that waits for the program of one machine. The world's [Driver] finds the call.
type Trap struct {
	Fault CrashPoint

	tally        *tally
	machine      *machine
	boots        uint32 // its incarnation when the fault began
	wasUp        bool
	alone        bool // the fault has no other target
	holds        bool // the machine is down or paused
	over         bool
	incarnations []uint32 // the incarnations for which it has waited
	line         string   // after which it has struck
	call         int
}

// AllowTraps says that some machines look for their Traps, although the world has no Driver.
func (w *World) AllowTraps() { w.allowsTraps = true }

// Traps returns the traps that wait for the program of a machine, the oldest first.
func (w *World) Traps(id node.ID) (waiting []*Trap) {
	for _, t := range w.traps {
		m := t.machine
		if m.id == id && !t.over && !m.healed && !(t.Fault.Starting && t.wasUp && m.incarnation == t.boots) {
			waiting = append(waiting, t)
			if !slices.Contains(t.incarnations, m.incarnation) {
				t.incarnations = append(t.incarnations, m.incarnation)
			}
		}
	}
	return waiting
}

// Strike says that the program has reached a trap, after a number of calls from a line of source. The
// machine crashes or pauses, unless only its connections break.
func (w *World) Strike(t *Trap, line string, call int) {
	t.over = true
	t.line = line
	t.call = call
	if t.Fault.By == ByDisconnect {
		t.tally.hit(t.machine)
		return
	}
	t.tally.stop(t.machine)
	t.holds = true
	w.refreshMachines(anyMachine)
	w.after(cmp.Or(time.Duration(t.Fault.Length), 1), func() {
		t.holds = false
		w.refreshMachines(anyMachine)
	})
}

// Aimed returns a schedule that gives the same run. Its crash points name the line of source after which
// they have struck, if they have waited for only one program. An earlier one might have reached that line.
func (w *World) Aimed(s Schedule) Schedule {
	for _, t := range w.traps {
		if i := slices.IndexFunc(s, func(f Fault) bool { return f == Fault(t.Fault) }); i >= 0 && t.alone && t.line != "" && len(t.incarnations) == 1 {
			f := t.Fault
			f.After = t.line
			f.Site = 0
			f.Call = t.call
			s = slices.Replace(slices.Clone(s), i, i+1, Fault(f))
		}
	}
	return s
}
