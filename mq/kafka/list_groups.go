package kafka

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

// listGroups returns an empty list unless this server is the coordinator, because clients query
// every broker and concatenate the results.
func (c *connection) listGroups(q *kmsg.ListGroupsRequest, a *kmsg.ListGroupsResponse) {
	if _, chosen := c.brokers(); chosen.address != c.gateway.address {
		return
	}
	passes := func(filter []string, value string) bool {
		return len(filter) == 0 || slices.ContainsFunc(filter, func(s string) bool { return strings.EqualFold(s, value) })
	}
	for _, g := range execute(c, topics.ListGroups{}) {
		if passes(q.StatesFilter, g.Phase.String()) && passes(q.TypesFilter, "classic") {
			a.Groups = append(a.Groups, kmsg.ListGroupsResponseGroup{Group: g.Name, ProtocolType: g.ProtocolType, GroupState: g.Phase.String(), GroupType: "classic"})
		}
	}
}
