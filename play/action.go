package play

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/simulation/picture"
	"quorumlab/sim"
)

// action is something that the user can do to a run in the player, such as crashing a server. Each
// action injects a fault at the current time.
type action struct {
	Kind   string        `json:"kind"`
	Label  string        `json:"label"`
	Target string        `json:"target"` // "server", "link", "client", "message" or "cluster"
	Fields []actionField `json:"fields"`

	fault func(o operands) sim.Fault
}

// actionField is a parameter of an action that the user can edit.
type actionField struct {
	Name  string `json:"name"`
	Label string `json:"label"`
	Type  string `json:"type"` // always "duration"
	Value string `json:"value"`
}

// operands specifies when an action occurs and which machines or link it applies to.
type operands struct {
	at         time.Duration
	from, to   sim.Target // link endpoints; for a two-way action, each contains both machines
	side, peer sim.Target
	oneWay     bool
	by         time.Duration
	nth        int  // which message to drop; see sim.Drop
	requests   bool // see Recording.Requests
}

// untilEnd returns an open-ended span, which lasts from the action until a recovery or the end of
// the run.
func (o operands) untilEnd() sim.Span { return sim.Between(o.at, 0) }

// durationField returns the fields for an action whose only parameter is a duration.
func durationField(label, value string) []actionField {
	return []actionField{{"by", label, "duration", value}}
}

// wipeDuration is how long a server stays down when its disk is wiped.
const wipeDuration = 500 * time.Millisecond

var actions = []action{
	{"ask", "Send it a request", "server", []actionField{}, func(o operands) sim.Fault {
		return sim.Request{Instant: sim.At(o.at), From: sim.Machine(recording.FirstClient), To: o.side}
	}},
	{"crash", "Crash", "server", []actionField{}, func(o operands) sim.Fault { return sim.Crash{Span: o.untilEnd(), Target: o.side} }},
	{"pause", "Pause the server", "server", []actionField{}, func(o operands) sim.Fault { return sim.Pause{Span: o.untilEnd(), Target: o.side} }},
	{"restart", "Restart", "server", []actionField{}, func(o operands) sim.Fault { return o.recovery(sim.PartPower) }},
	{"wipe", "Wipe its disk", "server", []actionField{}, func(o operands) sim.Fault {
		return sim.Wipe{Span: sim.Between(o.at, o.at+wipeDuration), Target: o.side}
	}},
	{"isolate", "Isolate", "server", []actionField{}, func(o operands) sim.Fault { return sim.Partition{Span: o.untilEnd(), Side: o.side} }},
	{"reconnect", "Reconnect", "server", []actionField{}, func(o operands) sim.Fault { return o.recovery(sim.PartLinks) }},
	{"expire", "Expire its next timer", "server", []actionField{}, func(o operands) sim.Fault {
		return sim.Expiry{Instant: sim.At(o.at), Target: o.side}
	}},
	{"slow-disk", "Slow down its disk", "server", durationField("Extra time per sync", "50ms"), func(o operands) sim.Fault {
		return sim.SlowDisk{Span: o.untilEnd(), Target: o.side, PerSync: sim.Constant(o.by)}
	}},
	{"full-disk", "Fill its disk", "server", []actionField{}, func(o operands) sim.Fault { return sim.FullDisk{Span: o.untilEnd(), Target: o.side} }},
	{"disk-errors", "Fail its disk", "server", []actionField{}, func(o operands) sim.Fault {
		return sim.DiskErrors{Span: o.untilEnd(), Target: o.side, Write: 1, Sync: 1}
	}},
	{"repair-disk", "Repair its disk", "server", []actionField{}, func(o operands) sim.Fault { return o.recovery(sim.PartDisk) }},
	{"clock-jump", "Shift its clock", "server", durationField("By", "1s"), func(o operands) sim.Fault {
		return sim.ClockJump{Instant: sim.At(o.at), Target: o.side, By: sim.Duration(o.by)}
	}},
	{"cut", "Cut", "link", []actionField{}, func(o operands) sim.Fault {
		cut := sim.Partition{Span: o.untilEnd(), Side: o.side, Other: o.peer}
		if o.oneWay {
			cut.Direction = sim.Outward
		}
		return cut
	}},
	{"slow", "Slow down", "link", durationField("Extra delay per message", "50ms"), func(o operands) sim.Fault {
		return sim.Filter{Span: o.untilEnd(), From: o.from, To: o.to, Delay: sim.Constant(o.by)}
	}},
	{"heal", "Heal", "link", []actionField{}, func(o operands) sim.Fault {
		return sim.Recovery{Instant: sim.At(o.at), Target: o.from, Of: sim.PartLinks, To: o.to}
	}},
	{"request", "Send a request", "client", []actionField{}, func(o operands) sim.Fault {
		if o.requests {
			return sim.Request{Instant: sim.At(o.at), From: o.side}
		}
		return sim.Expiry{Instant: sim.At(o.at), Target: o.side}
	}},
	{"drop", "Drop the message", "message", []actionField{}, func(o operands) sim.Fault {
		return sim.Drop{Instant: sim.At(o.at), From: o.side, To: o.peer, Nth: o.nth}
	}},
	{"split", "Partition the network", "cluster", []actionField{}, func(o operands) sim.Fault { return sim.Partition{Span: o.untilEnd(), Side: o.side} }},
	{"heal-all", "Heal the network", "cluster", []actionField{}, func(o operands) sim.Fault {
		return sim.Recovery{Instant: sim.At(o.at), Target: sim.All, Of: sim.PartLinks}
	}},
}

