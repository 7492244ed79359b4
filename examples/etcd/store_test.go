package etcd

import (
	"context"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"quorumlab/linearizability"
	"quorumlab/programs"
)

func TestStore(t *testing.T) {
	programs.Test(t, programs.Cluster{Main: Main, Client: store})
}

// TestSingle cuts the power to a single-member cluster. It avoids crashes during the first start,
// which etcd does not survive; see TestFirstStart.
func TestSingle(t *testing.T) {
	programs.Test(t, programs.Cluster{Servers: 1, Main: Main, Client: store, Faults: programs.Crashes})
}

func connect(m *programs.Machine) *clientv3.Client {
	var members []string
	for i := range m.Servers() {
		members = append(members, m.Endpoint(i+1, clientPort))
	}
	c, err := clientv3.New(clientv3.Config{Endpoints: members, Logger: zap.NewNop(), DialKeepAliveTime: time.Second, DialKeepAliveTimeout: time.Second})
	if err != nil {
		panic(err)
	}
	return c
}

func store(m *programs.Machine) func(programs.Operation) (any, error) {
	c := connect(m)
	return func(o programs.Operation) (any, error) {
		ctx, cancel := context.WithTimeout(context.Background(), 1500*time.Millisecond)
		defer cancel()
		if w, writes := o.Input.(linearizability.Write); writes {
			_, err := c.Put(ctx, o.Key, w.Value.(string))
			return nil, err
		}
		r, err := c.Get(ctx, o.Key)
		switch {
		case err != nil:
			return nil, programs.NoEffect(err)
		case len(r.Kvs) == 0:
			return nil, nil
		}
		return string(r.Kvs[0].Value), nil
	}
}
