package topics

import (
	"slices"
)

// DeleteOffsets deletes a group's committed offsets for the given partitions (KIP-496). It rejects
// partitions of a topic to which a member is subscribed, because that member would commit the
// offsets again.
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
		return Codes{Code: NonEmptyGroup} // we can only parse subscriptions in the consumer protocol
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

// deleteOffsets deletes the offsets in g for which match returns true, including pending offsets of
// ongoing transactions.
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

// subscribedTopics returns the set of topics to which the group's members are subscribed.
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

// Subscription returns the topics listed in a consumer's protocol metadata, which starts with a
// version, a topic count and the topic names.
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
