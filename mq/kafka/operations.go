package kafka

import "github.com/twmb/franz-go/pkg/kmsg"

// ACLs are not supported, so a client that requests its authorised operations (KIP-430) is granted
// every operation that Kafka defines for the resource type.
var (
	topicOperations = operations(
		kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationCreate, kmsg.ACLOperationDelete,
		kmsg.ACLOperationAlter, kmsg.ACLOperationDescribe, kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs)
	groupOperations = operations(
		kmsg.ACLOperationRead, kmsg.ACLOperationDelete, kmsg.ACLOperationDescribe,
		kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs)
	clusterOperations = operations(
		kmsg.ACLOperationCreate, kmsg.ACLOperationAlter, kmsg.ACLOperationDescribe, kmsg.ACLOperationClusterAction,
		kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationAlterConfigs, kmsg.ACLOperationIdempotentWrite)
)

// operations encodes a set of ACL operations as a bit field.
func operations(all ...kmsg.ACLOperation) (bits int32) {
	for _, operation := range all {
		bits |= 1 << operation
	}
	return bits
}
