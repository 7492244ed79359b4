package hashicorpraft

import (
	"errors"
	"net"
	"net/rpc"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"quorumlab/linearizability"
	"quorumlab/programs"
)

func TestStore(t *testing.T) {
	programs.Test(t, programs.Cluster{Main: Main, Client: client})
}

// TestCommand is like TestStore, but runs the cmd/store program as each server.
func TestCommand(t *testing.T) {
	programs.Test(t, programs.Cluster{
		Programs: programs.Named{"db": programs.Command("./cmd/store", "-number", "{number}", "-hosts", "db1,db2,db3").Times(3)},
		Client:   client,
		Seeds:    4,
	})
}

// TestWAL fails with raft-wal versions before 0.4.1 (see old.mod). If a former leader's last
// entries are overwritten, it cannot read its log after a restart.
func TestWAL(t *testing.T) {
	programs.Test(t, programs.Cluster{Main: MainWAL, Client: client})
}

// client returns a client that moves on to the next server after each error, until it finds the
// leader.
func client(m *programs.Machine) func(programs.Operation) (any, error) {
	next := m.Number()
	return func(o programs.Operation) (any, error) {
		c := Command{Key: o.Key}
		if w, writes := o.Input.(linearizability.Write); writes {
			c.Value = w.Value.(string)
		}
		value, err := call(m.Endpoint(next%len(m.Servers())+1, storePort), c)
		if err != nil {
			next++
			if c.Value == "" {
				return nil, programs.NoEffect(err)
			}
			return nil, err
		}
		if c.Value != "" || value == "" {
			return nil, nil
		}
		return value, nil
	}
}

func call(server string, c Command) (value string, err error) {
	conn, err := net.DialTimeout("tcp", server, 300*time.Millisecond)
	if err != nil {
		return "", programs.NoEffect(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(1500 * time.Millisecond)); err != nil {
		return "", err
	}
	err = rpc.NewClient(conn).Call("Store.Do", c, &value)
	if err != nil && err.Error() == raft.ErrNotLeader.Error() {
		return "", programs.NoEffect(errors.New("not the leader"))
	}
	return value, err
}
