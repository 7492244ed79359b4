package etcdraft

import (
	pb "go.etcd.io/raft/v3/raftpb"
)

// Message is a message between two servers of etcd's raft. It is not encoded, because
// messages never change after they are sent.
type Message struct{ *pb.Message }

// Size implements node.Sizer. It returns about the length of the encoded message.
func (m Message) Size() int { return 32 + payload(m.Message) }

// Refuses implements node.Refuser.
func (m Message) Refuses() bool { return rejects(m.Message) }

// Contents returns what the simulator's strict mode compares. The message itself also
// holds internal state of Protocol Buffers.
func (m Message) Contents() []byte { return marshal(m.Message) }

func (m Message) String() string { return describe(m.Message) }
