package paxos

import (
	"strconv"

	"quorumlab/node"
)

// Slot is a position in the sequence of commands. Each slot is a separate instance of consensus.
// Slots are numbered from 1, and zero means no slot.
type Slot uint64

// Ballot is a proposal number, which identifies one attempt to get values chosen. Ballots are
// totally ordered. Because "different proposers choose their numbers from disjoint sets of numbers"
// (Paxos Made Simple §2.5), each ballot belongs to one server, whose ID is the ballot modulo 1000.
// Zero means no ballot, and is lower than all other ballots.
type Ballot uint64

// ballotsPerRound is one more than the highest ID that a server may have.
const ballotsPerRound = 1000

// nextBallot returns a ballot of the given server that is higher than b.
func nextBallot(b Ballot, server node.ID) Ballot {
	return Ballot((b.Round()+1)*ballotsPerRound + uint64(server))
}

// Round returns the high-order part of the ballot, which increases with each attempt. If
// [Config.TieOrder] is set, each attempt spans multiple rounds.
func (b Ballot) Round() uint64 { return uint64(b) / ballotsPerRound }

// Server returns the server to which the ballot belongs.
func (b Ballot) Server() node.ID { return node.ID(b % ballotsPerRound) }

// String formats the ballot as round.server, such as "3.2". If a nonzero ballot belongs to no
// server, String returns only the round.
func (b Ballot) String() string { return string(b.append(make([]byte, 0, 24))) }

func (b Ballot) append(text []byte) []byte {
	text = strconv.AppendUint(text, b.Round(), 10)
	if b != 0 && b.Server() == 0 {
		return text
	}
	return strconv.AppendUint(append(text, '.'), uint64(b.Server()), 10)
}
