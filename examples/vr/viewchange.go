package vr

import (
	"slices"

	"quorumlab/rsm"
)

// suspect marks the current primary as suspected, and raises the proposed view to at least view.
func (s *Server) suspect(view uint64) {
	if s.leads() {
		s.executor.Abandon(0)
	}
	s.suspects = true
	s.proposed = max(s.proposed, view)
}

// propose broadcasts a StartViewChange message for the proposed view.
func (s *Server) propose() {
	s.broadcast(StartViewChange{s.proposed, s.view, slices.Clone(s.starts)})
}

// receiveStartViewChange handles another server's proposal for a view change. This server joins the
// view change if it has also lost contact with the primary, or if the sender is already in a later
// view and so cannot return to this one.
func (s *Server) receiveStartViewChange(from int, m StartViewChange) {
	s.proposals[from] = &m
	alone := s.suspects || s.status == changing || !s.leads() && s.silent >= minTimeoutTicks
	if m.View > s.view && (alone || m.Current > s.view) && (!s.suspects || m.View > s.proposed) {
		s.suspect(m.View)
		s.propose()
	}
	if s.suspects && s.supporters() >= s.majority() {
		s.enter(s.proposed)
		s.sendLog()
	}
}

// supporters returns the number of servers, including this one, that have proposed the same view.
// It excludes servers that have restarted since proposing, because they may have forgotten their
// proposal.
func (s *Server) supporters() int {
	starts := slices.Clone(s.starts)
	for _, p := range s.proposals {
		if p != nil {
			merge(starts, p.Starts)
		}
	}
	count := 1
	for i, p := range s.proposals {
		if p != nil && p.View == s.proposed && p.Starts[i] == starts[i] {
			count++
		}
	}
	return count
}

// merge updates starts, which holds the highest known boot count of each server, with any higher
// counts in others.
func merge(starts, others []int) {
	for i, n := range others {
		starts[i] = max(starts[i], n)
	}
}

// enter starts a view change that a majority supports. From this point, the server ignores messages
// from earlier views.
func (s *Server) enter(view uint64) {
	if s.leads() {
		s.executor.Abandon(0)
	}
	s.view = view
	s.proposed = max(view, s.proposed)
	s.status = changing
	s.resetTimeout()
	clear(s.logs)
}

// sendLog sends a DoViewChange message to the primary of the new view.
func (s *Server) sendLog() {
	m := DoViewChange{s.view, s.lastNormal, slices.Clip(s.log), s.commit}
	if to := s.primaryOf(s.view); to != s.self {
		s.send(to, m)
	} else {
		s.collect(to, m)
	}
}

// collect records a DoViewChange message and starts the new view once it has messages from a
// majority. It adopts the log with the highest LastNormal view, breaking ties in favour of the
// longest log.
func (s *Server) collect(from int, m DoViewChange) {
	if m.View > s.view {
		s.enter(m.View)
	}
	if m.View < s.view || s.status != changing || s.primaryOf(s.view) != s.self {
		return
	}
	s.logs[from] = &m
	s.logs[s.self] = &DoViewChange{s.view, s.lastNormal, s.log, s.commit}
	count, best, commit := 0, s.logs[s.self], 0
	for _, l := range s.logs {
		if l == nil {
			continue
		}
		count++
		commit = max(commit, l.Commit)
		if l.LastNormal > best.LastNormal || l.LastNormal == best.LastNormal && len(l.Log) > len(best.Log) {
			best = l
		}
	}
	if count < s.majority() {
		return
	}
	clear(s.held)
	s.adopt(s.view, 0, best.Log, commit)
	s.broadcast(StartView{s.view, 0, slices.Clip(s.log), s.commit})
}

// startView handles a StartView message by adopting the new view's log and acknowledging it.
func (s *Server) startView(m StartView) {
	if m.View > s.view || m.View == s.view && s.status == changing {
		s.adopt(m.View, m.From, m.Log, m.Commit)
		s.send(s.primaryOf(s.view), PrepareOK{s.view, len(s.log)})
	}
}

// adopt resumes normal operation in the given view, replacing the server's log entries starting at
// index from.
func (s *Server) adopt(view uint64, from int, log []rsm.Request, commit int) {
	if s.leads() {
		s.executor.Abandon(s.servers[s.primaryOf(view)])
	}
	s.log = append(slices.Clip(s.log[:from]), log...)
	s.view = view
	s.lastNormal = view
	s.proposed = max(view, s.proposed)
	s.status = normal
	s.resetTimeout()
	s.apply(commit)
}
