package host_test

import (
	"fmt"
	"os"

	"quorumlab/host"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// This example starts a single-server cluster. For a larger cluster, configure each server
// with the list of all IDs, and put the other servers' addresses in Peers.
func ExampleStart() {
	dir, err := os.MkdirTemp("", "server")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	listener, err := host.Listen("127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	server, err := host.Start(host.Config{
		ID:       1,
		Dir:      dir,
		Listener: listener,
		Peers:    map[node.ID]string{1: listener.Addr().String()},
		Handler: func(env node.Env) node.Handler {
			return raft.New(env, raft.DefaultConfig([]node.ID{1}), rsm.NewKeyValue())
		},
	})
	if err != nil {
		panic(err)
	}
	server.Do(func(h node.Handler) { fmt.Println(h.(node.StatusReporter).Status().RoleName) })
	fmt.Println(server.Stop())
	// Output:
	// follower
	// <nil>
}
