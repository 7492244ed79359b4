package pool

import "time"

// leases tracks which seed ranges are assigned to workers.
type leases struct {
	duration time.Duration
	ranges   int
	done     func(r int) bool // reports whether the results file has every seed in range r

	next int // first range that take has not yet considered
	open map[int]*lease
}

// lease is the state of a range that has been assigned but is not yet complete.
type lease struct {
	expires time.Time
	uploads map[string][]byte // partial uploads by ID; multiple workers may upload after a lease expires
}

// take leases a range to a worker, preferring ranges whose leases have expired. It returns false if
// no range is available.
func (l *leases) take(now time.Time) (r int, ok bool) {
	for r, held := range l.open {
		if now.After(held.expires) {
			return r, l.renew(r, now) != nil
		}
	}
	for ; l.next < l.ranges; l.next++ {
		if l.open[l.next] == nil && l.renew(l.next, now) != nil {
			return l.next, true
		}
	}
	return 0, false
}

// renew extends the lease on a range, creating the lease if necessary because an earlier
// coordinator may have granted it. It returns nil if the range is invalid or already complete.
func (l *leases) renew(r int, now time.Time) *lease {
	if r < 0 || r >= l.ranges || l.done(r) {
		delete(l.open, r)
		return nil
	}
	if l.open[r] == nil {
		l.open[r] = &lease{uploads: make(map[string][]byte)}
	}
	l.open[r].expires = now.Add(l.duration)
	return l.open[r]
}

// assemble adds one chunk of a worker's results to the chunks already received for the same upload,
// and returns the complete results once the last chunk has arrived. If a chunk is missing, the
// lease eventually expires and the seeds are run again.
func (l *leases) assemble(p piece, now time.Time) (results []byte) {
	held := l.renew(p.Range, now)
	if held == nil || p.Offset < 0 || p.Offset > len(held.uploads[p.Upload]) {
		return nil
	}
	results = append(held.uploads[p.Upload][:p.Offset], p.Data...)
	if !p.Last {
		held.uploads[p.Upload] = results
		return nil
	}
	delete(held.uploads, p.Upload)
	return results
}
