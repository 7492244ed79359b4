package servertest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/examples/pipeline"
	"quorumlab/internal/checkers/consistency"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/programs"
)

// kafkaClients is a workload of franz-go clients. Producers write to the topic "in", and a
// consumer group copies it to the topic "out". The history treats each record as sent to both
// topics, so the checker requires it to be copied exactly once.
type kafkaClients struct {
	history []*consistency.LogOperation
	names   int
	created bool                      // the topics have been created
	last    *consistency.LogOperation // first operation of the last read that reached the end offsets
}

const kafkaPartitions = 3

var kafkaRoles = []func(*kafkaClients, clientStep) error{
	(*kafkaClients).produce, (*kafkaClients).transact, (*kafkaClients).copy, (*kafkaClients).copy,
	func(k *kafkaClients, v clientStep) error { _, err := k.read(v, false); return err },
}

func (k *kafkaClients) step(m *programs.Machine, r *rand.Rand) error {
	v := clientStep{Machine: m, r: r, server: 1 + r.IntN(len(m.Servers())), stay: between(r, 200*time.Millisecond, 4*time.Second)}
	if !k.created {
		return k.createTopics(v)
	}
	return kafkaRoles[m.Number()-1](k, v)
}

// options returns client options, and a context that is cancelled when the step ends. At random,
// the client crashes when the step ends, can reach only one server (which may not be the leader),
// or frequently loses its connections.
func (s clientStep) options(more ...kgo.Opt) (context.Context, func(), []kgo.Opt) {
	ctx, cancel := context.WithTimeout(context.Background(), s.stay)
	crashes, pinned, flaky := s.r.IntN(3) == 0, s.r.IntN(3) == 0, !s.wellBehaved && s.r.IntN(2) == 0
	seed, r := s.Endpoint(s.server, kafkaPort), rand.New(rand.NewPCG(s.r.Uint64(), 0))
	life := context.Background()
	if crashes && !s.wellBehaved {
		life = ctx
	}
	var open []net.Conn // closed in dial order; separate context callbacks would run in a nondeterministic order
	context.AfterFunc(life, func() {
		for _, c := range open {
			c.Close()
		}
	})
	dial := func(_ context.Context, network, address string) (net.Conn, error) {
		if pinned {
			address = seed
		}
		c, err := (&net.Dialer{Timeout: time.Second}).DialContext(life, network, address)
		if err != nil {
			return nil, err
		}
		if open = append(open, c); flaky {
			time.AfterFunc(between(r, 0, time.Second), func() { c.Close() })
		}
		return c, nil
	}
	return ctx, cancel, append(more,
		kgo.SeedBrokers(seed), kgo.Dialer(dial), kgo.DisableClientMetrics(), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(pick(s.r, kgo.NoCompression(), kgo.SnappyCompression())), kgo.ProducerLinger(0),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }), kgo.MetadataMinAge(50*time.Millisecond),
		kgo.RequestTimeoutOverhead(time.Second), kgo.RetryTimeout(2*time.Second), kgo.FetchMaxWait(500*time.Millisecond))
}

// connect returns a client that is closed when the step ends, which also aborts its pending calls.
func (s clientStep) connect(more ...kgo.Opt) (context.Context, *kgo.Client, func()) {
	ctx, cancel, options := s.options(more...)
	c, err := kgo.NewClient(options...)
	if err != nil {
		panic(err)
	}
	context.AfterFunc(ctx, c.Close)
	return ctx, c, cancel
}

func (k *kafkaClients) createTopics(v clientStep) error {
	ctx, c, leave := v.connect()
	defer leave()
	q := kmsg.NewPtrCreateTopicsRequest()
	for _, name := range []string{"in", "out"} {
		q.Topics = append(q.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: kafkaPartitions, ReplicationFactor: -1})
	}
	a, err := q.RequestWith(ctx, c)
	k.created = k.created || err == nil && !slices.ContainsFunc(a.Topics, func(t kmsg.CreateTopicsResponseTopic) bool {
		return t.ErrorCode != 0 && t.ErrorCode != kerr.TopicAlreadyExists.Code
	})
	return err
}

func (k *kafkaClients) newName() string {
	k.names++
	return fmt.Sprint(k.names)
}

// begin adds an operation to the history. Its outcome is unknown until end is called.
func (k *kafkaClients) begin(client string, o consistency.LogOperation) *consistency.LogOperation {
	o.Operation = consistency.Operation{Client: client, Call: now().Microseconds(), Outcome: linearizability.OutcomeUnknown}
	k.history = append(k.history, &o)
	return &o
}

