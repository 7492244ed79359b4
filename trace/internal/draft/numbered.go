package draft

import (
	"errors"

	"quorumlab/node"
	"quorumlab/paxos/synod"
)

// firstReportProposer adopts the first proposal that is reported in each attempt, instead of the
// proposal with the highest number.
type firstReportProposer struct {
	*synod.Proposer
	first synod.Promise // first promise that reported a proposal in the latest attempt
}

func (p *firstReportProposer) Receive(from node.ID, m node.Message) {
	promise, ok := m.(synod.Promise)
	if ok && promise.Accepted.Number != 0 && promise.Number > p.first.Number {
		p.first = promise
	}
	if ok && promise.Number == p.first.Number {
		m = p.first
	}
	p.Proposer.Receive(from, m)
}

// disklessAcceptor wipes its disk every time it starts.
type disklessAcceptor struct {
	*synod.Acceptor
	env node.Env
}

func (a disklessAcceptor) Start() {
	files, err := a.env.Disk().List()
	for _, file := range files {
		err = errors.Join(err, a.env.Disk().Remove(file))
	}
	if err != nil {
		a.env.Exit(err)
		return
	}
	a.Acceptor.Start()
}
