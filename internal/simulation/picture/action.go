package picture

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// Action is an operation that the user can currently perform on a machine.
type Action struct {
	Target string `json:"target"`
	*Verb
}

// Offer returns the action of performing v on the target machine.
func Offer(target node.ID, v *Verb) Action { return Action{sim.Name(target), v} }

// Verb is a type of action. A link to a run encodes an action as the verb's name followed by the
// values of its fields; see sim.Action.
type Verb struct {
	Name   string  `json:"verb"`
	Label  string  `json:"label"`
	Fields []Field `json:"fields,omitempty"`
	// Rank determines the position of the action's button below the diagram. If zero, there is no
	// such button, and the action is offered only on the machine that it affects.
	Rank int `json:"rank,omitempty"`
}

// Field is a parameter of an action. Its value must be one of Choices or, if Choices is nil, a
// short word.
type Field struct {
	Label   string   `json:"label"`
	Value   string   `json:"value"` // default value
	Choices []string `json:"choices,omitempty"`
}

// These actions are implemented as the simulator's standard faults, such as a crash, rather than as
// a sim.Action that is sent to a client.
var (
	// KillLeader crashes the server on which it is offered, which should be the current leader.
	KillLeader = &Verb{Name: "crash", Label: "Crash the leader", Rank: 9}

	crash   = &Verb{Name: "crash", Label: "Crash"}
	pause   = &Verb{Name: "pause", Label: "Pause the machine"}
	restart = &Verb{Name: "restart", Label: "Restart"}
	resume  = &Verb{Name: "restart", Label: "Resume"}
)

// Fault returns the fault that performs an action. The words are the verb's name followed by its
// field values.
func Fault(at time.Duration, target sim.Target, words []string) sim.Fault {
	switch do := strings.Join(words, "+"); do {
	case crash.Name:
		return sim.Crash{Span: sim.Between(at, 0), Target: target}
	case pause.Name:
		return sim.Pause{Span: sim.Between(at, 0), Target: target}
	case restart.Name:
		return sim.Recovery{Instant: sim.At(at), Target: target, Of: sim.PartPower}
	default:
		return sim.Action{Instant: sim.At(at), Target: target, Do: do}
	}
}

// Verbs maps the name of each playground client to the verbs that it supports.
type Verbs map[sim.Target][]*Verb

// Check returns an error for the first action in the schedule that its target does not support.
func (vs Verbs) Check(faults sim.Schedule) error {
	for i, f := range faults {
		if a := sim.TraitsOf(f); a.Does != "" {
			if _, _, err := parse(a, vs[a.Doer]); err != nil {
				return fmt.Errorf("fault %d (action): %w", i+1, err)
			}
		}
	}
	return nil
}

// Read parses a message received by a client into a verb and its field values. The verb is nil
// unless the message is an action that this client supports.
func (vs Verbs) Read(client node.ID, m node.Message) (*Verb, []string) {
	f, ok := m.(sim.Fault)
	if !ok {
		return nil, nil
	}
	v, values, _ := parse(sim.TraitsOf(f), vs[sim.Machine(client)])
	return v, values
}

var word = regexp.MustCompile(`^[\pL\pN.*#_/-]{1,24}$`)

func parse(a sim.Traits, verbs []*Verb) (*Verb, []string, error) {
	words := strings.Split(a.Does, "+")
	i := slices.IndexFunc(verbs, func(v *Verb) bool { return v.Name == words[0] && len(v.Fields) == len(words)-1 })
	if len(verbs) == 0 {
		return nil, nil, fmt.Errorf("target: %s does not support actions in this scenario", a.Doer)
	}
	if i < 0 {
		var forms []string
		for _, v := range verbs {
			form := v.Name
			for _, f := range v.Fields {
				form += "+" + f.Value
			}
			forms = append(forms, form)
		}
		return nil, nil, fmt.Errorf("do: %s does not support %.40q; want an action such as %s", a.Doer, a.Does, strings.Join(forms, " or "))
	}
	for n, f := range verbs[i].Fields {
		switch value := words[n+1]; {
		case f.Choices != nil && !slices.Contains(f.Choices, value):
			return nil, nil, fmt.Errorf("%s: %.40q is not one of %s", f.Label, value, strings.Join(f.Choices, ", "))
		case !word.MatchString(value):
			return nil, nil, fmt.Errorf("%s: invalid value %.40q; want 1 to 24 letters, digits or . * # _ / -", f.Label, value)
		}
	}
	return verbs[i], words[1:], nil
}
