package main

import (
	"sync/atomic"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/budget"
)

// longMetadata is the length of a member's metadata or assignment.
const longMetadata = 900_000

// foundGroup makes the client the only member of a group. It returns false if the server's limit refuses that.
func (k kafkaSocket) foundGroup(name string, metadata, assignment []byte) (admitted bool, err error) {
	join := kmsg.JoinGroupRequest{
		Group:                name,
		SessionTimeoutMillis: int32(crowdPatience.Milliseconds()),
		ProtocolType:         "test",
		Protocols:            []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: metadata}},
	}
	var joined kmsg.JoinGroupResponse
	if err := k.ask(&join, &joined); err != nil || joined.ErrorCode != 0 {
		return false, checkAnswer(err, "error code", topics.Code(joined.ErrorCode), topics.GroupMaxSizeReached)
	}
	sync := kmsg.SyncGroupRequest{
		Group:           name,
		Generation:      joined.Generation,
		MemberID:        joined.MemberID,
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: assignment}},
	}
	var synced kmsg.SyncGroupResponse
	if err := k.ask(&sync, &synced); err != nil || synced.ErrorCode != 0 {
		return false, checkAnswer(err, "error code", topics.Code(synced.ErrorCode), topics.GroupMaxSizeReached)
	}
	return true, checkAnswer(nil, "bytes", len(synced.MemberAssignment), len(assignment))
}

// foundGroups lets each client found a group, and returns the names. The limit must be used up.
func (c crowd) foundGroups(prefix string, metadata, assignment []byte) (names []string) {
	var count atomic.Int64
	c.atOnce(func(name string) func() error {
		k := c.dialKafka()
		names = append(names, prefix+name)
		return func() error {
			admitted, err := k.foundGroup(prefix+name, metadata, assignment)
			if admitted {
				count.Add(1)
			}
			return err
		}
	})
	require.GreaterOrEqual(c.t, int(count.Load()), budget.LimitsFor(crowdMemory).GroupBytes/longMetadata)
	return names
}

func (c crowd) fillAndDescribeGroups() {
	long := randomBytes(longMetadata)
	names := append(c.foundGroups("metadata-", long, nil), c.foundGroups("assignment-", nil, long)...)
	c.askKafka(func(k kafkaSocket) error {
		var a kmsg.DescribeGroupsResponse
		err := k.ask(&kmsg.DescribeGroupsRequest{Groups: names}, &a)
		return checkAnswer(err, "groups", len(a.Groups), len(names))
	})
}
