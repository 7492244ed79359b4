package nats

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"quorumlab/linearizability"
	"quorumlab/programs"
)

// TestStream kills server processes and checks that no acknowledged message is lost from the
// stream.
func TestStream(t *testing.T) {
	programs.Test(t, programs.Cluster{
		Main: Main, Client: client, Workload: programs.Log(), KeepWrites: true, Faults: programs.Crashes,
	})
}

func client(m *programs.Machine) func(programs.Operation) (any, error) {
	var servers []string
	for i := range m.Servers() {
		servers = append(servers, endpoint(m, i+1))
	}
	c, err := nats.Connect(strings.Join(servers, ","), nats.MaxReconnects(-1), nats.RetryOnFailedConnect(true), nats.ReconnectWait(200*time.Millisecond))
	if err != nil {
		panic(err)
	}
	js, err := jetstream.New(c)
	if err != nil {
		panic(err)
	}
	stream := create(js)
	return func(o programs.Operation) (any, error) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		switch in := o.Input.(type) {
		case linearizability.Send:
			ack, err := js.Publish(ctx, "log", []byte(in.Value))
			if err != nil {
				return nil, err
			}
			return int64(ack.Sequence) - 1, nil
		case linearizability.Poll:
			message, err := stream.GetMsg(ctx, uint64(in.Offset)+1)
			if errors.Is(err, jetstream.ErrMsgNotFound) || errors.Is(err, jetstream.ErrStreamNotFound) {
				return nil, nil
			}
			if err != nil {
				return nil, programs.NoEffect(err)
			}
			return string(message.Data), nil
		}
		panic("unknown operation")
	}
}

// create creates the stream if it does not already exist, retrying until it succeeds.
func create(js jetstream.JetStream) jetstream.Stream {
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		s, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: "log", Subjects: []string{"log"}, Replicas: 3})
		cancel()
		if err == nil {
			return s
		}
		time.Sleep(100 * time.Millisecond)
	}
}
