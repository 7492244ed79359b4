package vr

import "slices"

// help answers a server that has lost its state.
func (s *Server) receiveRecovery(from int, m Recovery) {
	s.starts[from] = max(s.starts[from], m.Start)
	if s.status != normal {
		return
	}
	if m.Proposed > s.view { // it must not come back in a view as old as this one
		s.suspect(m.Proposed)
	}
	r := RecoveryResponse{Start: m.Start, View: s.view, Proposed: s.proposed, Starts: slices.Clone(s.starts)}
	if s.primaryOf(s.view) == s.self {
		r.Primary = true
		r.Log = slices.Clip(s.log)
		r.Commit = s.commit
	}
	s.send(from, r)
}

// recover takes the state of the latest view when a majority has answered.
//
// Before its restart, the server may have given its log to the primary of a later view. Then
// a majority had proposed that view, and one of these answers says so. It must not take part
// in an earlier view.
func (s *Server) recover(from int, m RecoveryResponse) {
	if s.status != recovering || m.Start != s.starts[s.self] {
		return
	}
	s.responses[from] = &m
	s.proposed = max(s.proposed, m.Proposed)
	merge(s.starts, m.Starts)
	count, latest := 0, &m
	for _, r := range s.responses {
		if r == nil {
			continue
		}
		count++
		if r.View > latest.View || r.View == latest.View && r.Primary {
			latest = r
		}
	}
	if count >= s.majority() && latest.Primary && latest.View >= s.proposed {
		clear(s.responses)
		s.adopt(latest.View, 0, latest.Log, latest.Commit)
	}
}
