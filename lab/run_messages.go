package lab

import (
	"reflect"
	"slices"
	"strings"

	"quorumlab/internal/worlds/describe"
	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/sim"
)

// withOwnMessages replaces the message types of Raft and Paxos in a schedule with those of the
// protocol that have the same purpose. If the protocol doesn't say what its messages are for, the seed
// decides which of them are affected together.
func (p Protocol) withOwnMessages(schedule sim.Schedule, seed uint64) sim.Schedule {
	if len(p.Messages) == 0 {
		return schedule
	}
	if p.purposes != [node.Purposes]string{} {
		return withTypes(schedule, p.withPurpose)
	}
	own := slices.Clone(p.Messages)
	stream(seed, "message types").Shuffle(len(own), func(i, j int) { own[i], own[j] = own[j], own[i] })
	return withTypes(schedule, func(types string) string {
		if at := slices.Index(filtered[:betweenServers], types); at >= 0 {
			return strings.Join(typeGroup(own, at), "+")
		}
		return types
	})
}

// withPurpose replaces message types of Raft and Paxos with those that the protocol lists for the same
// purpose. Without any, the types stay, and the fault affects no message.
func (p Protocol) withPurpose(types string) string {
	sorted := sortedTypes(types)
	if !slices.ContainsFunc(sorted, func(name string) bool { return !slices.Contains(p.Messages, name) }) {
		return types // the run was saved with them
	}
	for purpose, own := range p.purposes {
		if own != "" && slices.Equal(sorted, sortedTypes(messagesFor(node.Purpose(purpose)))) {
			return own
		}
	}
	return types
}

// sortedTypes splits message types that are joined by +.
func sortedTypes(types string) []string {
	all := strings.Split(types, "+")
	slices.Sort(all)
	return all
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
	if len(types) < betweenServers {
		return types[group%len(types) : group%len(types)+1]
	}
	for i := group; i < len(types); i += betweenServers {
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
	most := 300
	if _, whole := m.(node.TypeNamer); whole { // its text is all that a reader can learn about it
		most = 2000
	}
	if runes := []rune(text); len(runes) > most {
		text = string(runes[:most-1]) + "…"
	}
	return text
}

// messagesFor returns the message types of Raft and Paxos with the given purpose.
func messagesFor(p node.Purpose) string {
	return strings.TrimPrefix(raft.FaultTargets().Messages[p]+"+"+paxos.FaultTargets().Messages[p], "+")
}

// filtered lists the message types that faults tell apart, grouped by their purpose. Saved runs
// contain these texts, so never change them or their order.
var filtered = []string{
	messagesFor(node.Replicate), messagesFor(node.Replicated), messagesFor(node.AskVote), messagesFor(node.Vote),
	messagesFor(node.Commit), messagesFor(node.CatchUp), "Request", "Reply",
}

// betweenServers is the number of groups, from the first, that servers send each other.
const betweenServers = 6

// checkedFiles lists the files of Raft and Paxos in which servers notice any damage.
var checkedFiles = slices.Concat(raft.FaultTargets().Files, paxos.FaultTargets().Files)

// translated replaces the protocol's message types in a schedule with those of Raft and Paxos.
// Otherwise such faults would not affect the control.
func (p Protocol) translated(schedule sim.Schedule) sim.Schedule {
	return withTypes(schedule, func(own string) string {
		first, _, _ := strings.Cut(own, "+")
		for purpose, types := range p.purposes {
			if first != "" && slices.Contains(strings.Split(types, "+"), first) {
				return messagesFor(node.Purpose(purpose))
			}
		}
		if at := slices.Index(p.Messages, first); at >= 0 {
			return filtered[at%betweenServers]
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