func (o operands) recovery(of sim.Part) sim.Fault {
	return sim.Recovery{Instant: sim.At(o.at), Target: o.side, Of: of}
}

// request is the JSON form of an action, as sent by the page. Machines are identified by index; see
// [recording.Recording].
type request struct {
	Kind   string `json:"kind"`
	Server int    `json:"server"`
	Peer   int    `json:"peer"`
	OneWay bool   `json:"oneWay"`
	By     string `json:"by"`
	With   []int  `json:"with"` // other servers in the same partition as Server
	Nth    int    `json:"nth"`  // see sim.Drop

	// If the user acts on the diagram of a queue, log or broker, Do contains the action's verb and
	// arguments, and Target names the machine.
	Do     []string   `json:"do"`
	Target sim.Target `json:"target"`
}

// faultOf converts an action request to a fault that starts just after time at.
func faultOf(r *recording.Run, q request, at time.Duration) (sim.Fault, error) {
	if len(q.Do) > 0 {
		f := picture.Fault(r.TimeAfter(at), q.Target, q.Do)
		return f, sim.Schedule{f}.Validate()
	}
	i := slices.IndexFunc(actions, func(a action) bool { return a.Kind == q.Kind })
	if i < 0 {
		return nil, fmt.Errorf("action: kind: unknown action %q", q.Kind)
	}
	a := actions[i]
	o := operands{at: r.TimeAfter(at), oneWay: q.OneWay, nth: q.Nth, requests: r.Requests}
	var err error
	if o.side, err = r.Target(q.Server); err != nil {
		return nil, fmt.Errorf("action: server: %w", err)
	}
	for _, server := range q.With {
		other, err := r.Target(server)
		if err != nil {
			return nil, fmt.Errorf("action: with: %w", err)
		}
		o.side += "+" + other
	}
	if a.Target == "link" || a.Target == "message" {
		if o.peer, err = r.Target(q.Peer); err == nil && q.Peer == q.Server {
			err = fmt.Errorf("%s has no link to itself", o.peer)
		}
		if err != nil {
			return nil, fmt.Errorf("action: peer: %w", err)
		}
		o.from, o.to = o.side, o.peer
		if !q.OneWay {
			o.from, o.to = o.side+"+"+o.peer, o.side+"+"+o.peer
		}
	}
	for _, f := range a.Fields {
		if q.By == "" {
			q.By = f.Value
		}
		if o.by, err = time.ParseDuration(q.By); err != nil {
			return nil, fmt.Errorf("%s: invalid value %.40q; want a duration such as 50ms or 1.5s", f.Label, q.By)
		}
	}
	fault := a.fault(o)
	return fault, sim.Schedule{fault}.Validate()
}
