// Package exam reasons about the disks of a cluster, as a student does on paper. It says which rule a state
// breaks, and plans runs that answer a question. It knows only the rules of the papers. Package trace
// carries each plan out with the real servers before it answers yes.
//
// A plan has one leader at a time: first the late messages of former leaders, and then new elections. That
// loses no run. A server ignores terms and ballots below its own, so sorting the events of any run by their
// term leaves every disk as it was.
package exam

import (
	"fmt"
	"math"
	"strings"
)

// Server is what the disk of a server holds.
type Server struct {
	Term   uint64   // in Paxos, the promised ballot
	Vote   int      // the ID of a server, NoVote, or zero if it is not known
	Log    Log      // in Paxos, the ballot of each slot, or zero for none
	Values []string // in Paxos, the value of each slot
	Absent string   // why it can't take part in a run, such as "down"; empty if it can
	// LeftOut means that the question says nothing about the server, so its disk may hold anything.
	LeftOut bool
}

const (
	// AnyTerm is the term of a server if the question doesn't give it.
	AnyTerm = math.MaxUint64
	// Learned is the ballot of a value that is known to be chosen. It beats all others.
	Learned = math.MaxUint64
	// NoVote means that a server has not voted in its term.
	NoVote = -1
)

// State has the servers of a cluster. This package counts them from 0.
type State []Server

// Majority returns the size of the smallest majority.
func (s State) Majority() int { return len(s)/2 + 1 }

// Where returns the servers that meet a condition.
func (s State) Where(meets func(Server) bool) (servers []int) {
	for i, server := range s {
		if meets(server) {
			servers = append(servers, i)
		}
	}
	return servers
}

// Present returns the servers that can take part in a run.
func (s State) Present() []int {
	return s.Where(func(server Server) bool { return server.Absent == "" })
}

// NewestEntry returns the highest term or ballot of any entry.
func (s State) NewestEntry() (newest uint64) {
	for _, server := range s {
		for _, term := range server.Log {
			if term != Learned {
				newest = max(newest, term)
			}
		}
	}
	return newest
}

// Plan is a run, leader by leader.
type Plan []Round

// Round is an election, and what its winner does. For a former leader, it has only Former and Copies.
type Round struct {
	Former *Former
	Leader int
	Voters []int  // a bare majority, with the leader
	Term   uint64 // zero means any new one
	Length int    // the leader takes requests until its log is this long
	Copies []int  // for each server, the index up to which it gets the leader's log, or zero
}

// Impossible is a rule that a state breaks.
type Impossible struct{ Rule, Detail string }

func (e *Impossible) Error() string { return e.Detail + ". The rule: " + e.Rule }

func impossible(rule, format string, arguments ...any) error {
	return &Impossible{rule, fmt.Sprintf(format, arguments...)}
}

// Names lists servers, as in "S1, S2 and S4".
func Names(servers ...int) string {
	if len(servers) == 0 {
		return "no server"
	}
	var names []string
	for _, i := range servers {
		names = append(names, fmt.Sprintf("S%d", i+1))
	}
	return Join(names, "and")
}

// Join lists at least one word, with a conjunction before the last.
func Join(words []string, conjunction string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " " + conjunction + " " + words[last]
}
