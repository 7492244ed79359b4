package sim

import (
	"math/bits"

	"quorumlab/node"
)

// fingerprint is a non-cryptographic rolling hash of a run's trace. Barring hash collisions, two
// runs with the same fingerprint have the same events, although the contents of their messages and
// notes may differ.
type fingerprint uint64

// mix adds an event to the hash, given its time, a hash of its kind and machines, and an
// event-specific number.
func (f *fingerprint) mix(at int64, subject, number uint64) {
	h := uint64(*f) ^ uint64(at)*0x9e3779b97f4a7c15 ^ subject
	h = bits.RotateLeft64(h, 29) ^ number
	*f = fingerprint(h * 0x165667b19e3779f9)
}

// subject returns a hash of an event's kind and the machines involved. Each link caches this hash
// for its send and delivery events.
func subject(kind Kind, machine, peer node.ID) uint64 {
	return (uint64(kind)<<56 | uint64(uint32(machine))<<28 ^ uint64(uint32(peer))) * 0xc2b2ae3d27d4eb4f
}
