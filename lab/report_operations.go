package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/lab/internal/workloads"
	"quorumlab/linearizability"
	"quorumlab/rsm"
)

// Readable exists for Quorumlab's own packages. It returns an operation in the form in which reports
// show it, which differs from o if the history contains the bytes of its command and response.
// Binary data that nothing can decode remains in the form binary(00ff).
func (r *Result) Readable(o Operation) Operation {
	input, isCommand := o.Input.(linearizability.Command)
	if !isCommand {
		return o
	}
	if decoded, ok := r.script.decode(&o); ok {
		return *decoded
	}
	// The output differs if the caller has substituted a response that would have been correct.
	if typed, ok := r.script.typedOperations[o.Call]; ok && typed.rawOutput == o.Output {
		o.Operation = typed.Operation
		return o
	}
	command := names.DecodeBinary(input.Text)
	if command == input.Text || r.plan.Workload.Machine == nil {
		return o
	}
	machine := r.plan.Workload.Machine()
	if decoder := displayDecoder(machine); decoder != nil {
		if decoded, ok := decoder.Decode(o.Operation); ok {
			o.Operation = decoded
			return o
		}
	}
	if describer, ok := machine.(rsm.CommandDescriber); ok {
		o.Input = linearizability.Command{Text: cmp.Or(plainText(describer.DescribeCommand([]byte(command))), input.Text)}
	}
	return o
}

// displayDecoder is like workloads.DecoderFor, but also decodes the commands of a register, which is a
// key-value store with a single key.
func displayDecoder(machine rsm.StateMachine) *workloads.Decoder {
	if _, isRegister := machine.(*rsm.Register); isRegister {
		machine = rsm.NewKeyValue()
	}
	return workloads.DecoderFor(machine)
}

// displayBytes returns a command or response in quotes, or in the form binary(00ff) if it is not text.
func displayBytes(b []byte) string {
	if text := names.EncodeBinary(string(b)); text != string(b) {
		return text
	}
	return strconv.Quote(string(b))
}

// ReadableReplacer exists for Quorumlab's own packages. It returns a replacer that applies
// [Result.Readable] to the commands and responses in a text about the linearizability violation.
func (r *Result) ReadableReplacer() *strings.Replacer {
	why := r.Report.Explain()
	var pairs []string
	for _, raw := range slices.Concat([]linearizability.Operation{why.Wrong, why.Failed}, why.Because, r.Report.Core) {
		o := Operation{Operation: raw}
		if _, isCommand := o.Input.(linearizability.Command); !isCommand {
			continue
		}
		if r.Readable(o).Input != o.Input {
			pairs = append(pairs, fmt.Sprint(o.Input), reporterOf(r).describeOperation(&o))
		}
		responses := []string{o.Answer()}
		if raw == why.Wrong {
			responses = append(responses, why.Instead...)
		}
		for _, response := range responses {
			pairs = append(pairs, response, reporterOf(r).fullAlternative(o, response))
		}
	}
	return strings.NewReplacer(pairs...)
}

func (r reporter) describeOperation(raw *Operation) string {
	o := r.Readable(*raw)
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
	readable := r.Readable(*o)
	return readable.Answer()
}

// describeRawResult returns a state machine's response as text, or "" if the response is binary.
func describeRawResult(output any) string {
	text, _ := output.(string)
	return plainText(names.DecodeBinary(text))
}
