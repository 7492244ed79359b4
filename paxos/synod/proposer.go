package synod

import (
	"fmt"

	"quorumlab/internal/wal"
	"quorumlab/node"
)

// AttemptTimer is the only timer that proposers and learners use. It fires when it is time to
// retry.
const AttemptTimer node.Timer = 0

// Proposer implements the proposer role as a node.Handler. It retries until a value is chosen,
// which may be its own value or another proposer's.
type Proposer struct {
	env    node.Env
	config Config
	log    *wal.Log
	value  Value // the proposer's own value

	number   Number // proposal number of the current or most recent attempt
	highest  Number // highest number seen in any Nack
	phase    phase
	promises map[node.ID]Promise // promises received in phase 1
	proposal Proposal            // proposal sent in phase 2
	accepted map[node.ID]bool
}

type phase uint8

const (
	pausing   phase = iota // between two attempts
	preparing              // phase 1
	proposing              // phase 2
	done                   // the proposal has been chosen
)

// NewProposer returns a proposer for the given value. It panics if the value is empty or the
// configuration is invalid.
func NewProposer(env node.Env, config Config, value Value) *Proposer {
	config.must()
	if value == "" {
		panic("synod: the proposed value must not be empty")
	}
	return &Proposer{env: env, config: config, value: value}
}

// Start implements node.Handler.
func (p *Proposer) Start() {
	log, records, err := wal.Open(p.env, "proposer")
	if err != nil {
		p.env.Exit(err)
		return
	}
	p.log = log
	for _, b := range records {
		last, err := decodeProposal(b)
		if err != nil {
			p.env.Exit(err)
			return
		}
		p.number = last.Number
	}
	p.prepare()
	p.log.Flush()
}

// prepare starts a new attempt with phase 1a. The proposal number must be durable before any
// acceptor receives it: "Each proposer remembers (in stable storage) the highest-numbered proposal
// it has tried to issue" (Paxos Made Simple §2.5). Otherwise, the proposer might reuse the number
// for a different value after a crash.
func (p *Proposer) prepare() {
	p.number = max(p.number, p.highest).next(p.env.ID())
	if err := p.log.Append(encodeProposal(Proposal{Number: p.number})); err != nil {
		p.env.Exit(err)
		return
	}
	p.phase = preparing
	p.promises = make(map[node.ID]Promise)
	for _, acceptor := range p.config.Acceptors {
		p.log.Send(acceptor, Prepare{Number: p.number})
	}
	p.env.SetTimer(AttemptTimer, p.config.Patience)
}

// Receive implements node.Handler.
func (p *Proposer) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case Promise:
		p.receivePromise(from, m)
	case Accepted:
		p.receiveAccepted(from, m)
	case Nack:
		p.receiveNack(m)
	case Ask:
		if p.phase == done {
			p.prepare() // get the same value chosen again, so that the learner observes it
		}
	}
	p.log.Flush()
}

// receivePromise counts promises, and starts phase 2 once a majority has promised. Later promises
// must not change the proposal, because each proposal number must have exactly one value.
func (p *Proposer) receivePromise(from node.ID, m Promise) {
	if p.phase != preparing || m.Number != p.number {
		return
	}
	p.promises[from] = m
	if len(p.promises) == p.config.majority() {
		p.propose()
	}
}

// propose implements phase 2a. The proposed value is that "of the highest-numbered proposal among
// the responses, or is any value if the responses reported no proposals" (Paxos Made Simple §2.2).
func (p *Proposer) propose() {
	var highest Proposal
	for _, acceptor := range p.config.Acceptors {
		if reported := p.promises[acceptor].Accepted; reported.Number > highest.Number {
			highest = reported
		}
	}
	p.proposal = Proposal{Number: p.number, Value: highest.Value}
	if highest.Number == 0 {
		p.proposal.Value = p.value
	}
	p.phase = proposing
	p.accepted = make(map[node.ID]bool)
	for _, acceptor := range p.config.Acceptors {
		p.env.Send(acceptor, Accept{Proposal: p.proposal})
	}
}

// receiveAccepted counts acceptances of the current proposal. The proposer is done once a majority
// has accepted it.
func (p *Proposer) receiveAccepted(from node.ID, m Accepted) {
	if p.phase != proposing || m.Proposal != p.proposal {
		return
	}
	p.accepted[from] = true
	if len(p.accepted) == p.config.majority() {
		p.phase = done
		p.env.StopTimer(AttemptTimer)
	}
}

// receiveNack abandons the current attempt and waits for a random time, which gives a competing
// proposer a chance to finish (Paxos Made Simple §2.4).
func (p *Proposer) receiveNack(m Nack) {
	p.highest = max(p.highest, m.Promised)
	if m.Number != p.number || p.phase != preparing && p.phase != proposing {
		return
	}
	p.phase = pausing
	pause := p.env.Rand().N(p.config.Backoff + 1)
	p.env.SetTimer(AttemptTimer, pause)
}

// Timeout implements node.Handler. It starts another attempt.
func (p *Proposer) Timeout(node.Timer) {
	p.prepare()
	p.log.Flush()
}

// Synced implements node.Handler.
func (p *Proposer) Synced(s node.Sync, err error) {
	if err := p.log.Synced(s, err); err != nil {
		p.env.Exit(err)
	}
}

// Done returns the value that the proposer most recently proposed, and whether the proposer knows
// that this value has been chosen.
func (p *Proposer) Done() (Value, bool) { return p.proposal.Value, p.phase == done }

func (p *Proposer) String() string {
	state := [...]string{"pausing after", "preparing", "proposing in", "done in"}[p.phase]
	return fmt.Sprintf("proposer of %s: %s %v", p.value, state, p.number)
}
