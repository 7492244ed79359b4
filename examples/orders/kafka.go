package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

func kafkaClient(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers("localhost:9092"), kgo.AllowAutoTopicCreation())...)
}

func produceKafka(relay func(publish func(id string) error) error) error {
	var options []kgo.Opt
	if mistake == noConfirms {
		options = []kgo.Opt{kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite()}
	}
	c, err := kafkaClient(options...)
	if err != nil {
		return err
	}
	defer c.Close()
	return relay(func(id string) error {
		return c.ProduceSync(context.Background(), &kgo.Record{Topic: "orders", Value: []byte(id)}).FirstErr()
	})
}

func consumeKafka(charge func(id string)) error {
	options := []kgo.Opt{kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("billing"), kgo.DisableAutoCommit()}
	if mistake == reconnectHangs { // surface errors to the caller, as most other libraries do
		options = append(options, kgo.RequestRetries(0))
	}
	c, err := kafkaClient(options...)
	if err != nil {
		return err
	}
	defer c.Close()
	for ctx := context.Background(); ; {
		records := c.PollFetches(ctx).Records()
		if mistake == earlyCommit {
			_ = c.CommitRecords(ctx, records...)
		}
		for _, r := range records {
			charge(string(r.Value))
		}
		if err := c.CommitRecords(ctx, records...); err != nil {
			if mistake == reconnectHangs {
				c.Close()
				select {} // the consumer has stopped, but the process keeps running
			}
			return err
		}
	}
}
