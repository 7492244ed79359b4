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
	a.warnIgnored("elections", "the terms in the logs determine the number of elections")
	fromScratch := a.isBare("logs")
	goal := make(exam.State, len(s.state))
	texts := a.list("logs")
	if !fromScratch && len(texts) != len(goal) {
		a.fail("logs has %d values; want one for each of the %d servers, with - for an empty log, such as logs=(1-1-2,1,-)", len(texts), len(goal))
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
			a.fail("logs: invalid value %.40q; want up to %d terms between 1 and 255, separated by -, such as logs=(1-1-2,1,-)", texts[i], maxFindEntries)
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

// produce executes a planned sequence of elections and replication steps on real Raft servers, and
// verifies that it results in the logs in goal.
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
		return finding{verdict: unknown}.because("new leaders cannot produce these logs, but a current leader or an in-flight message might; run find before the first step")
	case !s.search.NoOp:
		return s.noAmong("every sequence of leaders up to the highest term, plus %d more. %s", exam.LateLeaders, s.moves())
	}
	return s.noAmong("every sequence of leaders, with any client requests. %s", s.moves())
}

// withAdvice adds a hint if the goal logs may be unreachable only because each new leader appends a
// no-op entry, which many textbook exercises omit.
func (s raftSolver) withAdvice(f finding, goal exam.State) finding {
	if f.outcome() != no || !s.search.NoOp {
		return f
	}
	s.search.NoOp = false
	_, found := s.search.Reach(s.state, goal)
	switch {
	case found:
		return f.because("new leaders can produce these logs only if they do not append a no-op, as in Figure 2; to see this, use: cluster n=%d skipnoop", len(goal))
	case s.search.GaveUp():
		return f.because("these logs may be possible if leaders do not append a no-op, as in Figure 2; to check, use: cluster n=%d skipnoop", len(goal))
	}
	return f
}
