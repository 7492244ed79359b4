package lab

import (
	"reflect"
	"slices"
	"strings"

	"quorumlab/internal/worlds/describe"
	"quorumlab/lab/internal/draws"
	"quorumlab/lab/internal/options"
	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/sim"
)

// withProtocolMessages replaces the message types of Raft and Paxos in a schedule with those of the
// protocol that have the same purpose. If the protocol doesn't say what its messages are for, the seed
// decides which of them are affected together.
func (p Protocol) withProtocolMessages(schedule sim.Schedule, seed uint64) sim.Schedule {
	if len(p.Messages) == 0 {
		return schedule
	}
	if p.purposes != [node.Purposes]string{} {
		return withTypes(schedule, p.withPurpose)
	}
	own := slices.Clone(p.Messages)
	draws.Stream(seed, "message types").Shuffle(len(own), func(i, j int) { own[i], own[j] = own[j], own[i] })
	return withTypes(schedule, func(types string) string {
		if at := slices.Index(options.Filtered[:options.BetweenServers], types); at >= 0 {
			return strings.Join(typeGroup(own, at), "+")
		}
		return types
	})
}

// withPurpose replaces message types of Raft and Paxos with those that the protocol lists for the same
// purpose. Without any, the types stay, and the fault affects no message.
func (p Protocol) withPurpose(types string) string {
	sorted := options.SortedTypes(types)
	if !slices.ContainsFunc(sorted, func(name string) bool { return !slices.Contains(p.Messages, name) }) {
		return types // the run was saved with them
	}
	for purpose, own := range p.purposes {
		if own != "" && slices.Equal(sorted, options.SortedTypes(options.MessagesFor(node.Purpose(purpose)))) {
			return own
		}
	}
	return types
}

// withTypes replaces the message types of each fault in a schedule.
func withTypes(schedule sim.Schedule, replaced func(types string) string) sim.Schedule {
	schedule = slices.Clone(schedule)
	for i, f := range schedule {
		if !sim.TraitsOf(f).ByType {
			continue
		}
		if types := reflect.ValueOf(f).FieldByName("Types"); types.IsValid() {
			schedule[i] = schedules.WithField(f, "Types", replaced(types.String()))
		}
	}
	return schedule
}

// typeGroup splits message types into as many groups as Raft and Paxos have, and returns one. If
// there are fewer types than groups, some groups are equal.
func typeGroup(types []string, group int) (chosen []string) {
	if len(types) < options.BetweenServers {
		return types[group%len(types) : group%len(types)+1]
	}
	for i := group; i < len(types); i += options.BetweenServers {
		chosen = append(chosen, types[i])
	}
	slices.Sort(chosen)
	return chosen
}

// MessageName returns the type of a message, without its package.
func MessageName(m node.Message) string { return describe.Type(m) }

// MessageText returns the type and the fields of a message, up to a limit.
func MessageText(m node.Message) string {
	text := describe.Value(m)
	maxLength := 300
	if _, whole := m.(node.TypeNamer); whole { // its text is all that a reader can learn about it
		maxLength = 2000
	}
	if runes := []rune(text); len(runes) > maxLength {
		text = string(runes[:maxLength-1]) + "…"
	}
	return text
}

// translated replaces the protocol's message types in a schedule with those of Raft and Paxos.
// Otherwise such faults would not affect the control.
func (p Protocol) translated(schedule sim.Schedule) sim.Schedule {
	return withTypes(schedule, func(own string) string {
		first, _, _ := strings.Cut(own, "+")
		for purpose, types := range p.purposes {
			if first != "" && slices.Contains(strings.Split(types, "+"), first) {
				return options.MessagesFor(node.Purpose(purpose))
			}
		}
		if at := slices.Index(p.Messages, first); at >= 0 {
			return options.Filtered[at%options.BetweenServers]
		}
		return own
	})
}

// unfiltered are the characters that the names in a [sim.Filter] can't have.
const unfiltered = ".* +{}"

// typeName is the name of a message's type in a [sim.Filter], or empty if a filter can't name it.
func typeName(m node.Message) string {
	name, _, _ := strings.Cut(MessageName(m), "[")
	if strings.ContainsAny(name, unfiltered) {
		return ""
	}
	return name
}
