package etcd

import (
	"cmp"
	"fmt"
	"slices"
)

// lease lists the operations that may have granted a lease, and the operations that definitely
// revoked it.
type lease struct{ grants, revocations []int32 }

// effect pairs a lease grant or revocation with the revision at which it took effect. If its
// response was lost, the search chooses that revision. For a grant, it is the revision of the first
// write that required the grant.
type effect struct {
	operation *operation
	revision  int64
}

// upTo removes the effects that follow the given revision from a list sorted by revision.
func upTo(effects []effect, revision int64) []effect {
	for len(effects) > 0 && effects[len(effects)-1].revision > revision {
		effects = effects[:len(effects)-1]
	}
	return effects
}

func (h *History) findLeases() map[int64]lease {
	leases := make(map[int64]lease)
	for i := range h.operations {
		switch o, l := &h.operations[i], leases[h.operations[i].argument]; {
		case o.rejection != accepted:
		case o.kind == grant:
			l.grants = append(l.grants, int32(i))
			leases[o.argument] = l
		case o.kind == revoke && o.revision > 0:
			l.revocations = append(l.revocations, int32(i))
			leases[o.argument] = l
		}
	}
	for _, l := range leases { // see checkLease
		slices.SortStableFunc(l.grants, func(a, b int32) int { return cmp.Compare(h.operations[a].call, h.operations[b].call) })
	}
	return leases
}

// checkLease returns the reason why put cannot attach a key to lease id at the current revision, or
// "" if it can. Grants and most revocations do not advance the revision, so operations at the same
// revision can be ordered only by real time. If put requires a grant with an unknown outcome, we
// assume that the earliest unused grant took effect just before put.
func (s *state) checkLease(put *operation, id int64) string {
	l := s.leases[id]
	revocations := slices.DeleteFunc(slices.Clone(s.revoked), func(r effect) bool { return r.operation.argument != id })
	for _, i := range l.revocations {
		if o := &s.operations[i]; o.revision <= s.revision {
			revocations = append(revocations, effect{o, o.revision})
		}
	}
	if s.open && len(revocations) == 0 {
		return "" // the lease may have been granted before the history began
	}
	granted := false
	var unused *operation
	for _, i := range l.grants {
		g := &s.operations[i]
		if _, late := s.tooLate(g, s.revision+1); late || g.revision > s.revision || !put.unknown && put.ret < g.call {
			continue
		}
		granted = true
		revision := g.revision
		if revision <= 0 {
			used := slices.IndexFunc(s.granted, func(e effect) bool { return e.operation == g })
			if used < 0 {
				unused = cmp.Or(unused, g)
				continue
			}
			revision = s.granted[used].revision - 1
		}
		follows := func(r effect) bool { return revision < r.revision || !g.unknown && g.ret < r.operation.call }
		if !slices.ContainsFunc(revocations, follows) {
			return ""
		}
	}
	if unused != nil {
		s.granted = append(s.granted, effect{unused, s.revision + 1})
		return ""
	}
	if granted || len(revocations) > 0 {
		return fmt.Sprintf("it used lease %d, which had been revoked by revision %d", id, s.revision)
	}
	return fmt.Sprintf("it used lease %d, which had not been granted by revision %d", id, s.revision)
}
