package etcdraft

import (
	pb "go.etcd.io/raft/v3/raftpb"
)

// Message wraps an etcd-io/raft message for the simulated network. It does not need to be
// serialised, because the library never modifies a message after sending it.
type Message struct{ *pb.Message }

// Size implements node.Sizer by estimating the size of the encoded message.
func (m Message) Size() int { return 32 + payload(m.Message) }

// Refuses implements node.Refuser.
func (m Message) Refuses() bool { return rejects(m.Message) }

// Contents returns the serialised message, which the simulator's strict mode uses to detect
// modifications. The struct itself cannot be compared, because it contains internal protobuf state.
func (m Message) Contents() []byte { return marshal(m.Message) }

func (m Message) String() string { return describe(m.Message) }
