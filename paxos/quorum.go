package paxos

import (
	"math/bits"
	"slices"

	"quorumlab/node"
)

// majority returns the size of the smallest majority of n servers. Paxos depends on the fact that
// any two majorities intersect, so a proposer with promises from a majority learns of every value
// that a majority has accepted. In a cluster of four, for example, two servers are not enough,
// because two pairs may be disjoint.
func majority(n int) int { return n/2 + 1 }

// Strictly speaking, Paxos requires only that every phase 1 quorum intersects every phase 2 quorum.
// Two quorums of the same phase may be disjoint (Howard, Malkhi and Spiegelman, "Flexible Paxos:
// Quorum Intersection Revisited", OPODIS 2016).

// phase1Quorum returns how many of n acceptors must promise.
func (c Config) phase1Quorum(n int) int { return orMajority(c.Phase1Quorum, n) }

// phase2Quorum returns how many of n acceptors must accept.
func (c Config) phase2Quorum(n int) int { return orMajority(c.Phase2Quorum, n) }

func orMajority(size, n int) int {
	if size == 0 {
		return majority(n)
	}
	return size
}

// serverSet is a bit set of servers, in which each server's bit is its index in the list of known
// servers (see roster). Adding a server is idempotent, so duplicate messages are counted only once.
type serverSet uint64

// maximumServers is the maximum cluster size. It leaves one bit of a serverSet free for a leader
// that is not a member.
const maximumServers = 63

func (s serverSet) with(position int) serverSet { return s | 1<<position }

func (s serverSet) without(position int) serverSet { return s &^ (1 << position) }

func (s serverSet) size() int { return bits.OnesCount64(uint64(s)) }

func (s serverSet) has(position int) bool { return s&(1<<position) != 0 }

// roster assigns each known server a position that stays fixed during a ballot. The local server is
// always at position 0.
type roster []node.ID

// position returns a server's position, or -1.
func (r roster) position(id node.ID) int { return slices.Index(r, id) }

// set returns the given servers as a bit set of their indexes in r.
func (r roster) set(servers []node.ID) (set serverSet) {
	for i, id := range r {
		if slices.Contains(servers, id) {
			set = set.with(i)
		}
	}
	return set
}
