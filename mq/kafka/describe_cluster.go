package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

func (c *connection) describeCluster(q *kmsg.DescribeClusterRequest, a *kmsg.DescribeClusterResponse) {
	const ofBrokers = 1 // the other endpoint type selects controllers (KIP-919)
	if q.EndpointType != ofBrokers {
		a.ErrorCode, a.ErrorMessage = wire(topics.Refuse(topics.UnsupportedEndpointType, "there are only brokers"))
		return
	}
	all, chosen := c.brokers()
	a.ClusterID = clusterID
	a.ControllerID = chosen.id
	for _, b := range all {
		a.Brokers = append(a.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: b.id, Host: b.host, Port: b.port})
	}
	if q.IncludeClusterAuthorizedOperations {
		a.ClusterAuthorizedOperations = clusterOperations
	}
}
