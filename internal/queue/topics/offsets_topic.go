package topics

// OffsetsTopic is the topic from which monitoring tools read the offset commits of consumer groups.
// Kafka stores its offsets there, but we do not depend on it, so we write to it only if it has been
// created. It then starts with the offsets that were current at that time.
const OffsetsTopic = "__consumer_offsets"

// publishOffsets writes committed offsets to OffsetsTopic, if that topic exists.
func (m *Machine) publishOffsets(g *group, committed ...storedOffset) {
	if !m.Has(OffsetsTopic) {
		return
	}
	for _, s := range committed {
		m.Append(OffsetsTopic, Record{
			Key:   offsetCommitKey(g.Name, s.Partition),
			Value: offsetCommitValue(s.Offset, m.timestamp()),
		})
	}
}

// publishTombstones writes a tombstone, which is a record with a null value, to OffsetsTopic for
// each deleted offset.
func (m *Machine) publishTombstones(g *group, deleted ...storedOffset) {
	if !m.Has(OffsetsTopic) {
		return
	}
	for _, s := range deleted {
		m.Append(OffsetsTopic, Record{Key: offsetCommitKey(g.Name, s.Partition)})
	}
}

// offsetCommitKey encodes Kafka's OffsetCommitKey.
func offsetCommitKey(group string, p Partition) []byte {
	const version = 1
	b := bigEndian.AppendUint16(nil, version)
	b = appendString(b, group)
	b = appendString(b, p.Topic)
	return bigEndian.AppendUint32(b, uint32(p.Index))
}

// offsetCommitValue encodes Kafka's OffsetCommitValue.
func offsetCommitValue(o Offset, timestamp int64) []byte {
	const version = 3
	b := bigEndian.AppendUint16(nil, version)
	b = bigEndian.AppendUint64(b, uint64(o.Offset))
	b = bigEndian.AppendUint32(b, uint32(o.LeaderEpoch))
	b = appendString(b, o.Metadata)
	return bigEndian.AppendUint64(b, uint64(timestamp))
}

// appendString appends a string in Kafka's wire format, with a two-byte length prefix.
func appendString(b []byte, s string) []byte {
	b = bigEndian.AppendUint16(b, uint16(len(s)))
	return append(b, s...)
}
