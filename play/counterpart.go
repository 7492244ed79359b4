package play

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/simulation/faultfield"
	"quorumlab/internal/text/links"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/sim"
)

// counterpart is the result of the "counterpart" call: the link that repeats a run with another
// protocol, for a comparison.
type counterpart struct {
	Link string `json:"link"`
	// Omitted describes each setting, fault or message type that does not apply to that protocol.
	Omitted []string `json:"omitted"`
}

// counterpartOf returns the run with the same scenario, seed, settings and faults as l, but with
// another protocol. It translates the names of messages and timers.
func counterpartOf(l recording.Link, protocol string) (counterpart, error) {
	c := counterpart{Omitted: []string{}}
	other := recording.Link{Scenario: l.Scenario, Protocol: protocol, Seed: l.Seed, Version: links.Version}
	for _, setting := range l.Set {
		other.Set = append(other.Set, setting)
		if own := withProtocol(other, l.Protocol); own.Validate() == nil && other.Validate() != nil {
			other.Set = other.Set[:len(other.Set)-1]
			c.Omitted = append(c.Omitted, "the setting "+setting)
		}
	}
	other.Faults = l.Faults
	if err := other.Validate(); err != nil {
		return c, err
	}
	from, to := vocabularyOf(l.Protocol), vocabularyOf(protocol)
	other = withEachFault(other, func(f sim.Fault) sim.Fault { return from.translate(f, to) })
	hits, err := hitsOf(other)
	if err != nil {
		return c, err
	}
	c.Link = withEachFault(other, func(f sim.Fault) sim.Fault {
		h, text := hits[f], fmt.Sprintf("“%v”", f)
		_, isDrop := faultfield.As[sim.Drop](f)
		namesMessage := isDrop || sim.TraitsOf(f).NamesMessage
		isMissed := namesMessage && len(h.Machines) == 0
		if h.Fault != nil && (h.Unsuited || isMissed) {
			c.Omitted = append(c.Omitted, "the fault "+text)
			return nil
		}
		for _, name := range h.UnknownTypes {
			c.Omitted = append(c.Omitted, fmt.Sprintf("the message type %s in the fault %s", name, text))
		}
		return f
	}).String()
	return c, nil
}

func withProtocol(l recording.Link, protocol string) recording.Link {
	l.Protocol = protocol
	return l
}

// withEachFault returns a copy of l in which replace has been applied to each fault, including those
// in the "faults" setting. If replace returns nil, the fault is removed.
func withEachFault(l recording.Link, replace func(sim.Fault) sim.Fault) recording.Link {
	replaceAll := func(faults sim.Schedule) (kept sim.Schedule) {
		for _, f := range faults {
			if f = replace(f); f != nil {
				kept = append(kept, f)
			}
		}
		return kept
	}
	l.Set = slices.Clone(l.Set)
	for i, setting := range l.Set {
		text, isFaults := strings.CutPrefix(setting, "faults=")
		faults, err := recording.ParseFaults(text)
		if !isFaults || err != nil { // the link is valid, so the value is "none"
			continue
		}
		l.Set[i] = "faults=none"
		if kept := replaceAll(faults); len(kept) > 0 {
			l.Set[i] = "faults=" + lab.LinkFaults(kept)
		}
	}
	l.Faults = replaceAll(l.Faults)
	return l
}

// hitsOf performs the run, and returns the effect of each fault that began. Only a run can show whether
// the servers have the messages, timers and files that a fault names.
func hitsOf(l recording.Link) (map[sim.Fault]sim.Hit, error) {
	hasFaults := len(l.Faults) > 0 || slices.ContainsFunc(l.Set, func(s string) bool { return strings.HasPrefix(s, "faults=") })
	if !hasFaults {
		return nil, nil
	}
	s, p, err := l.Setting()
	if err != nil {
		return nil, err
	}
	var world *sim.World
	if r := lab.Observe(s, p, l.Seed, func(w *sim.World) { world = w }); world == nil {
		return nil, r.Err
	}
	hits := make(map[sim.Fault]sim.Hit)
	for _, h := range world.Hits(p.Messages...) {
		hits[h.Fault] = h
	}
	return hits, nil
}

// vocabulary contains a protocol's names for the things that other protocols have too.
type vocabulary struct {
	messages [node.Purposes]string
	timer    string // the timer that starts an election
}

// vocabularyOf returns the vocabulary of a built-in protocol, which is empty unless it is a variant of
// Raft or Paxos.
func vocabularyOf(protocol string) vocabulary {
	p, _ := lab.ProtocolByName(protocol) // the caller has validated the link
	switch p.Family {
	case lab.Raft.Family:
		return vocabulary{raft.FaultTargets().Messages, new(raft.Server).TimerName(raft.ElectionTimer)}
	case lab.Paxos.Family:
		return vocabulary{paxos.FaultTargets().Messages, new(paxos.Server).TimerName(paxos.LeaderTimer)}
	}
	return vocabulary{}
}

// translate replaces the message types and the timer that f names with their equivalents in another
// protocol. It keeps any name that has no equivalent.
func (v vocabulary) translate(f sim.Fault, to vocabulary) sim.Fault {
	if v == to {
		return f
	}
	f = faultfield.Edit(f, func(f *sim.Expiry) {
		if f.Timer == v.timer && v.timer != "" && to.timer != "" {
			f.Timer = to.timer
		}
	})
	return faultfield.ReplaceTypes(f, func(types string) string {
		var translated []string
		for name := range strings.SplitSeq(types, "+") {
			purpose := slices.IndexFunc(v.messages[:], func(all string) bool { return slices.Contains(strings.Split(all, "+"), name) })
			if name != "" && purpose >= 0 && to.messages[purpose] != "" {
				name = to.messages[purpose]
			}
			if !slices.Contains(translated, name) {
				translated = append(translated, name)
			}
		}
		return strings.Join(translated, "+")
	})
}
