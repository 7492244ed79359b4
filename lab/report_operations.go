package lab

import (
	"cmp"
	"fmt"
	"strconv"

	"quorumlab/internal/text/names"
	"quorumlab/linearizability"
	"quorumlab/rsm"
)

func (r reporter) describeOperation(o *Operation) string {
	if decoded, ok := r.script.decode(o); ok {
		o = decoded
	}
	what := names.Truncate(fmt.Sprint(o.Input), maxValueLength)
	if o.Key != "" {
		what += " on " + names.Truncate(o.Key, 40)
	}
	return what
}

// describeResult returns an operation's response, which it decodes if it knows the state machine.
func (r reporter) describeResult(o *Operation) string {
	return names.Truncate(r.fullResult(o), maxValueLength)
}

// fullResult is like describeResult, but does not truncate the response.
func (r reporter) fullResult(o *Operation) string {
	if decoded, ok := r.script.decode(o); ok {
		o = decoded
	}
	text := o.Answer()
	raw, isText := o.Output.(string)
	if _, isCommand := o.Input.(linearizability.Command); isCommand && isText && o.Outcome == linearizability.OutcomeOK {
		if bytes, err := strconv.Unquote(raw); err == nil {
			text = strconv.Quote(cmp.Or(r.fullRawResult(raw), bytes))
		}
	}
	return text
}

// describeRawResult returns a state machine's response as text, or "" if the response is binary.
func (r reporter) describeRawResult(output any) string { return plainText(r.fullRawResult(output)) }

// fullRawResult is like describeRawResult, but does not truncate the response.
func (r reporter) fullRawResult(output any) string {
	text, _ := output.(string)
	if unquoted, err := strconv.Unquote(text); err == nil {
		text = unquoted
	}
	if machine := r.plan.Workload.Machine; machine != nil {
		if _, isRegister := machine().(*rsm.Register); isRegister {
			if result, err := rsm.DecodeRegisterResult([]byte(text)); err == nil && result.Found {
				text = result.Value
			}
		}
	}
	if isBinary(text) {
		return ""
	}
	return text
}
