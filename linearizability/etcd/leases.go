package etcd

import (
	"fmt"
	"slices"
)

// lease lists the operations that may have granted a lease, and the operations that definitely
// revoked it.
type lease struct{ grants, revocations []int32 }

// revocation pairs a lease revocation with the revision at which it took effect. If its response
// was lost, the search chooses that revision.
type revocation struct {
	operation *operation
	revision  int64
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
	return leases
}

// checkLease returns the reason why put cannot attach a key to lease id at the current revision, or
// "" if it can. Grants and most revocations do not advance the revision, so operations at the same
// revision can be ordered only by real time.
func (s *state) checkLease(put *operation, id int64) string {
	l := s.leases[id]
	revocations := slices.DeleteFunc(slices.Clone(s.revoked), func(r revocation) bool { return r.operation.argument != id })
	for _, i := range l.revocations {
		if o := &s.operations[i]; o.revision <= s.revision {
			revocations = append(revocations, revocation{o, o.revision})
		}
	}
	if s.open && len(revocations) == 0 {
		return "" // the lease may have been granted before the history began
	}
	granted := false
	for _, i := range l.grants {
		g := &s.operations[i]
		if g.revision > s.revision || !put.unknown && put.ret < g.call {
			continue
		}
		granted = true
		follows := func(r revocation) bool {
			return g.revision > 0 && (g.revision < r.revision || !g.unknown && g.ret < r.operation.call)
		}
		if !slices.ContainsFunc(revocations, follows) {
			return ""
		}
	}
	if granted || len(revocations) > 0 {
		return fmt.Sprintf("it used lease %d, which had been revoked by revision %d", id, s.revision)
	}
	return fmt.Sprintf("it used lease %d, which had not been granted by revision %d", id, s.revision)
}
