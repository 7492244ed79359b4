package mqjudge

import (
	"quorumlab/internal/text/blame"
	"quorumlab/linearizability"
)

// The functions in this file return format arguments for reportViolation that also identify the
// messages concerned, so that a failure report can follow those messages.

// blamed returns an argument that prints the delivered body.
func (d delivery) blamed() blame.Argument {
	argument := blame.Body(d.value)
	argument.Subject.At = d.ended
	return argument
}

func blameNumber(printed any, queue string, number uint64) blame.Argument {
	return blame.Argument{Value: printed, Subject: blame.Subject{Messages: []blame.Message{{Queue: queue, Number: number}}}}
}

// maxBlamed limits the number of messages in a subject.
const maxBlamed = 5

func blameMessages(printed any, messages []linearizability.Message) blame.Argument {
	argument := blame.Argument{Value: printed}
	for _, m := range messages[:min(len(messages), maxBlamed)] {
		argument.Subject.Messages = append(argument.Subject.Messages, blame.Message{Queue: m.Key, Body: m.Value})
	}
	return argument
}

func blameOperations(printed any, operations ...linearizability.Operation) blame.Argument {
	var messages []linearizability.Message
	for _, o := range operations {
		body, _ := o.Output.(string)
		switch input := o.Input.(type) {
		case linearizability.Enqueue:
			body = input.Value
		case linearizability.Send:
			body = input.Value
		case linearizability.Acknowledge:
			body = input.Value
		}
		if body != "" {
			messages = append(messages, linearizability.Message{Key: o.Key, Value: body})
		}
	}
	return blameMessages(printed, messages)
}
