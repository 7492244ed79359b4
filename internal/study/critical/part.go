package critical

import "slices"

// Part identifies a latency component, such as network or disk time. Its value appears in tables,
// legends and saved files.
type Part string

// Components of an operation's latency.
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

// Components of an outage that ends with the election of a new leader. Other outages are split into
// the same components as an operation.
const (
	NoQuorum        Part = "no quorum"
	Noticing        Part = "noticing the failure"
	FirstTimeout    Part = "first timeout" // replaces Noticing if the cluster has never had a leader
	SplitVotes      Part = "split votes"
	FailedElections Part = "failed elections"
	FailedPreVotes  Part = "failed pre-votes"
	Election        Part = "successful election"
	Finding         Part = "clients finding the leader"
	FirstWork       Part = "new leader's first work"
)

// Components of a message's latency in a queue or log, in addition to NoLeader and Finding.
const (
	InPublisher Part = "waiting in the publisher"
	Blocked     Part = "blocked by a full queue"
	Replication Part = "replication" // replicating the publish, delivery and ack, including network time
	InQueue     Part = "waiting in the queue"
	Redelivery  Part = "redelivery" // from the message's first lease to its last
	InPrefetch  Part = "waiting in a prefetch"
	Work        Part = "work"
	NoConsumer  Part = "waiting for the consumer" // the consumer that holds the message is paused or down
)

// Unassigned is the component for time whose cause is unknown.
const Unassigned Part = "unassigned"

// description pairs a component with the phrase that refers to it in a sentence such as "Raft
// spends 75 ms on ...".
type description struct {
	part   Part
	phrase string
}

// descriptions lists the components in the order in which tables and bar charts show them.
var descriptions = []description{
	{Network, "network delays"},
	{Disk, "disk syncs"},
	{Processor, "CPU work"},
	{OtherWork, "waiting behind other work"},
	{LostMessages, "waiting after a lost message"},
	{Timers, "waiting for a server's timer"},
	{Paused, "waiting for a paused machine"},
	{NoLeader, "waiting for a leader"},
	{ClientTimeouts, "client timeouts"},
	{CutOff, "waiting while the client is partitioned from the server"},
	{NoQuorum, "waiting for a quorum"},
	{Noticing, "failure detection"},
	{FirstTimeout, "waiting for the first election timeout"},
	{FailedPreVotes, "failed pre-votes"},
	{SplitVotes, "split votes"},
	{FailedElections, "failed elections"},
	{Election, "the successful election"},
	{Finding, "leader discovery by clients"},
	{FirstWork, "the new leader's first request"},
	{InPublisher, "waiting in the publisher"},
	{Blocked, "waiting for space in a full queue"},
	{Replication, "replication and network delays"},
	{InQueue, "waiting in the queue"},
	{Redelivery, "redeliveries"},
	{InPrefetch, "waiting in a consumer's prefetch buffer"},
	{Work, "processing by a consumer"},
	{NoConsumer, "waiting for a paused consumer"},
	{Unassigned, "unattributed delays"},
}

// Parts returns all components, in display order.
func Parts() (all []Part) {
	for _, d := range descriptions {
		all = append(all, d.part)
	}
	return all
}

// Rank returns the position of p in tables and bar charts. It returns -1 for an unknown component,
// such as one saved by another release, which therefore sorts first.
func (p Part) Rank() int {
	return slices.IndexFunc(descriptions, func(d description) bool { return d.part == p })
}

// Phrase returns the phrase that refers to p in a sentence.
func (p Part) Phrase() string {
	if p.Rank() < 0 {
		return string(p)
	}
	return descriptions[p.Rank()].phrase
}
