package synod

import (
	"fmt"

	"quorumlab/node"
)

// Learner implements the learner role as a node.Handler. It has no persistent state, because it can
// always find out the chosen value again.
type Learner struct {
	env      node.Env
	config   Config
	accepted map[Proposal]map[node.ID]bool // the acceptors that have accepted each proposal
	learned  Value
}

// NewLearner returns a learner. It panics if the configuration is invalid.
func NewLearner(env node.Env, config Config) *Learner {
	config.must()
	return &Learner{env: env, config: config, accepted: make(map[Proposal]map[node.ID]bool)}
}

// Start implements node.Handler.
func (l *Learner) Start() { l.env.SetTimer(AttemptTimer, l.config.Patience) }

// Receive implements node.Handler. It counts acceptances separately for each proposal number. If a
// majority has accepted the same value under different numbers, a different value could still be
// chosen.
func (l *Learner) Receive(from node.ID, m node.Message) {
	accepted, ok := m.(Accepted)
	if !ok || l.learned != "" {
		return
	}
	by := l.accepted[accepted.Proposal]
	if by == nil {
		by = make(map[node.ID]bool)
		l.accepted[accepted.Proposal] = by
	}
	by[from] = true
	if len(by) >= l.config.majority() {
		l.learned = accepted.Proposal.Value
		l.env.StopTimer(AttemptTimer)
	}
}

// Timeout implements node.Handler. It asks the proposers to propose again, because messages may
// have been lost, or the acceptors may have accepted the value under different numbers: "If a
// learner needs to know whether a value has been chosen, it can have a proposer issue a proposal"
// (Paxos Made Simple §2.3).
func (l *Learner) Timeout(node.Timer) {
	for _, proposer := range l.config.Proposers {
		l.env.Send(proposer, Ask{})
	}
	l.env.SetTimer(AttemptTimer, l.config.Patience)
}

// Synced implements node.Handler. A learner does not use its disk.
func (l *Learner) Synced(node.Sync, error) {}

// Learned returns the chosen value, or "" if the learner doesn't know it yet.
func (l *Learner) Learned() Value { return l.learned }

func (l *Learner) String() string {
	if l.learned == "" {
		return "learner: knows nothing"
	}
	return fmt.Sprintf("learner: %s is chosen", l.learned)
}
