package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

// deleteTopics deletes topics by name or, since version 6, by ID.
func (c *connection) deleteTopics(q *kmsg.DeleteTopicsRequest, a *kmsg.DeleteTopicsResponse) {
	for _, name := range q.TopicNames {
		q.Topics = append(q.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &name})
	}
	var ids []topicID
	for _, t := range q.Topics {
		if t.TopicID != (topicID{}) {
			ids = append(ids, t.TopicID)
		}
	}
	byID := map[topicID]topics.TopicState{}
	for _, t := range c.describeByID(ids) {
		byID[wireID(t.ID)] = t
	}

	var s steps
	defer s.finish()
	a.Topics = make([]kmsg.DeleteTopicsResponseTopic, len(q.Topics))
	for i, t := range q.Topics {
		out := &a.Topics[i]
		out.Topic = t.Topic
		out.TopicID = t.TopicID
		setResult := func(status topics.Status) { out.ErrorCode, out.ErrorMessage = wire(status) }
		found, hasID := byID[t.TopicID]
		switch {
		case hasID == (t.Topic != nil):
			setResult(topics.Refuse(topics.InvalidRequest, "give either the name of a topic or its ID"))
		case !hasID:
			then(&s, c, topics.DeleteTopic{Topic: *t.Topic}, setResult)
		case found.Code != 0:
			setResult(topics.Refuse(found.Code, "there is no topic with this ID"))
		default:
			out.Topic = &found.Name
			then(&s, c, topics.DeleteTopic{Topic: found.Name, ID: found.ID}, setResult)
		}
	}
}
