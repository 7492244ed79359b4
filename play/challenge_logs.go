package play

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/simulation/runrecord"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/trace"
)

// logPosition identifies a log index (or Paxos slot) on one server.
type logPosition struct {
	server int
	index  uint64
}

// overwritten looks for a log entry that a server replaces with an entry from another term, which
// may be lower.
func overwritten(r *recording.Run) (time.Duration, bool) {
	terms := make(map[logPosition]uint64)
	for _, change := range r.CloseUp.Entries {
		if change.Entry.Mark == 0 {
			continue
		}
		at := logPosition{change.Server, change.Place}
		if terms[at] != 0 && terms[at] != change.Entry.Mark {
			return r.CloseUp.Events[change.Event].At, true
		}
		terms[at] = change.Entry.Mark
	}
	return 0, false
}

// slots tracks the accepted and chosen values in the Paxos logs over the course of a run.
type slots struct {
	majority int
	entries  map[logPosition]runrecord.Entry
	accepted map[slotBallot]map[int]bool // servers that accepted each proposal
	chosen   map[uint64]string
}

type slotBallot struct{ slot, ballot uint64 }

// apply records a change to a server's log. A value is chosen as soon as a majority has accepted
// it, even if no server knows this yet.
func (s *slots) apply(change runrecord.EntryChange) {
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

// lacksChosen reports whether any chosen value is missing from a server's log.
func (s *slots) lacksChosen(server int) bool {
	for slot, value := range s.chosen {
		if s.entries[logPosition{server, slot}].Text != value {
			return true
		}
	}
	return false
}

// electedWithoutValue looks for a server that is missing a chosen value as a candidate, and then
// wins that election. We check the log during the candidacy because the server may learn the value
// from the promises just before it wins.
func electedWithoutValue(r *recording.Run) (time.Duration, bool) {
	c := candidaciesOf(r)
	return c.wonAt, c.wonAt > 0
}

// candidaciesOf summarises how Paxos servers whose logs are missing a chosen value fare in elections.
// A lesson's challenge is to get such a server elected.
type candidacies struct {
	chosen     bool          // whether any value has been chosen
	wonAt      time.Duration // when a server that was missing a chosen value first wins an election, or zero
	loser      string        // the most recent server to become a candidate while missing a chosen value
	winner     string        // the first server to win an election after the server in loser became a candidate
	caughtUp   string        // a candidate that was missing a value on restart, but has caught up
	early      string        // a server that replaced the first leader before any value was chosen
	passedOver string        // a follower that was missing a value when another server won
}

func candidaciesOf(r *recording.Run) (c candidacies) {
	logs := slots{
		majority: len(r.Servers)/2 + 1,
		entries:  make(map[logPosition]runrecord.Entry),
		accepted: make(map[slotBallot]map[int]bool),
		chosen:   make(map[uint64]string),
	}
	lacked := make([]bool, len(r.Servers))
	missed := make([]bool, len(r.Servers))
	roles := make([]node.Role, len(r.Servers))
	changes := r.CloseUp.Entries
	for _, s := range r.CloseUp.States {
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
			c.wonAt = r.CloseUp.Events[s.Event].At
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

// committedWithoutOldMembers reports whether any command in the trace advances the highest commit
// index while the three original servers are down.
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

// commandsSoFar returns the trace's commands up to and including the current step.
func commandsSoFar(s Steps) []string {
	now := s.Moments[s.At-1]
	var commands []string
	for _, c := range s.Commands[:now.Command] {
		commands = append(commands, c.Do)
	}
	return append(commands, now.Do)
}
