package lab

import (
	"quorumlab/mq"
)

// Put writes a value. The test fails if no server answers.
func (s *Script) Put(key, value string) {
	s.t.Helper()
	s.Client().Put(key, value)
}

// TryPut writes a value and reports whether a server acknowledged it. If not, the value may still have
// been written.
func (s *Script) TryPut(key, value string) bool {
	s.t.Helper()
	return s.Client().TryPut(key, value)
}

// Get reads a value. A missing value is empty. The test fails if no server answers.
func (s *Script) Get(key string) string {
	s.t.Helper()
	return s.Client().Get(key)
}

// TryGet reads a value and reports whether a server answered. A missing value is empty.
func (s *Script) TryGet(key string) (value string, ok bool) {
	s.t.Helper()
	return s.Client().TryGet(key)
}

// Do applies a command to the state machine and returns the answer. The test fails if no server
// answers.
func (s *Script) Do(command []byte) []byte {
	s.t.Helper()
	return s.Client().Do(command)
}

// Read sends a read-only command and returns the answer. The test fails if no server answers.
func (s *Script) Read(question []byte) []byte {
	s.t.Helper()
	return s.Client().Read(question)
}

// Start sends a command and does not wait for the answer.
func (s *Script) Start(command []byte) *Request {
	s.t.Helper()
	return s.Client().Start(command)
}

// Asker is a [Script] or one of its clients.
type Asker interface {
	Do(command []byte) []byte
	Read(question []byte) []byte
}

// Ask sends a command to a message queue and returns the result, for example
//
//	received, err := lab.Ask(script, mq.Receive{Queue: "work", Consumer: 1, Max: 1})
func Ask[R any, C interface {
	mq.Command
	Result(answer []byte) (R, error)
}](a Asker, c C) (R, error) {
	return c.Result(ask(a, c))
}

// Tell is [Ask] for commands without a result, such as mq.Acknowledge.
func Tell[C interface {
	mq.Command
	Result(answer []byte) error
}](a Asker, c C) error {
	return c.Result(ask(a, c))
}

func ask(a Asker, c mq.Command) []byte {
	if c.ReadOnly() {
		return a.Read(mq.Encode(c))
	}
	return a.Do(mq.Encode(c))
}