func end(o *consistency.LogOperation, outcome linearizability.Outcome) {
	o.Return, o.Outcome = now().Microseconds(), outcome
}

func logKey(topic string, partition int32) string { return fmt.Sprint(topic, "/", partition) }

// send produces a record with a unique key as part of the operation o.
func (k *kafkaClients) send(ctx context.Context, v clientStep, c *kgo.Client, o *consistency.LogOperation, done func(error)) {
	r := &kgo.Record{Topic: "in", Partition: v.r.Int32N(kafkaPartitions), Key: []byte(k.newName()), Value: make([]byte, pick(v.r, 0, 100, 100, 5000))}
	i := len(o.Sends)
	for _, topic := range []string{"in", "out"} {
		o.Sends = append(o.Sends, consistency.Record{Key: logKey(topic, r.Partition), Offset: consistency.NoOffset, Value: string(r.Key)})
	}
	c.Produce(ctx, r, func(r *kgo.Record, err error) {
		if err == nil {
			o.Sends[i].Offset = r.Offset
		}
		done(err)
	})
}

// produce sends bursts of records, with multiple requests in flight.
func (k *kafkaClients) produce(v clientStep) error {
	ctx, c, leave := v.connect()
	defer leave()
	name := k.newName()
	for ctx.Err() == nil {
		for range 1 + v.r.IntN(6) {
			o := k.begin(name, consistency.LogOperation{})
			k.send(ctx, v, c, o, func(err error) {
				if err == nil {
					end(o, linearizability.OutcomeOK)
				}
			})
			time.Sleep(between(v.r, 0, time.Millisecond))
		}
		time.Sleep(between(v.r, 0, 600*time.Millisecond))
	}
	return nil
}

const transactionTimeout = 3 * time.Second

// transact commits and aborts transactions. Between two records, it may resend its previous
// commit, to simulate a request delayed on a slow connection (KAFKA-17754).
func (k *kafkaClients) transact(v clientStep) error {
	ctx, c, leave := v.connect(kgo.TransactionalID("writer"), kgo.TransactionTimeout(transactionTimeout))
	defer leave()
	var late *kmsg.EndTxnRequest
	name := k.newName()
	for ctx.Err() == nil {
		if err := c.BeginTransaction(); err != nil {
			return err
		}
		o, written := k.begin(name, consistency.LogOperation{}), make(chan error, 1)
		for range 1 + v.r.IntN(3) {
			k.send(ctx, v, c, o, func(err error) { written <- err })
			if err := <-written; err != nil {
				end(o, linearizability.OutcomeFailed)
				return err
			}
			time.Sleep(between(v.r, 0, 50*time.Millisecond))
			if late != nil && v.r.IntN(4) == 0 {
				_, _ = late.RequestWith(ctx, c)
			}
		}
		commit := v.r.IntN(3) > 0
		if !commit {
			end(o, linearizability.OutcomeFailed)
		}
		id, epoch, _ := c.ProducerID(ctx)
		if err := c.EndTransaction(ctx, kgo.TransactionEndTry(commit)); err != nil {
			return nil // expected if the client disconnects mid-transaction; the outcome of a commit is then unknown
		}
		if commit {
			end(o, linearizability.OutcomeOK)
			late = &kmsg.EndTxnRequest{TransactionalID: "writer", ProducerID: id, ProducerEpoch: epoch, Commit: true}
		}
		time.Sleep(between(v.r, 0, 300*time.Millisecond))
	}
	return nil
}

