// Package hashicorpraft tests hashicorp/raft with raft-boltdb, unmodified: a replicated key-value
// store that uses them as their documentation shows.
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

// Ports of each server.
const (
	raftPort  = 7000
	storePort = 8000
)

// Command sets a key, or reads it if there is no value.
type Command struct{ Key, Value string }

// Store is the state machine, and the service for clients.
type Store struct {
	raft   *raft.Raft
	mu     sync.Mutex
	values map[string]string
}

// disk is where a server keeps its log and its vote.
type disk interface {
	raft.LogStore
	raft.StableStore
}

// Node says which server this is.
type Node struct {
	Number int      // counted from 1
	Hosts  []string // of all servers
	Folder string
}

func (n Node) endpoint(server, port int) string { return fmt.Sprint(n.Hosts[server-1], ":", port) }

// Main runs a server that uses raft-boltdb.
func Main(m *programs.Machine) error { return Run(Node{m.Number(), m.Servers(), m.Folder()}) }

// Run is Main for a main package.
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

// MainWAL runs a server that uses raft-wal, and keeps its whole log.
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

// service has the methods for clients.
type service struct{ s *Store }

// Do applies a command. Reads go through the log too.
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
