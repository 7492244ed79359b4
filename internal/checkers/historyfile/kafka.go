package historyfile

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"quorumlab/internal/checkers/consistency"
	"quorumlab/internal/text/names"
)

// kafkaStep is either a send, or the records that a poll returned for one key.
type kafkaStep struct {
	sends         bool
	key           string
	value, offset any
	records       []any // [offset, value] pairs
}

// hasKafkaSteps reports whether o's value is a list of send or poll steps, as in Jepsen's Kafka
// workload.
func (o *operation) hasKafkaSteps() (has bool) {
	if o.name == "send" || o.name == "poll" || o.name == "txn" {
		eachStepName(o.argument(), func(name string) { has = has || name == "send" || name == "poll" })
	}
	return has
}

// kafkaSteps parses the steps of a Jepsen Kafka operation. A send is [:send k v] in the call and
// [:send k [offset v]] in the response. A poll is [:poll] in the call and [:poll {k [[offset v]]}]
// in the response.
func (o *operation) kafkaSteps() (steps []kafkaStep, err error) {
	calls, _ := o.argument().([]any)
	answers, _ := o.result().([]any)
	if o.outcome == "ok" && len(answers) != len(calls) {
		return nil, fmt.Errorf("value: the response has %d steps, but the call has %d", len(answers), len(calls))
	}
	for i, step := range calls {
		call, _ := step.([]any)
		answer := call
		if i < len(answers) {
			answer, _ = answers[i].([]any)
		}
		switch name := nameOf(first(call)); {
		case name != nameOf(first(answer)):
			return nil, mismatchError(Show(call), Show(answer))
		case name == "send" && len(call) == 3 && len(answer) == 3 && KeyText(call[1]) == KeyText(answer[1]):
			s := kafkaStep{sends: true, key: kafkaKey(call[1]), value: answer[2]}
			if isPair(answer[2]) && (o.outcome == "ok" || Show(answer[2]) != Show(call[2])) {
				s.offset, s.value = answer[2].([]any)[0], answer[2].([]any)[1]
			}
			if Show(s.value) != Show(call[2]) && Show(answer) != Show(call) {
				return nil, mismatchError(Show(call), Show(answer))
			}
			steps = append(steps, s)
		case name == "poll" && (len(answer) == 1 || len(answer) == 2 && answer[1] == nil):
			if o.outcome != "ok" || len(answer) == 2 { // some Maelstrom releases record no response for final polls
				steps = append(steps, kafkaStep{})
			}
		case name == "poll" && len(answer) == 2:
			polled, isObject := answer[1].(map[string]any)
			steps = append(steps, kafkaStep{})
			if !isObject {
				return nil, fmt.Errorf("value: %.80s is not a map from keys to records", Show(answer[1]))
			}
			for _, key := range slices.Sorted(maps.Keys(polled)) {
				records, err := recordsOf(polled[key])
				if err != nil {
					return nil, err
				}
				steps = append(steps, kafkaStep{key: key, records: records})
			}
		default:
			return nil, fmt.Errorf("value: %.80s is neither [send, key, value] nor [poll]", Show(answer))
		}
	}
	return steps, nil
}

func kafkaKey(key any) string { return strings.TrimPrefix(KeyText(key), ":") }

// recordsOf normalises a poll's response, which may be null, a single record or a list of records,
// to a list. It returns the items that it found even if it also returns an error.
func recordsOf(answer any) ([]any, error) {
	records, isList := answer.([]any)
	if _, nested := first(records).([]any); len(records) > 0 && !nested {
		records = []any{answer}
	}
	if !isList && answer != nil || slices.ContainsFunc(records, func(record any) bool { return !isPair(record) }) {
		return slices.Clone(records), fmt.Errorf("value: %.80s is not a list of [offset, value] records", Show(answer))
	}
	return slices.Clone(records), nil
}

