package critical

import (
	"slices"
	"strings"
)

// Part identifies a latency component, such as network or disk time. Its value appears in saved files,
// whereas people see its [Part.Label].
type Part string

// Components of an operation's latency.
const (
	Network        Part = "network"                   // a message in flight
	Disk           Part = "disk"                      // a disk sync
	Processor      Part = "processor"                 // a machine handling the operation's message
	OtherWork      Part = "waiting behind other work" // queueing for a CPU, a disk, a link or the leader
	LostMessages   Part = "lost messages"             // waiting for a server or client to resend a lost message
	Timers         Part = "servers' timers"           // waiting for a timer, such as the next heartbeat
	Paused         Part = "paused machine"            // waiting for a machine to resume
	NoLeader       Part = "waiting for a leader"      // no leader can reach a quorum
	ClientTimeouts Part = "client's timeouts"         // the client waits to retry, although nothing was lost
	CutOff         Part = "client cut off"            // the client is partitioned from the server that it needs
)

// Components of an outage that ends with the election of a new leader. Other outages are split into
// the same components as an operation.
const (
	NoQuorum        Part = "no quorum"                  // too few servers are running and connected
	Noticing        Part = "noticing the failure"       // until a timeout lets a server campaign, or lets a voter agree
	FirstTimeout    Part = "first timeout"              // replaces Noticing if the cluster has never had a leader
	SplitVotes      Part = "split votes"                // elections that competing candidates lost to each other
	FailedElections Part = "failed elections"           // other elections that produced no lasting leader
	FailedPreVotes  Part = "failed pre-votes"           // not included in the failed-elections metric
	Election        Part = "successful election"        // from the winner's first granted request, including its pre-vote
	Finding         Part = "clients finding the leader" // until the request that ends the outage reaches the leader
	FirstWork       Part = "new leader's first work"    // from that request's arrival until its response arrives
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

// PartNamed returns the component with the given stored name, label or phrase.
func PartNamed(name string) Part {
	for _, d := range descriptions {
		if d.phrase == name || d.part.Label() == name {
			return d.part
		}
	}
	return Part(name)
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

// Label returns the name of p in tables and legends.
func (p Part) Label() string { return strings.TrimPrefix(p.Phrase(), "the ") }
