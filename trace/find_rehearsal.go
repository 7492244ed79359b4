package trace

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorumlab/node"
	"quorumlab/trace/internal/exam"
)

// rehearsal carries out a plan in a copy of the world, and writes down its commands. Like package exam, it counts
// the servers from 0.
type rehearsal struct {
	question    *question
	world       *World
	playerSteps int // of the player, before the first command
	commands    []string
	err         error // the first; later commands do nothing
}

// rehearse copies the world. Handlers can't be copied, so it repeats the commands.
func (q *question) rehearse() *rehearsal {
	r := &rehearsal{question: q, world: New(q.world.protocol)}
	for _, command := range q.world.history {
		parts := 0
		r.world.Watch(func(Part) { parts++ })
		r.do("%s", command)
		r.world.initial.literal = q.world.initial.literal
		r.playerSteps += max(parts, 1)
	}
	r.world.Watch(nil)
	r.commands = nil
	r.completeDisks()
	return r
}

// completeDisks does now what the first step would do, so that a plan can look at the servers.
func (r *rehearsal) completeDisks() {
	if !r.world.initial.begun {
		r.world.checkInitialState()
		r.world.completeDisks()
	}
}

func (r *rehearsal) do(format string, arguments ...any) {
	if r.err != nil {
		return
	}
	command := fmt.Sprintf(format, arguments...)
	r.commands = append(r.commands, command)
	_, r.err = r.world.Do(command)
}

// finish returns yes if the real servers have reached the goal, and have kept every invariant.
func (r *rehearsal) finish(reached bool) finding {
	err := cmp.Or(r.err, r.world.broken, r.world.impossibleStateError())
	if err == nil && !reached {
		err = errors.New("they act differently with these settings")
	}
	if err != nil {
		return finding{verdict: unknown}.because("the rules of the paper allow a run, but the servers didn't follow it: %v", err)
	}
	if len(r.commands) == 0 {
		r.do("state")
	}
	text := strings.ReplaceAll(strings.Join(slices.Concat(r.question.world.history, r.commands), ";"), " ", "+")
	link := fmt.Sprintf("step/%s/%d/%s", r.world.protocol.Name, r.playerSteps, text)
	return finding{verdict: yes, run: Run{Commands: r.commands, Link: link}}
}

func (r *rehearsal) status(server int) node.Status { return r.world.machines[server].status() }

func (r *rehearsal) leads(server int) bool { return r.status(server).Role == node.LeaderRole }

func (r *rehearsal) disk(server int) exam.Server { return r.world.machines[server].disk() }

// follow carries out a plan. Its last leader must also be able to reach some other servers.
func (r *rehearsal) follow(plan exam.Plan, others ...int) {
	for i, round := range plan {
		if round.Former != nil {
			r.deliverLate(round)
			continue
		}
		involved := slices.Clone(round.Voters)
		for server, length := range round.Copies {
			if length > 0 {
				involved = append(involved, server)
			}
		}
		if i == len(plan)-1 {
			involved = append(involved, others...)
		}
		r.quiesce(involved)
		r.raiseTerm(round, involved)
		r.do("timeout server=%d", round.Leader+1)
		r.collectVotes(round)
		r.fillLog(round.Leader, round.Length)
		r.copyLog(round)
	}
}

func (r *rehearsal) deliverLate(round exam.Round) {
	for server, length := range round.Copies {
		if f := round.Former; length > 0 {
			r.do("deliver from=%d to=%d term=%d entries=%s", f.Sender(server)+1, server+1, f.Term, termList(f.Log[:length]))
		}
	}
}

// quiesce ends what is left of earlier rounds.
func (r *rehearsal) quiesce(servers []int) {
	r.dropAll()
	for _, server := range servers {
		if r.status(server).Role != node.FollowerRole {
			r.do("crash server=%d", server+1)
		}
	}
	if r.world.initial.begun && r.world.hasSetting("prevote", "checkquorum", "keepleader", "askfirst") {
		r.do("wait ms=1000") // these servers protect a leader that they have just heard
	}
}

func (r *rehearsal) dropAll() {
	if len(r.world.messages) > 0 {
		r.do("drop")
	}
}

