package synod

import (
	"fmt"

	"quorumlab/node"
)

// Value is a value that can be proposed and chosen. The empty string means no value.
type Value string

// Number is a proposal number. Because "different proposers choose their numbers from disjoint sets
// of numbers" (Paxos Made Simple §2.5), each number belongs to one proposer, whose ID is the number
// modulo 1000. Zero means no number.
type Number uint64

const numbersPerRound = 1000

// next returns the proposer's next number above n.
func (n Number) next(proposer node.ID) Number {
	return (n/numbersPerRound+1)*numbersPerRound + Number(proposer)
}

// String formats the number as round.proposer, such as "3.2".
func (n Number) String() string {
	return fmt.Sprintf("%d.%d", n/numbersPerRound, n%numbersPerRound)
}

// Proposal is a value together with a proposal number. The zero Proposal means no proposal.
type Proposal struct {
	Number Number
	Value  Value
}

func (p Proposal) String() string {
	if p.Number == 0 {
		return "nothing"
	}
	return fmt.Sprintf("%v=%s", p.Number, p.Value)
}
