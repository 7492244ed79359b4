package topics

import (
	"encoding/binary"
	"math"
)

// Append adds a record to a topic, which must exist. The partition is chosen by hashing the key, as
// in Kafka's Java client.
func (m *Machine) Append(topic string, r Record) {
	t := m.Topics.get(topic)
	index := PartitionOf(r.Key, len(t.Partitions))
	batch := NewBatch(NoProducer, noSequence, false, m.timestamp(), r)
	m.appendBatch(t, t.Partitions[index], batch)
}

// PartitionOf returns the partition that Kafka's Java client chooses for a key. Records with the same
// key keep their order only if all writers choose the same partition.
func PartitionOf(key []byte, partitions int) int32 {
	hash := murmur2(key) & math.MaxInt32 // Java's integers are signed, so Kafka clears the top bit
	return int32(hash % uint32(partitions))
}

// murmur2 is Austin Appleby's MurmurHash2, with Kafka's seed.
func murmur2(data []byte) uint32 {
	const (
		seed   = 0x9747b28c
		factor = 0x5bd1e995
	)
	hash := seed ^ uint32(len(data))
	for len(data) >= 4 {
		word := binary.LittleEndian.Uint32(data)
		word *= factor
		word ^= word >> 24
		word *= factor
		hash *= factor
		hash ^= word
		data = data[4:]
	}
	if len(data) > 0 {
		for i, b := range data {
			hash ^= uint32(b) << (8 * i)
		}
		hash *= factor
	}
	// Mix the final bytes into all bits of the hash.
	hash ^= hash >> 13
	hash *= factor
	hash ^= hash >> 15
	return hash
}