// copy runs the exactly-once pipeline from the examples. Occasionally, a record takes so long to
// process that the group rebalances without this member.
func (k *kafkaClients) copy(v clientStep) error {
	more := []kgo.Opt{
		kgo.ConsumeTopics("in"), kgo.ConsumerGroup("copiers"), kgo.TransactionalID(v.Name()), kgo.TransactionTimeout(transactionTimeout),
		kgo.SessionTimeout(6 * time.Second), kgo.RebalanceTimeout(time.Second), kgo.HeartbeatInterval(pick(v.r, 200*time.Millisecond, 3*time.Second)),
	}
	if v.Number()%2 == 0 {
		more = append(more, kgo.Balancers(kgo.RangeBalancer(), kgo.StickyBalancer()))
	}
	ctx, leave, options := v.options(more...)
	defer leave()
	err := pipeline.ExactlyOnce(ctx, func(r *kgo.Record) *kgo.Record {
		if !v.wellBehaved && v.r.IntN(40) == 0 {
			time.Sleep(1500 * time.Millisecond)
		}
		return &kgo.Record{Topic: "out", Partition: r.Partition, Key: r.Key}
	}, options...)
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// read reads both topics from the start, and returns the number of records in "in" that have no
// copy in "out". A final read stops at the end offsets, and other reads continue until the step ends.
func (k *kafkaClients) read(v clientStep, final bool) (lacking int, err error) {
	ctx, c, leave := v.connect(kgo.ConsumeTopics("in", "out"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.FetchMaxPartitionBytes(pick[int32](v.r, 1000, 1<<20)), kgo.FetchMaxBytes(pick[int32](v.r, 5000, 4<<20)))
	defer leave()
	name := k.newName()
	ends := map[string]int64{"": 1}
	if final {
		if ends, err = findEnds(ctx, c); err != nil {
			return 0, err
		}
	}
	first := k.begin(name, consistency.LogOperation{Move: consistency.Assign})
	end(first, linearizability.OutcomeOK)
	for i := range int32(kafkaPartitions) {
		first.Keys = append(first.Keys, logKey("in", i), logKey("out", i))
	}
	from := make(map[string]int64) // tells the checker where the first poll begins
	for _, key := range first.Keys {
		from[key] = 0
	}
	for ; len(ends) > 0 && ctx.Err() == nil; from = nil {
		o := k.begin(name, consistency.LogOperation{Polled: true, From: from})
		for r := range c.PollFetches(ctx).RecordsAll() {
			key := logKey(r.Topic, r.Partition)
			if r.Offset+1 >= ends[key] {
				delete(ends, key)
			}
			if !r.Attrs.IsControl() {
				o.Polls = append(o.Polls, consistency.Record{Key: key, Offset: r.Offset, Value: string(r.Key)})
				lacking += map[string]int{"in": 1, "out": -1}[r.Topic]
			}
		}
		end(o, linearizability.OutcomeOK)
	}
	if final && len(ends) > 0 {
		return 0, fmt.Errorf("a consumer at S%d did not reach the offsets %v", v.server, ends)
	}
	if final {
		k.last = first
	}
	return lacking, nil
}

// findEnds returns the end offsets of the non-empty partitions.
func findEnds(ctx context.Context, c *kgo.Client) (map[string]int64, error) {
	q, ends := kmsg.NewPtrListOffsetsRequest(), make(map[string]int64)
	for _, name := range []string{"in", "out"} {
		t := kmsg.ListOffsetsRequestTopic{Topic: name}
		for i := range int32(kafkaPartitions) {
			t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: i, CurrentLeaderEpoch: -1, Timestamp: -1})
		}
		q.Topics = append(q.Topics, t)
	}
	a, err := q.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			if err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode)); p.Offset > 0 {
				ends[logKey(t.Topic, p.Partition)] = p.Offset
			}
		}
	}
	return ends, err
}

// check copies the remaining records, reads everything through each server, and checks the history.
func (k *kafkaClients) check(m *programs.Machine) error {
	r := rand.New(rand.NewPCG(rand.Uint64(), 0))
	at := func(server int) clientStep { return clientStep{Machine: m, r: r, server: server}.withAmpleTime() }
	time.Sleep(transactionTimeout)
	var unread error
	for server, deadline := 1, now()+recoveryTimeout; server <= len(m.Servers()) && now() < deadline; {
		var lacking int
		if lacking, unread = k.read(at(server), true); unread == nil && lacking <= 0 {
			server++
		} else if err := k.copy(at(server)); err != nil {
			time.Sleep(time.Second)
		}
	}
	if unread == nil { // a rewind and an empty poll tell the checker that there are no more records
		k.last.Move = consistency.Rewind
		end(k.begin(k.last.Client, consistency.LogOperation{Polled: true}), linearizability.OutcomeOK)
	}
	var h []consistency.LogOperation
	for _, o := range k.history {
		h = append(h, *o)
	}
	report := consistency.Kafka(h)
	switch {
	case len(report.Anomalies) > 0:
		return &node.Violation{Invariant: report.Anomalies[0].Name, Detail: report.Anomalies[0].Text + " Times are in µs."}
	case unread != nil:
		return &node.Violation{Invariant: "Service Returns", Detail: fmt.Sprintf("at %v, long after the faults: %v", now(), unread)}
	case report.Verdict != linearizability.VerdictOK:
		return &node.Violation{Invariant: "Something Is Checked", Detail: report.Unexamined}
	}
	return nil
}
