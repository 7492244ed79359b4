// Package hashicorpraft tests the unmodified hashicorp/raft and raft-boltdb libraries, by building
// a replicated key-value store as their documentation describes.
package hashicorpraft

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/rpc"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	wal "github.com/hashicorp/raft-wal"

	"quorumlab/programs"
	"quorumlab/programs/expect"
)

// The ports that each server listens on.
const (
	raftPort  = 7000
	storePort = 8000
)

// Command sets Key to Value, or reads Key if Value is empty.
type Command struct{ Key, Value string }

// Store is the replicated key-value state machine. It implements raft.FSM.
type Store struct {
	raft   *raft.Raft
	mu     sync.Mutex
	values map[string]string
}

// disk is the durable storage for a server's log and vote.
type disk interface {
	raft.LogStore
	raft.StableStore
}

// Node identifies a server within the cluster, and specifies its data directory.
type Node struct {
	Number int      // index of this server, starting at 1
	Hosts  []string // host names of all servers
	Folder string
}

func (n Node) endpoint(server, port int) string { return fmt.Sprint(n.Hosts[server-1], ":", port) }

// Main runs a server that uses raft-boltdb.
func Main(m *programs.Machine) error { return Run(Node{m.Number(), m.Servers(), m.Folder()}) }

// Run is like [Main], but does not depend on the simulator, so that a standalone binary can call
// it.
func Run(n Node) error {
	d, err := raftboltdb.NewBoltStore(filepath.Join(n.Folder, "raft.db"))
	if err != nil {
		return err
	}
	config := raft.DefaultConfig()
	config.SnapshotThreshold = 50
	config.SnapshotInterval = 2 * time.Second
	config.TrailingLogs = 20
	return serve(n, config, d)
}

// MainWAL is like [Main], but stores the log with raft-wal and uses the default snapshot settings,
// so short runs never compact the log.
func MainWAL(m *programs.Machine) error {
	dir := filepath.Join(m.Folder(), "wal")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	d, err := wal.Open(dir, wal.WithSegmentSize(1<<20))
	if err != nil {
		return err
	}
	return serve(Node{m.Number(), m.Servers(), m.Folder()}, raft.DefaultConfig(), d)
}

func serve(n Node, config *raft.Config, disk disk) error {
	config.LocalID = raft.ServerID(fmt.Sprint("S", n.Number))
	config.Logger = hclog.New(&hclog.LoggerOptions{Output: os.Stderr, Level: hclog.Warn})

	snapshots, err := raft.NewFileSnapshotStore(n.Folder, 2, io.Discard)
	if err != nil {
		return err
	}
	own := n.endpoint(n.Number, raftPort)
	advertised, err := net.ResolveTCPAddr("tcp", own)
	if err != nil {
		return err
	}
	transport, err := raft.NewTCPTransport(own, advertised, 3, time.Second, io.Discard)
	if err != nil {
		return err
	}
	if exists, err := raft.HasExistingState(disk, disk, snapshots); err != nil {
		return err
	} else if !exists {
		var members raft.Configuration
		for i := range n.Hosts {
			members.Servers = append(members.Servers, raft.Server{
				ID: raft.ServerID(fmt.Sprint("S", i+1)), Address: raft.ServerAddress(n.endpoint(i+1, raftPort)),
			})
		}
		if err := raft.BootstrapCluster(config, disk, disk, snapshots, transport, members); err != nil {
			return err
		}
	}
	s := &Store{values: make(map[string]string)}
	if s.raft, err = raft.NewRaft(config, s, disk, disk, snapshots, transport); err != nil {
		return err
	}
	go func() {
		for leads := range s.raft.LeaderCh() {
			expect.Leads(s.raft.CurrentTerm(), leads)
		}
	}()
	server := rpc.NewServer()
	if err := server.RegisterName("Store", service{s}); err != nil {
		return err
	}
	l, err := net.Listen("tcp", n.endpoint(n.Number, storePort))
	if err != nil {
		return err
	}
	server.Accept(l)
	return errors.New("the listener is closed")
}

// service exposes the store's RPC methods to clients.
type service struct{ s *Store }

// Do executes a command through the Raft log, even if it is a read.
func (s service) Do(c Command, value *string) error {
	f := s.s.raft.Apply(must(json.Marshal(c)), time.Second)
	if err := f.Error(); err != nil {
		return err
	}
	*value = f.Response().(string)
	return nil
}

func must(b []byte, err error) []byte {
	if err != nil {
		panic(err)
	}
	return b
}

// Apply implements raft.FSM.
func (s *Store) Apply(l *raft.Log) any {
	var c Command
	if err := json.Unmarshal(l.Data, &c); err != nil {
		panic(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.Value != "" {
		s.values[c.Key] = c.Value
	}
	return s.values[c.Key]
}

// Snapshot implements raft.FSM.
func (s *Store) Snapshot() (raft.FSMSnapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return snapshot(must(json.Marshal(s.values))), nil
}

// Restore implements raft.FSM.
func (s *Store) Restore(r io.ReadCloser) error {
	defer r.Close()
	values := make(map[string]string)
	if err := json.NewDecoder(r).Decode(&values); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.values = values
	return nil
}

type snapshot []byte

// Persist implements raft.FSMSnapshot.
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release implements raft.FSMSnapshot.
func (snapshot) Release() {}