// raiseTerm lets a candidate fail, so that the term of its next attempt is high enough.
func (r *rehearsal) raiseTerm(round exam.Round, involved []int) {
	defer r.dropAll()
	c := round.Leader
	if round.Term != 0 {
		for term := r.status(c).Term + 1; term < round.Term; term++ {
			r.do("timeout server=%d", c+1)
		}
		return
	}
	// Of the servers in the highest term, one that has voted is sure to refuse.
	top := slices.MaxFunc(involved, func(a, b int) int {
		return cmp.Or(cmp.Compare(r.status(a).Term, r.status(b).Term), cmp.Compare(r.disk(a).Vote, r.disk(b).Vote))
	})
	next := r.question.nextTermOf(c, r.status(c).Term)
	highest := r.disk(top)
	switch {
	case next > highest.Term:
	case next < highest.Term || highest.Vote != 0 || r.world.hasSetting("prevote"):
		if r.question.world.initial.begun { // it may remember a higher ballot, and win with the wrong majority
			r.do("crash server=%d", c+1)
		}
		r.do("timeout server=%d", c+1)
		r.deliverAmong(c, top)
	case next <= r.world.initial.newest: // the term has had a leader, but its votes were not typed
		r.do("timeout server=%d", c+1)
	}
}

// collectVotes delivers the messages among the voters, until the candidate has won.
func (r *rehearsal) collectVotes(round exam.Round) {
	if r.err != nil || r.leads(round.Leader) {
		return
	}
	voters := serverIDs(round.Voters)
	count := r.world.deliverUntil(maxMessages, voters, func() bool { return r.leads(round.Leader) })
	r.commands = append(r.commands, fmt.Sprintf("deliver only=%s max=%d", serverList(voters), count))
}

func (r *rehearsal) deliverAmong(servers ...int) {
	r.do("deliver only=%s", serverList(serverIDs(servers)))
}

func serverIDs(servers []int) (ids []node.ID) {
	for _, server := range servers {
		ids = append(ids, node.ID(server+1))
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// maxTries ends a loop in which the servers don't do what the plan expects.
const maxTries = 4 * maxFindEntries

func (r *rehearsal) fillLog(leader, length int) {
	for i := 0; i < maxTries && r.leads(leader) && int(r.status(leader).Last) < length; i++ {
		r.do("request server=%d", leader+1)
	}
}

func (r *rehearsal) copyLog(round exam.Round) {
	var whole []int
	for server, length := range round.Copies {
		switch length {
		case 0:
		case round.Length:
			whole = append(whole, server)
		default:
			r.copyPart(round.Leader, server, length)
		}
	}
	if whole != nil {
		r.deliverAmong(append(whole, round.Leader)...)
	}
}

// copyPart delivers the messages between a leader and a follower, until that has the entry at an index.
func (r *rehearsal) copyPart(leader, follower, index int) {
	pair := serverIDs([]int{leader, follower})
	term := r.disk(leader).Log.At(index)
	for i := 0; i < maxTries && r.disk(follower).Log.At(index) != term; i++ {
		next := slices.IndexFunc(r.world.messages, func(m Message) bool { return m.isAmong(pair) })
		if next < 0 {
			return
		}
		m := r.world.messages[next]
		if _, tooLong := r.question.shorten(m.Message, index); tooLong {
			r.do("deliver from=%d to=%d upto=%d", m.From, m.To, index)
		} else {
			r.do("deliver from=%d to=%d", m.From, m.To)
		}
	}
}

// decide carries out a plan, and lets its last leader commit an index. Some other servers get the result too.
// If the leader needs commands, a client sends the given value, or any. It returns the leader's disk.
func (r *rehearsal) decide(plan exam.Plan, index int, value string, others []int) (disk exam.Server, ok bool) {
	r.follow(plan, others...)
	last := plan[len(plan)-1]
	group := slices.Concat(last.Voters, others)
	committed := func() bool { return int(r.status(last.Leader).Committed) >= index }
	r.deliverAmong(group...)
	for i := 0; i < maxTries && r.leads(last.Leader) && !committed(); i++ {
		if value != "" && int(r.status(last.Leader).Last) == index-1 {
			r.do("request server=%d value=%s", last.Leader+1, value)
		} else {
			r.do("request server=%d", last.Leader+1)
		}
		r.deliverAmong(group...)
	}
	return r.disk(last.Leader), committed()
}
