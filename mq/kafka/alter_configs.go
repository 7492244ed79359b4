package kafka

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

var onlyTopics = topics.Refuse(topics.InvalidRequest, "only the settings of topics can be changed")

// alterConfigs handles AlterConfigs, which replaces the entire configuration of each topic.
func (c *connection) alterConfigs(q *kmsg.AlterConfigsRequest, a *kmsg.AlterConfigsResponse) {
	for _, r := range q.Resources {
		out := kmsg.AlterConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
		out.ErrorCode, out.ErrorMessage = wire(c.replaceSettings(r, q.ValidateOnly))
		a.Resources = append(a.Resources, out)
	}
}

func (c *connection) replaceSettings(r kmsg.AlterConfigsRequestResource, validateOnly bool) topics.Status {
	if r.ResourceType != kmsg.ConfigResourceTypeTopic {
		return onlyTopics
	}
	configure := topics.ConfigureTopic{Topic: r.ResourceName, ResetAll: true, ValidateOnly: validateOnly}
	for _, x := range r.Configs {
		if x.Value == nil {
			return missingValue(x.Name)
		}
		configure.Set = append(configure.Set, setting(x.Name, x.Value))
	}
	return c.configure(configure)
}

func (c *connection) configure(command topics.ConfigureTopic) topics.Status {
	status := execute(c, command)
	c.gateway.mayCompact.Store(true)
	return status
}

// setting converts a configuration entry from a request. Like Kafka, it trims whitespace from the
// value.
func setting(name string, value *string) topics.Setting {
	return topics.Setting{Name: name, Value: strings.TrimSpace(text(value))}
}

func missingValue(name string) topics.Status {
	return topics.Refuse(topics.InvalidConfig, "%.100q is null; give it a value, or leave it out", name)
}
