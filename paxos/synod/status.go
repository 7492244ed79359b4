package synod

import (
	"fmt"

	"quorumlab/node"
)

// TimerName implements node.TimerNamer.
func (p *Proposer) TimerName(t node.Timer) string { return timerName(t) }

// TimerName implements node.TimerNamer.
func (l *Learner) TimerName(t node.Timer) string { return timerName(t) }

func timerName(t node.Timer) string {
	if t == AttemptTimer {
		return "attempt timer"
	}
	return fmt.Sprintf("timer %d", t)
}

// Legend returns the diagram legend, which is the same for all roles.
func Legend() node.Legend {
	return node.Legend{
		Replies: []string{"Promise", "Accepted"},
		Words:   node.Words{Vote: "promise", Timer: "attempt timer", Term: "2.1: attempt 2, proposer 1"},
	}
}

// FaultTargets returns the message types that faults can target individually.
func FaultTargets() node.FaultTargets {
	return node.FaultTargets{Messages: [node.Purposes]string{
		node.Replicate: "Accept", node.Replicated: "Accepted",
		node.AskVote: "Prepare", node.Vote: "Promise",
		// these messages update a machine that has missed a higher proposal number or the chosen
		// value
		node.CatchUp: "Nack+Ask",
	}}
}
