package front

import "quorumlab/mq"

// Queue is the message queue that a server offers. Package broker has one.
type Queue interface {
	// Do applies a command and passes the answer to done, or an error if the outcome is
	// unknown. It encodes the command before it returns. Commands are applied in the order
	// of the calls. All functions that are passed to a Queue are called one after the other
	// and may use it. The exception is an [mq.KeepAlive] that renews a gateway: it may overtake
	// other commands, and its answer may come while another function runs.
	Do(c mq.Command, done func(response []byte, err error))
	// Watch calls ready whenever the queue may have gained messages, until stop is called.
	Watch(queue string, ready func()) (stop func())
}

// Question is a command with its result.
type Question[R any] interface {
	mq.Command
	Result(response []byte) (R, error)
}

// Ask applies a command and waits for its result.
func Ask[R any](q Queue, c Question[R]) (R, error) { return Begin(q, c)() }

// Begin applies a command. The returned function waits for its result.
func Begin[R any](q Queue, c Question[R]) func() (R, error) {
	var result R
	var err error
	done := make(chan struct{})
	q.Do(c, func(response []byte, doErr error) {
		defer close(done)
		if err = doErr; err == nil {
			result, err = c.Result(response)
		}
	})
	return func() (R, error) {
		<-done
		return result, err
	}
}

// Tell is like Ask, for commands without a result.
func Tell(q Queue, c interface {
	mq.Command
	Result(response []byte) error
}) error {
	done := make(chan error, 1)
	q.Do(c, func(response []byte, err error) {
		if err == nil {
			err = c.Result(response)
		}
		done <- err
	})
	return <-done
}
