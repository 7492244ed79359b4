// Package trace runs a protocol step by step: nothing happens by itself, and each command
// makes one thing happen. A command is a line of text, such as "timeout server=1" or
// "deliver from=1 to=2". The page docs/teaching/traces.md lists them, and so does [Protocol.Usage].
//
// A [Script] is a file with commands, comments and results. The tests of raft and paxos run
// those in their folders testdata/traces, and the player opens and saves them:
//
//	# A normal election (Raft §5.2). S1 times out first.
//	cluster n=3
//	----
//	ok
//
//	timeout server=1
//	----
//	  S1 became candidate of term 1
//
// A [World] runs the commands for any node.Handler, given as a [Protocol]. It also lists
// everything that can happen next ([World.View]).
//
// # Questions
//
// With [Raft] and [Paxos], the command log types the disk of a server, and find asks what can
// happen next:
//
//	cluster n=3
//	log server=1 term=2 vote=1 entries=(1,2)
//	log server=2 term=2 vote=1 entries=(1)
//	find leader
//	find index=2 lost=2
//
// The answer begins with yes, no or unknown. A yes comes with a [Run], and a no with what was
// searched. A server without the command log gets the least that makes the state legal, and late
// messages of former leaders are searched too. A state that breaks a rule of the protocol gets a
// warning, and find refuses it.
//
// # Time
//
// A message arrives, and a timer fires, only when a command says so, in any order. A server's
// clock stands still, except that it shows at least the deadline of a timer that has fired.
// All syncs end in the event that started them. So do timers without a delay, apart from
// those in Protocol.Held.
package trace
