package kafkaload

import (
	"fmt"
	"time"

	"quorumlab/internal/checkers/consistency"
	"quorumlab/internal/queue/topics"
	"quorumlab/linearizability"
)

// producer is an idempotent Kafka producer. If it has a transactional ID, it uses the KIP-890
// transaction protocol.
type producer struct {
	*client
	transaction string
	id          topics.Producer
	failed      bool // the producer must obtain a new epoch
	sequences   map[topics.Partition]int32
	values      int // number of values generated so far

	lastBatch *topics.Produce
	lastEnd   *topics.EndTransaction
}

func newProducer(c *client, transaction string) *producer {
	return &producer{client: c, transaction: transaction, id: topics.NoProducer, failed: true}
}

// transactionTimeout is deliberately shorter than many outages, so that transactions time out.
const transactionTimeout = 2 * time.Second

// become sets the producer ID and epoch. If either has changed, sequence numbers restart at zero.
func (p *producer) become(id topics.Producer) {
	if id != p.id {
		p.id, p.sequences = id, map[topics.Partition]int32{}
	}
}

func (p *producer) init(then func()) {
	if !p.failed {
		then()
		return
	}
	timeout := transactionTimeout
	if p.last {
		timeout = time.Minute
	}
	request(p.client, topics.InitProducer{Transaction: p.transaction, Timeout: timeout, Current: p.id}, func(g topics.Granted) {
		p.become(g.Producer)
		p.failed = g.Code != 0
		p.init(then)
	})
}

// write sends a batch of records. It sometimes follows the batch with a stale duplicate of the
// previous batch or EndTransaction request, which must have no effect.
func (p *producer) write(to topics.Partition, values []string, then func(topics.Produced)) {
	var all []topics.Record
	for _, v := range values {
		all = append(all, topics.Record{Value: []byte(v)})
	}
	c := topics.Produce{Partition: to, Transaction: p.transaction, Implicit: true, Batch: topics.NewBatch(p.id, p.sequences[to], p.transaction != "", 0, all...)}
	request(p.client, c, func(r topics.Produced) {
		previous := p.lastBatch
		p.sequences[to] += int32(len(all))
		p.lastBatch = &c
		if r.Code != 0 {
			p.failed, p.lastBatch = true, nil
		}
		switch {
		case previous != nil && p.sometimes(8):
			request(p.client, *previous, func(topics.Produced) { then(r) })
		case p.lastEnd != nil && p.sometimes(8):
			request(p.client, *p.lastEnd, func(topics.Granted) { then(r) })
		default:
			then(r)
		}
	})
}

// endTransaction commits the transaction if commit is true and no request has failed. Otherwise, it
// aborts the transaction.
func (p *producer) endTransaction(commit bool, then func(linearizability.Outcome)) {
	c := topics.EndTransaction{Transaction: p.transaction, Producer: p.id, Commit: commit && !p.failed, Fence: true}
	request(p.client, c, func(g topics.Granted) {
		p.failed = g.Code != 0
		if !p.failed {
			p.become(g.Producer)
			p.lastEnd = &c
		}
		switch {
		case !c.Commit, g.Code == topics.InvalidTxnState:
			then(linearizability.OutcomeFailed)
		case p.failed: // an earlier attempt may have succeeded
			then(linearizability.OutcomeUnknown)
		default:
			then(linearizability.OutcomeOK)
		}
	})
}

// send writes count new records to a partition of the "in" topic, and adds them to the operation o.
func (p *producer) send(o *consistency.LogOperation, index int32, count int, then func()) {
	var values []string
	first := len(o.Sends)
	for range count {
		p.values++
		v := fmt.Sprint(p.name, "-", p.values)
		values = append(values, v)
		o.Sends = append(o.Sends,
			consistency.Record{Key: key(in(index)), Offset: consistency.NoOffset, Value: v},
			consistency.Record{Key: key(out(index)), Offset: consistency.NoOffset, Value: v})
	}
	p.write(in(index), values, func(r topics.Produced) {
		for i := 0; i < count && r.Code == 0; i++ {
			o.Sends[first+2*i].Offset = r.Offset + int64(i)
		}
		then()
	})
}

// step sends a single batch or, for a transactional producer, a transaction that contains two
// batches.
func (p *producer) step() {
	if p.sometimes(20) { // simulate a restart
		p.id, p.failed = topics.NoProducer, true
	}
	p.init(func() {
		o := p.begin(consistency.LogOperation{})
		done := func(outcome linearizability.Outcome) {
			p.end(o, outcome)
			p.rest()
		}
		p.send(o, p.r.Int32N(partitions), 1+p.r.IntN(3), func() {
			switch {
			case p.transaction == "" && p.failed:
				done(linearizability.OutcomeUnknown)
			case p.transaction == "":
				done(linearizability.OutcomeOK)
			case p.sometimes(20): // simulate a crash in the middle of the transaction
				p.id, p.failed = topics.NoProducer, true
				done(linearizability.OutcomeFailed)
			default:
				p.stall(100, transactionTimeout, func() {
					p.send(o, p.r.Int32N(partitions), 1, func() { p.endTransaction(!p.sometimes(4), done) })
				})
			}
		})
	})
}

// stall pauses the client for d with probability 1/oneIn, and then calls then.
func (c *client) stall(oneIn int, d time.Duration, then func()) {
	if c.sometimes(oneIn) {
		c.sleep(d, then)
	} else {
		then()
	}
}
