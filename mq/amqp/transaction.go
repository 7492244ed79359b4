package amqp

import (
	"sync"

	"quorumlab/mq"
)

// transaction collects what a client has done since the last commit. It only delays:
// messages and settlements are applied one by one, as in RabbitMQ.
type transaction struct {
	publishes   []mq.Publish
	settlements []settleRequest
}

type settleRequest struct {
	tag      uint64
	multiple bool
	how      settlement
}

func (ch *channel) transact(id uint32) *exception {
	switch {
	case id == idTxSelect && ch.confirms:
		return refuse(preconditionFailed, "cannot switch from confirm to tx mode")
	case id == idTxSelect:
		if ch.tx == nil {
			ch.tx = new(transaction)
		}
		return answer(ch, false, txSelectOk{})
	case ch.tx == nil:
		return refuse(preconditionFailed, "channel is not transactional")
	case id == idTxRollback:
		ch.tx = new(transaction)
		return answer(ch, false, txRollbackOk{})
	}
	ch.later(id, ch.commit)
	return nil
}

func (ch *channel) commit() *exception {
	tx := ch.tx
	ch.tx = nil
	defer func() { ch.tx = new(transaction) }()
	var answers sync.WaitGroup
	failed := false // written by one goroutine, see Queue
	for _, c := range tx.publishes {
		answers.Add(1)
		ch.connection.gateway.Submit(c, func(answer []byte, err error) {
			defer answers.Done()
			accepted := ch.outcome(c.Exchange, answer, err)
			if result, err := c.Result(answer); accepted && c.Mandatory && (err != nil || result.Copies == 0) {
				ch.giveBack(c)
			}
			failed = failed || !accepted
		})
	}
	for _, s := range tx.settlements {
		if e := ch.settle(s.tag, s.multiple, s.how); e != nil {
			return e
		}
	}
	answers.Wait()
	if failed {
		return refuse(preconditionFailed, "partial tx completion")
	}
	return answer(ch, false, txCommitOk{})
}
