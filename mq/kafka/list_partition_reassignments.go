package kafka

import "github.com/twmb/franz-go/pkg/kmsg"

// listPartitionReassignments always returns an empty list, because every server stores every
// partition.
func (*connection) listPartitionReassignments(*kmsg.ListPartitionReassignmentsRequest, *kmsg.ListPartitionReassignmentsResponse) {
}
