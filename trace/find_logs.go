package trace

import (
	"slices"
	"strings"

	"quorumlab/trace/internal/exam"
)

// readLogs parses a "find logs" question, which asks whether Raft can produce the given logs from
// the current state. If no logs are given, it asks whether a new cluster can produce the current
// logs.
func (s raftSolver) readLogs(a *arguments) (ask func()) {
	a.warnIgnored("elections", "the terms of the logs limit the elections")
	fromScratch := a.isBare("logs")
	goal := make(exam.State, len(s.state))
	texts := a.list("logs")
	if !fromScratch && len(texts) != len(goal) {
		a.fail("logs has %d values; type one for each of the %d servers, and - for an empty log, as in: logs=(1-1-2,1,-)", len(texts), len(goal))
		return nil
	}
	for i := range goal {
		goal[i] = exam.Server{Term: exam.AnyTerm, Log: s.state[i].Log}
		if fromScratch {
			if s.atInitialState && s.world.initial.disks[i].LeftOut {
				goal[i] = s.world.initial.disks[i]
			}
			continue
		}
		log, err := parseTerms(strings.Fields(strings.ReplaceAll(texts[i], "-", " ")))
		if err != nil || len(log) > maxFindEntries {
			a.fail("logs has the value %.40q; type up to %d terms from 1 to 255 with - between them, as in: logs=(1-1-2,1,-)", texts[i], maxFindEntries)
		}
		goal[i].Log = log
	}
	return func() { s.report(s.reach(goal, fromScratch).about("these logs", "arise")) }
}

func (s raftSolver) reach(goal exam.State, fromScratch bool) finding {
	if err := exam.CheckRaft(goal); err != nil {
		return finding{verdict: no}.because("they are impossible: %v", err)
	}
	if fromScratch {
		s.state = make(exam.State, len(goal))
		s.atInitialState = false
		s.busy = false
	}
	plan, found := s.search.Reach(s.state, goal)
	if !found {
		return s.withAdvice(s.withLateLogs(s.notReached(goal), goal), goal)
	}
	r := s.rehearse()
	if fromScratch {
		r.do("%s", s.world.history[0])
	}
	return s.produce(r, plan, goal)
}

// produce executes a plan on real servers, and verifies that it results in the logs in goal.
func (s raftSolver) produce(r *rehearsal, plan exam.Plan, goal exam.State) finding {
	r.follow(plan)
	differs := slices.ContainsFunc(s.state.Present(), func(i int) bool {
		return !goal[i].LeftOut && !slices.Equal(r.disk(i).Log, goal[i].Log)
	})
	f := r.finish(!differs)
	for _, round := range plan {
		if round.Former != nil {
			f.reasons = append(f.reasons, lateMessages(round)...)
			continue
		}
		f = f.because("in term %d, %s", round.Term, s.leaders(exam.Plan{round}))
	}
	return f
}

func (s raftSolver) notReached(goal exam.State) finding {
	switch {
	case s.search.GaveUp():
		return s.gaveUp()
	case s.busy:
		return finding{verdict: unknown}.because("new leaders can't produce them, but a current leader or a message under way may; ask before the first step")
	case !s.search.NoOp:
		return s.noAmong("every order of leaders up to the newest term, and %d more. %s", exam.LateLeaders, s.moves())
	}
	return s.noAmong("every order of leaders, with any requests. %s", s.moves())
}

// withAdvice adds a hint to a no that may be caused only by the new leader's no-op entry, which
// many exam questions omit.
func (s raftSolver) withAdvice(f finding, goal exam.State) finding {
	if f.outcome() != no || !s.search.NoOp {
		return f
	}
	s.search.NoOp = false
	_, found := s.search.Reach(s.state, goal)
	switch {
	case found:
		return f.because("new leaders can produce them only if they append no no-op, as in Figure 2; to see that, type: cluster n=%d skipnoop", len(goal))
	case s.search.GaveUp():
		return f.because("they may arise if leaders append no no-op, as in Figure 2; to ask that, type: cluster n=%d skipnoop", len(goal))
	}
	return f
}
