package client

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// openKafka creates the topic if necessary, and returns a client that is closed when ctx is done.
// The topic has one partition, with a replica on every server.
func openKafka(ctx context.Context, e Endpoint, options ...kgo.Opt) (*kgo.Client, error) {
	const retry = 200 * time.Millisecond
	options = append(options, kgo.SeedBrokers(e.Address), kgo.ClientID(e.Name), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(retry), kgo.RetryBackoffFn(func(int) time.Duration { return retry }),
		kgo.Dialer(func(_ context.Context, _, address string) (net.Conn, error) { return e.Dial(address) }))
	if e.User != "" {
		options = append(options, kgo.SASL(plain.Auth{User: e.User, Pass: e.Password}.AsMechanism()))
	}
	c, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, c.Close)
	topic := kmsg.CreateTopicsRequestTopic{Topic: e.Queue, NumPartitions: 1, ReplicationFactor: int16(e.Servers)}
	for name, value := range e.Arguments {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: new(fmt.Sprint(value))})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(ctx, c)
	if err == nil && len(response.Topics) > 0 && response.Topics[0].ErrorCode != kerr.TopicAlreadyExists.Code {
		err = kerr.ErrorForCode(response.Topics[0].ErrorCode)
	}
	return c, err
}

func connectKafka(ctx context.Context, e Endpoint) (Publish, error) {
	c, err := openKafka(ctx, e, kgo.DefaultProduceTopic(e.Queue), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.ProducerLinger(0))
	publish := func(body string) func() (int64, error) {
		record := kgo.StringRecord(body)
		result := make(chan error, 1)
		c.Produce(ctx, record, func(_ *kgo.Record, err error) { result <- err })
		return func() (int64, error) {
			err := <-result // Closing the client completes every pending record.
			return record.Offset, err
		}
	}
	return publish, err
}

func consumeKafka(ctx context.Context, e Endpoint, deliver Deliver) error {
	// Disable offset resets, so that if the log is truncated, the consumer fails and restarts from
	// the beginning instead of skipping records.
	c, err := openKafka(ctx, e, kgo.FetchMaxWait(time.Second), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{e.Queue: {0: kgo.NewOffset().AtStart()}}))
	for err == nil {
		fetches := c.PollFetches(ctx)
		fetches.EachRecord(func(r *kgo.Record) { deliver(string(r.Value), r.Offset) })
		err = cmp.Or(ctx.Err(), fetches.Err())
	}
	return err
}
