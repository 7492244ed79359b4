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

// createGroup creates a consumer group with this client as its only member. It returns false if
// the server rejects the group because of its size limit.
func (k kafkaSocket) createGroup(name string, metadata, assignment []byte) (admitted bool, err error) {
	join := kmsg.JoinGroupRequest{
		Group:                name,
		SessionTimeoutMillis: int32(crowdTimeout.Milliseconds()),
		ProtocolType:         "test",
		Protocols:            []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: metadata}},
	}
	var joined kmsg.JoinGroupResponse
	if err := k.roundTrip(&join, &joined); err != nil || joined.ErrorCode != 0 {
		return false, checkResponse(err, "error code", topics.Code(joined.ErrorCode), topics.GroupMaxSizeReached)
	}
	sync := kmsg.SyncGroupRequest{
		Group:           name,
		Generation:      joined.Generation,
		MemberID:        joined.MemberID,
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: assignment}},
	}
	var synced kmsg.SyncGroupResponse
	if err := k.roundTrip(&sync, &synced); err != nil || synced.ErrorCode != 0 {
		return false, checkResponse(err, "error code", topics.Code(synced.ErrorCode), topics.GroupMaxSizeReached)
	}
	return true, checkResponse(nil, "bytes", len(synced.MemberAssignment), len(assignment))
}

// createGroups has each client create a group, and returns the group names. The server may
// reject some groups, but must accept at least as many as fit in its memory budget for groups.
func (c crowd) createGroups(prefix string, metadata, assignment []byte) (names []string) {
	var count atomic.Int64
	c.concurrently(func(name string) func() error {
		k := c.dialKafka()
		names = append(names, prefix+name)
		return func() error {
			admitted, err := k.createGroup(prefix+name, metadata, assignment)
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
	names := append(c.createGroups("metadata-", long, nil), c.createGroups("assignment-", nil, long)...)
	c.requestKafka(func(k kafkaSocket) error {
		var a kmsg.DescribeGroupsResponse
		err := k.roundTrip(&kmsg.DescribeGroupsRequest{Groups: names}, &a)
		return checkResponse(err, "groups", len(a.Groups), len(names))
	})
}