// plainStep parses a send or poll in the native format of package linearizability. For a poll, it
// also returns the requested start offset, or nil if there is none.
func (o *operation) plainStep(key string) (s kafkaStep, from any, err error) {
	s = kafkaStep{sends: o.name == "send", key: key}
	answer := o.result()
	if o.outcome != "ok" {
		answer = nil
	}
	if s.sends {
		s.value = o.argument()
		if o.hasOut || Show(answer) != Show(s.value) {
			s.offset = answer
		}
		return s, nil, nil
	}
	if o.hasIn || o.returnLine != o.line {
		from = o.argument()
	}
	if _, isList := answer.([]any); from != nil && answer != nil && !isList {
		answer = []any{from, answer}
	}
	s.records, err = recordsOf(answer)
	return s, from, err
}

// Logs converts the file to a history for [consistency.Kafka]. Record values are encoded as JSON.
func (f *File) Logs() ([]consistency.LogOperation, error) {
	return convert(f, func(o *operation, common consistency.Operation, key string) (op consistency.LogOperation, err error) {
		op = consistency.LogOperation{Operation: common, Rebalanced: o.rebalanced}
		steps := make([]kafkaStep, 1)
		switch {
		case o.hasKafkaSteps():
			steps, err = o.kafkaSteps()
		case o.name == "send" || o.name == "poll":
			var from any
			if steps[0], from, err = o.plainStep(key); from != nil && err == nil {
				op.From = make(map[string]int64)
				op.From[key], err = offsetOf(from)
			}
		case o.name == "assign" || o.name == "subscribe":
			return op, o.setMove(&op)
		case o.name == "crash":
			op.Move = consistency.Assign // a crashed consumer loses all of its assigned keys
			return op, nil
		case o.name == "debug-topic-partitions" || o.name == "txn" && Show(o.argument()) == "[]":
			return op, nil
		default:
			return op, o.unsupportedOpError("send, poll, txn, assign or subscribe")
		}
		for i := 0; i < len(steps) && err == nil; i++ {
			err = f.addStep(&op, steps[i])
		}
		return op, err
	})
}

// setMove converts a Kafka assign or subscribe operation, recording in op which keys the consumer
// now reads and how they were assigned.
func (o *operation) setMove(op *consistency.LogOperation) error {
	keys, isList := o.argument().([]any)
	if !isList && o.argument() != nil {
		return fmt.Errorf("value: %.80s is not a list of keys", Show(o.argument()))
	}
	for _, key := range keys {
		op.Keys = append(op.Keys, kafkaKey(key))
	}
	switch {
	case o.name == "subscribe":
		op.Move = consistency.Subscribe
	case o.rewinds:
		op.Move = consistency.Rewind
	default:
		op.Move = consistency.Assign
	}
	return nil
}

// addStep appends the records in s to op's sends or polls.
func (f *File) addStep(op *consistency.LogOperation, s kafkaStep) (err error) {
	add := func(records *[]consistency.Record, offset, value any) {
		r := consistency.Record{Key: s.key, Offset: consistency.NoOffset, Value: Show(value)}
		f.values.see(op.Line, value)
		if err == nil && (offset != nil || !s.sends) {
			r.Offset, err = offsetOf(offset)
		}
		*records = append(*records, r)
	}
	op.Polled = op.Polled || !s.sends
	if s.sends {
		add(&op.Sends, s.offset, s.value)
	}
	for _, record := range s.records {
		add(&op.Polls, record.([]any)[0], record.([]any)[1])
	}
	return err
}

func offsetOf(value any) (int64, error) {
	n, err := integer(value)
	if err != nil || n < 0 || n == math.MaxInt64 {
		return 0, fmt.Errorf("value: invalid offset %.80s; want a non-negative integer", Show(value))
	}
	return n, nil
}

// HasMarks reports whether the file's format can indicate which reads and polls are final, meaning
// that they were issued at the end of the test, after all faults were healed. Jepsen's history.txt
// cannot.
func (f *File) HasMarks() bool { return !f.isLog }

func mismatchError(call, answer string) error {
	return fmt.Errorf("value: step %s does not match its response %s", names.Contrast(call, answer, 80), names.Contrast(answer, call, 80))
}
