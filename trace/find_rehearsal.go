package trace

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"quorumlab/internal/text/links"
	"quorumlab/node"
	"quorumlab/trace/internal/exam"
)

// rehearsal confirms that a run planned by package exam is possible, by executing it on a copy of
// the cluster. It records the trace commands that it used. As in package exam, servers are numbered
// from 0.
type rehearsal struct {
	question    *question
	world       *World
	playerSteps int // number of steps that the web player shows before the first recorded command
	commands    []string
	err         error // first error; once it is set, further commands are ignored
}

// rehearse returns a copy of the cluster on which to try out a planned run. Servers cannot be
// cloned, so it creates the copy by replaying the command history.
func (q *question) rehearse() *rehearsal {
	r := &rehearsal{question: q, world: New(q.world.protocol)}
	for _, command := range q.world.history {
		parts := 0
		r.world.Watch(func(Part) { parts++ })
		r.do("%s", command)
		r.playerSteps += max(parts, 1)
	}
	r.world.Watch(nil)
	r.commands = nil
	r.completeDisks()
	return r
}

// completeDisks fills in the unspecified parts of the initial state, which normally happens at the
// first step, so that a plan can inspect the servers.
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

// finish returns the answer "yes" if the real servers reached the goal of the planned run without
// violating an invariant, and "unknown" otherwise.
func (r *rehearsal) finish(reached bool) finding {
	err := cmp.Or(r.err, r.world.broken, r.world.impossibleStateError())
	if err == nil && !reached {
		err = errors.New("they behave differently with these settings")
	}
	if err != nil {
		return finding{verdict: unknown}.because("the paper's rules allow such a run, but the servers did not reproduce it: %v", err)
	}
	if len(r.commands) == 0 {
		r.do("state")
	}
	link := links.Steps(r.world.protocol.Name, r.playerSteps, slices.Concat(r.question.world.history, r.commands))
	return finding{verdict: yes, run: Run{Commands: r.commands, Link: link}}
}

func (r *rehearsal) status(server int) node.Status { return r.world.machines[server].status() }

func (r *rehearsal) leads(server int) bool { return r.status(server).Role == node.LeaderRole }

func (r *rehearsal) disk(server int) exam.Server { return r.world.machines[server].disk() }

// follow executes the planned elections and replication steps on the servers. It also ensures that
// the last leader's term is high enough to be accepted by the servers in others.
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

// quiesce drops all in-flight messages and restarts any of the given servers that is not a
// follower, so that earlier leaders and candidates cannot interfere with the next election.
func (r *rehearsal) quiesce(servers []int) {
	r.dropAll()
	for _, server := range servers {
		if r.status(server).Role != node.FollowerRole {
			r.do("crash server=%d", server+1)
		}
	}
	if r.world.initial.begun && r.world.hasSetting("prevote", "checkquorum", "keepleader", "askfirst") {
		r.do("wait ms=1000") // wait until the servers no longer reject votes on account of a recent leader
	}
}

func (r *rehearsal) dropAll() {
	if len(r.world.messages) > 0 {
		r.do("drop")
	}
}

// raiseTerm makes the candidate lose elections until its next attempt will have a high enough term.
func (r *rehearsal) raiseTerm(round exam.Round, involved []int) {
	defer r.dropAll()
	c := round.Leader
	if round.Term != 0 {
		for term := r.status(c).Term + 1; term < round.Term; term++ {
			r.do("timeout server=%d", c+1)
		}
		return
	}
	// Among the servers with the highest term, prefer one that has voted, because it is certain to
	// reject the candidate.
	top := slices.MaxFunc(involved, func(a, b int) int {
		return cmp.Or(cmp.Compare(r.status(a).Term, r.status(b).Term), cmp.Compare(r.disk(a).Vote, r.disk(b).Vote))
	})
	next := r.question.nextTermOf(c, r.status(c).Term)
	highest := r.disk(top)
	switch {
	case next > highest.Term:
	case next < highest.Term || highest.Vote != 0 || r.world.hasSetting("prevote"):
		// restart the candidate, which might remember a higher ballot and win with the wrong
		// majority
		if r.question.world.initial.begun {
			r.do("crash server=%d", c+1)
		}
		r.do("timeout server=%d", c+1)
		r.deliverAmong(c, top)
	case next <= r.world.initial.newest: // this term already had a leader, although its votes were not specified
		r.do("timeout server=%d", c+1)
	}
}

// collectVotes delivers the messages among the round's voters until the candidate has won.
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

// maxTries bounds the loops that drive servers through a planned run, in case the servers do not
// behave as expected.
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

// copyPart delivers messages between a leader and a follower until the follower has the leader's
// entries up to index, but no later entries.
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

// decide executes a plan, and then has the last leader commit index and replicate the result to the
// servers in others too. If the leader needs more commands, a client sends them, using value for
// index unless value is empty. decide returns the leader's disk and whether index was committed.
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
