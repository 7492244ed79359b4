package mq

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"quorumlab/internal/blob"
)

// FindHeads is [FindValues] for the heads of values. A head ends with the first zero byte, or else with
// the value. The rest is the value's body. Package mq/mqtt keeps the payload of a retained message
// there. Servers of release 0.4 don't know this command.
//
// Errors: ErrBadPattern.
type FindHeads struct {
	FindValues
	Bytes int // after which the answer gets no more values; more than MaxAnswerBytes counts as that
}

func (c FindHeads) kind() kind { return kindFindHeads }

func (c FindHeads) appendTo(b []byte) []byte {
	return binary.AppendUvarint(c.FindValues.appendTo(b), uint64(max(0, c.Bytes)))
}

func decodeFindHeads(r *reader) FindHeads {
	find := FindValues{Filter: r.string(), After: r.string()}
	return FindHeads{FindValues: find, Bytes: int(min(r.number(), MaxAnswerBytes))}
}

func (m *Machine) applyFindHeads(c FindHeads) ([]byte, *Error) {
	return m.findValues(c.FindValues, c.Bytes, headOf)
}

func headOf(value []byte) []byte {
	if i := bytes.IndexByte(value, 0); i >= 0 {
		return value[:i+1]
	}
	return value
}

// PublishValue is [Publish] for one queue and the body of a value, see [FindHeads]. The body doesn't
// pass through the log again, and its messages share its memory. The command has no effect if the
// value is gone or has another head by now. Servers of release 0.4 don't know it.
//
// Errors: those of Publish with the default exchange.
type PublishValue struct {
	change
	Queue      string
	Name       string // of the value
	Head       []byte
	Properties []byte
	TTL        time.Duration
}

func (c PublishValue) kind() kind { return kindPublishValue }

func (c PublishValue) appendTo(b []byte) []byte {
	b = appendBytes(b, c.Queue)
	b = appendBytes(b, c.Name)
	b = appendBytes(b, c.Head)
	b = appendBytes(b, c.Properties)
	return appendDuration(b, c.TTL)
}

func decodePublishValue(r *reader) PublishValue {
	return PublishValue{Queue: r.string(), Name: r.string(), Head: r.optional(), Properties: r.optional(), TTL: r.duration()}
}

// Result decodes the answer.
func (c PublishValue) Result(response []byte) error { return readDone(response) }

func (m *Machine) applyPublishValue(c PublishValue) ([]byte, *Error) {
	q, err := m.queue(c.Queue)
	if err != nil {
		return nil, err
	}
	stored, ok := m.values.get(c.Name)
	if !ok || !bytes.Equal(headOf(stored.value), c.Head) {
		return doneResponse, nil
	}
	body := stored.value[len(c.Head):]
	publish := Publish{Key: c.Queue, Messages: [][]byte{body}, Properties: c.Properties, TTL: c.TTL}
	if err := publish.check(); err != nil {
		return nil, err
	}
	targets := []target{{queue: q}}
	if err := targets[0].admits(&publish); err != nil {
		return nil, err
	}
	m.reportPublish(&publish, targets)
	m.store(&publish, targets, func(properties, body []byte) blob.Span { return m.valueContent(c.Name, properties, body) })
	return doneResponse, nil
}

// valueContents has the contents of messages with the body of one value, by their properties.
type valueContents map[string]blob.Span

// valueContent returns a content that points to the body of a value. Long messages with equal
// properties get the same one, so a snapshot writes it only once.
func (m *Machine) valueContent(name string, properties, body []byte) blob.Span {
	if content, ok := m.valueContents[name][string(properties)]; ok {
		return content
	}
	whole := blob.Compose([]blob.Span{blob.Memory(slices.Clone(properties)), blob.Memory(body)})
	content := whole.Span(0, whole.Len())
	if m.valueContents == nil {
		m.valueContents = make(map[string]valueContents)
	}
	if len(m.valueContents[name])%maxValueContents == 0 { // the first, or too many
		m.valueContents[name] = make(valueContents)
	}
	m.valueContents[name][string(properties)] = content
	return content
}

// maxValueContents limits the contents that are remembered for a value, also without snapshots.
const maxValueContents = 64
