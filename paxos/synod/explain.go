package synod

import (
	"fmt"

	"quorumlab/node"
)

// Insight implements node.InsightReporter.
func (a *Acceptor) Insight() node.Insight {
	in := node.Insight{Role: "acceptor", Synced: a.log != nil && a.log.Covers(a.log.Written())}
	if a.promised != 0 {
		in.Summary = fmt.Sprintf("promised %v", a.promised)
	}
	if a.accepted.Number != 0 {
		in.Summary += fmt.Sprintf(", accepted %v", a.accepted)
		in.Accepted = node.LogEntry{Term: uint64(a.accepted.Number), Command: string(a.accepted.Value)}
	}
	return in
}

// Insight implements node.InsightReporter.
func (p *Proposer) Insight() node.Insight {
	in := node.Insight{Role: "proposer of " + string(p.value), Timer: AttemptTimer, Timeout: max(p.config.Patience, p.config.Backoff)}
	switch p.phase {
	case pausing:
		in.Summary = fmt.Sprintf("abandoned %v", p.number)
	case preparing:
		in.Summary, in.Needed = fmt.Sprintf("preparing %v", p.number), p.config.majority()
		for _, acceptor := range p.config.Acceptors {
			if _, promised := p.promises[acceptor]; promised {
				in.Votes = append(in.Votes, acceptor)
			}
		}
	case proposing:
		// Report responses rather than acceptances, because more acceptors may have accepted than
		// the proposer has heard from.
		in.Summary = fmt.Sprintf("proposing %v, responses: %d", p.proposal, len(p.accepted))
	case done:
		in.Summary = fmt.Sprintf("has learned %s", p.proposal.Value)
	}
	return in
}

// Insight implements node.InsightReporter.
func (l *Learner) Insight() node.Insight {
	if l.learned == "" {
		return node.Insight{Role: "learner"}
	}
	return node.Insight{Role: "learner", Summary: fmt.Sprintf("has learned %s", l.learned)}
}

// Legend implements node.LegendReporter.
func (p *Proposer) Legend() node.Legend { return Legend() }

// MessageTypes implements node.MessageLister. The order matches package paxos, so that diagrams use
// the same colours for both protocols.
func (p *Proposer) MessageTypes() []string {
	return []string{"Accept", "Prepare", "Accepted", "Promise", "Request", "Reply", "Nack", "Ask"}
}

// Explain implements node.Explainer.
func (m Prepare) Explain() string { return fmt.Sprintf("a request to prepare %v", m.Number) }

// Explain implements node.Explainer.
func (m Promise) Explain() string {
	if m.Accepted.Number == 0 {
		return fmt.Sprintf("a promise for %v", m.Number)
	}
	return fmt.Sprintf("a promise for %v with the accepted proposal %v", m.Number, m.Accepted)
}

// Explain implements node.Explainer.
func (m Accept) Explain() string { return fmt.Sprintf("the proposal %v", m.Proposal) }

// Explain implements node.Explainer.
func (m Accepted) Explain() string { return fmt.Sprintf("an acceptance of %v", m.Proposal) }

// Explain implements node.Explainer.
func (m Nack) Explain() string { return fmt.Sprintf("a rejection of %v", m.Number) }

// Explain implements node.Explainer.
func (m Ask) Explain() string { return "a request to propose again" }

// Refuses implements node.Refuser.
func (m Nack) Refuses() bool { return true }
