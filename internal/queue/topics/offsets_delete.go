package topics

import (
	"slices"
)

// DeleteOffsets deletes the positions of a group in some partitions (KIP-496). It refuses a topic that a
// member subscribes to, because that would commit its offsets again.
type DeleteOffsets struct {
	Group      string
	Partitions []Partition
}

func (c DeleteOffsets) apply(m *Machine) Codes {
	g := m.Groups.get(c.Group)
	switch {
	case c.Group == "":
		return Codes{Code: InvalidGroupID}
	case g == nil:
		return Codes{Code: GroupIDNotFound}
	case g.Phase != Empty && g.ProtocolType != "consumer":
		return Codes{Code: NonEmptyGroup} // only consumers say what they subscribe to
	}
	subscribed := g.subscribedTopics()
	codes := make([]Code, len(c.Partitions))
	for i, p := range c.Partitions {
		switch {
		case !m.hasPartition(p):
			codes[i] = UnknownTopicOrPartition
		case subscribed[p.Topic]:
			codes[i] = GroupSubscribedToTopic
		default:
			m.deleteOffsets(g, func(s storedOffset) bool { return s.Partition == p })
		}
	}
	return Codes{Each: codes}
}

// deleteOffsets deletes some offsets of a group, also those of ongoing transactions.
func (m *Machine) deleteOffsets(g *group, match func(storedOffset) bool) {
	for _, s := range g.Offsets {
		if match(s) {
			m.publishTombstones(g, s)
		}
	}
	g.Offsets = slices.DeleteFunc(g.Offsets, match)
	for _, pending := range g.Pending {
		pending.Offsets = slices.DeleteFunc(pending.Offsets, match)
	}
}

// subscribedTopics returns the topics that the members of a group of consumers want to read.
func (g *group) subscribedTopics() map[string]bool {
	subscribed := map[string]bool{}
	for _, member := range g.Members {
		for _, protocol := range member.Protocols {
			for _, topic := range Subscription(protocol.Metadata) {
				subscribed[topic] = true
			}
		}
	}
	return subscribed
}

// Subscription returns the topics in a consumer's metadata: a version, a count, and strings.
func Subscription(metadata string) (topics []string) {
	const versionBytes, countBytes, lengthBytes = 2, 4, 2
	if len(metadata) < versionBytes+countBytes {
		return nil
	}
	rest := []byte(metadata[versionBytes:])
	count := bigEndian.Uint32(rest)
	rest = rest[countBytes:]
	for ; count > 0 && len(rest) >= lengthBytes; count-- {
		end := min(lengthBytes+int(bigEndian.Uint16(rest)), len(rest))
		topics = append(topics, string(rest[lengthBytes:end]))
		rest = rest[end:]
	}
	return topics
}
