package play

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/trace"
)

// logPosition is an index or slot in the log of one server.
type logPosition struct {
	server int
	index  uint64
}

// overwritten looks for an entry that a server replaces. The new one may have a lower term.
func overwritten(r *Run) (time.Duration, bool) {
	terms := make(map[logPosition]uint64)
	for _, change := range r.closeUp.Entries {
		if change.Entry.Mark == 0 {
			continue
		}
		at := logPosition{change.Server, change.Place}
		if terms[at] != 0 && terms[at] != change.Entry.Mark {
			return r.closeUp.Events[change.Event].At, true
		}
		terms[at] = change.Entry.Mark
	}
	return 0, false
}

// slots follows the logs of Paxos through a run.
type slots struct {
	majority int
	entries  map[logPosition]lab.Entry
	accepted map[slotBallot]map[int]bool // by which servers
	chosen   map[uint64]string
}

type slotBallot struct{ slot, ballot uint64 }

// apply takes a change of a log. A value is chosen once a majority has accepted it, whether or not a server knows.
func (s *slots) apply(change lab.EntryChange) {
	s.entries[logPosition{change.Server, change.Place}] = change.Entry
	if change.Entry.Mark == 0 {
		return
	}
	proposal := slotBallot{change.Place, change.Entry.Mark}
	if s.accepted[proposal] == nil {
		s.accepted[proposal] = make(map[int]bool)
	}
	s.accepted[proposal][change.Server] = true
	if len(s.accepted[proposal]) >= s.majority {
		s.chosen[change.Place] = change.Entry.Text
	}
}

// lacksChosen reports whether a server lacks a chosen value.
func (s *slots) lacksChosen(server int) bool {
	for slot, value := range s.chosen {
		if s.entries[logPosition{server, slot}].Text != value {
			return true
		}
	}
	return false
}

// electedWithoutValue looks for a server that lacks a chosen value while it runs for election, and wins
// that election. It may get the value just before it wins, together with the promises.
func electedWithoutValue(r *Run) (time.Duration, bool) {
	c := r.candidacies()
	return c.wonAt, c.wonAt > 0
}

// candidacies is what becomes of the servers that lack a chosen value.
type candidacies struct {
	chosen     bool          // any value is
	wonAt      time.Duration // when such a server first wins, or zero
	loser      string        // the last one that has run for election
	winner     string        // the first server that wins after that
	caughtUp   string        // a candidate that had lacked a value when it restarted, but no longer does
	early      string        // a server that has replaced the first leader before any value was chosen
	passedOver string        // a running server that lacked a value when another one won
}

func (r *Run) candidacies() (c candidacies) {
	logs := slots{
		majority: len(r.Servers)/2 + 1,
		entries:  make(map[logPosition]lab.Entry),
		accepted: make(map[slotBallot]map[int]bool),
		chosen:   make(map[uint64]string),
	}
	lacked := make([]bool, len(r.Servers))
	missed := make([]bool, len(r.Servers))
	roles := make([]node.Role, len(r.Servers))
	changes := r.closeUp.Entries
	for _, s := range r.closeUp.States {
		for len(changes) > 0 && changes[0].Event <= s.Event {
			logs.apply(changes[0])
			changes = changes[1:]
		}
		c.chosen = len(logs.chosen) > 0
		name, was := r.Servers[s.Server], roles[s.Server]
		roles[s.Server] = s.View.Kind
		lacks := logs.lacksChosen(s.Server)
		missed[s.Server] = missed[s.Server] || lacks && was == node.NoRole
		switch {
		case s.View.Kind == node.LeaderRole && lacked[s.Server]:
			c.wonAt = r.closeUp.Events[s.Event].At
			return c
		case s.View.Kind == node.LeaderRole && was != node.LeaderRole:
			if c.winner != "" && !c.chosen {
				c.early = name
			}
			c.winner = cmp.Or(c.winner, name)
			for other, role := range roles {
				if role == node.FollowerRole && logs.lacksChosen(other) {
					c.passedOver = r.Servers[other]
				}
			}
		case s.View.Kind != node.CandidateRole:
			lacked[s.Server] = false
		case lacks:
			lacked[s.Server] = true
			c.loser = name
			c.winner = ""
		case missed[s.Server]:
			c.caughtUp = name
		}
	}
	return c
}

func firstLeaderInstallsSnapshot(s Steps) bool {
	return slices.ContainsFunc(s.Moments[:s.At], func(m Moment) bool {
		return strings.Contains(m.Results, "S1 "+string(raft.MarkSnapshotInstalled))
	})
}

const oldMembers = 3

// committedWithoutOldMembers looks for a command that raises the highest commit index of the run while
// the first three servers are down.
func committedWithoutOldMembers(s Steps) bool {
	isUp := func(server trace.Server) bool { return server.Up }
	world := trace.New(trace.Raft)
	var highest uint64
	for _, command := range commandsSoFar(s) {
		if _, err := world.Do(command); err != nil {
			return false
		}
		servers := world.View().Servers
		before := highest
		for _, server := range servers {
			highest = max(highest, server.Committed)
		}
		if highest > before && len(servers) > oldMembers && !slices.ContainsFunc(servers[:oldMembers], isUp) {
			return true
		}
	}
	return false
}

// commandsSoFar returns the commands that lead to the current moment.
func commandsSoFar(s Steps) []string {
	now := s.Moments[s.At-1]
	var commands []string
	for _, c := range s.Commands[:now.Command] {
		commands = append(commands, c.Do)
	}
	return append(commands, now.Do)
}
