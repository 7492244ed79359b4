package critical

import "slices"

// Part is a kind of step. Its value is its name in tables, legends and files.
type Part string

// The parts of an operation.
const (
	Network        Part = "network"
	Disk           Part = "disk"
	Processor      Part = "processor"
	OtherWork      Part = "waiting behind other work"
	LostMessages   Part = "lost messages"
	Timers         Part = "servers' timers"
	Paused         Part = "paused machine"
	NoLeader       Part = "waiting for a leader"
	ClientTimeouts Part = "client's timeouts"
	CutOff         Part = "client cut off"
)

// The parts of an outage that ends with a new leader. Other outages have the parts of an operation.
const (
	NoQuorum        Part = "no quorum"
	Noticing        Part = "noticing the failure"
	FirstTimeout    Part = "first timeout" // instead of Noticing, in a cluster that has never had a leader
	SplitVotes      Part = "split votes"
	FailedElections Part = "failed elections"
	FailedPreVotes  Part = "failed pre-votes"
	Election        Part = "successful election"
	Finding         Part = "clients finding the leader"
	FirstWork       Part = "new leader's first work"
)

// The parts of a message's time in a queue or a log, besides NoLeader and Finding.
const (
	InPublisher Part = "waiting in the publisher"
	Blocked     Part = "blocked by a full queue"
	Replication Part = "replication" // of its publish, its delivery and its acknowledgement, with the network
	InQueue     Part = "waiting in the queue"
	Redelivery  Part = "redelivery" // from its first lease until its last
	InPrefetch  Part = "waiting in a prefetch"
	Work        Part = "work"
	NoConsumer  Part = "waiting for the consumer" // that has the message, and is paused
)

// Unassigned is the time for which no cause is known.
const Unassigned Part = "unassigned"

// description is a part with its words in a sentence, after "Raft spends 75 ms on".
type description struct {
	part   Part
	phrase string
}

// descriptions is in the order in which tables and bars show the parts.
var descriptions = []description{
	{Network, "messages in the network"},
	{Disk, "syncs of a disk"},
	{Processor, "work of a processor"},
	{OtherWork, "waiting behind other work"},
	{LostMessages, "waiting after a lost message"},
	{Timers, "waiting for a server's timer"},
	{Paused, "waiting for a paused machine"},
	{NoLeader, "waiting for a leader"},
	{ClientTimeouts, "the client's own timeouts"},
	{CutOff, "waiting while the client can't reach the server"},
	{NoQuorum, "waiting for enough servers"},
	{Noticing, "noticing the failure"},
	{FirstTimeout, "waiting for the first timeout"},
	{FailedPreVotes, "failed pre-votes"},
	{SplitVotes, "split votes"},
	{FailedElections, "failed elections"},
	{Election, "the successful election"},
	{Finding, "clients finding the new leader"},
	{FirstWork, "the new leader's first work"},
	{InPublisher, "waiting in the publisher"},
	{Blocked, "waiting for room in a full queue"},
	{Replication, "replication and the network"},
	{InQueue, "waiting in the queue"},
	{Redelivery, "deliveries that had to be repeated"},
	{InPrefetch, "waiting in a consumer's prefetch"},
	{Work, "a consumer's work"},
	{NoConsumer, "waiting for a paused consumer"},
	{Unassigned, "time that can't be assigned"},
}

// Parts lists them all.
func Parts() (all []Part) {
	for _, d := range descriptions {
		all = append(all, d.part)
	}
	return all
}

// Rank returns the place of a part in tables and bars. A part that another release has saved comes first.
func (p Part) Rank() int {
	return slices.IndexFunc(descriptions, func(d description) bool { return d.part == p })
}

// Phrase returns the words for a part in a sentence.
func (p Part) Phrase() string {
	if p.Rank() < 0 {
		return string(p)
	}
	return descriptions[p.Rank()].phrase
}
