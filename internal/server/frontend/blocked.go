package frontend

// blocker is implemented by queues that block publishers when memory or disk space runs low.
type blocker interface {
	Blocked() (reason string, changed <-chan struct{})
}

// Blocked returns the reason why publishers are blocked, and a channel that is closed when the
// reason changes. The channel is nil if publishers are not blocked.
func (g *Gateway) Blocked() (reason string, changed <-chan struct{}) {
	if q, ok := g.Queue.(blocker); ok {
		return q.Blocked()
	}
	return "", nil
}
