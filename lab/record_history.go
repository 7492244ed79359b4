package lab

import (
	"quorumlab/internal/worlds/causal"
	"quorumlab/node"
)

// historyWatcher records the causal history of a repeated run.
type historyWatcher struct{ *causal.History }

func (w *historyWatcher) begin(world observed, _ func(node.ID) string) {
	w.History = causal.NewHistory(world)
}

func (w *historyWatcher) afterCall(id node.ID, h node.Handler) { w.AfterCall(id, h) }

// causalHistory repeats the run and returns its causal history.
func (r *Result) causalHistory() *causal.History {
	w := &historyWatcher{}
	r.watched(w)
	return w.History
}
