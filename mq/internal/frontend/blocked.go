package frontend

// blocker is implemented by a queue that may be short of memory or disk space.
type blocker interface {
	Blocked() (reason string, changed <-chan struct{})
}

// Blocked returns why publishers have to wait, and a channel that is closed when this changes. The
// channel is nil if they don't have to.
func (g *Gateway) Blocked() (reason string, changed <-chan struct{}) {
	if q, ok := g.Queue.(blocker); ok {
		return q.Blocked()
	}
	return "", nil
}
