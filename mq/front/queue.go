package front

import "quorumlab/mq"

// Queue is the message queue that a server exposes to its clients. Package broker provides
// implementations.
type Queue interface {
	// Do submits a command and calls done with the response, or with an error if the outcome is
	// unknown. The command is encoded before Do returns, and commands are applied in the order in
	// which they were submitted.
	//
	// All callbacks passed to a Queue run sequentially and may call the Queue's methods. The
	// exception is an [mq.KeepAlive] that renews a gateway: it may be applied ahead of earlier
	// commands, and its callback may run concurrently with other callbacks.
	Do(c mq.Command, done func(response []byte, err error))
	// Watch calls ready whenever new messages may be available in the queue, until stop is called.
	Watch(queue string, ready func()) (stop func())
}

// Question is a command whose response can be decoded into a result of type R.
type Question[R any] interface {
	mq.Command
	Result(response []byte) (R, error)
}

// Ask submits a command and waits for its result.
func Ask[R any](q Queue, c Question[R]) (R, error) { return Begin(q, c)() }

// Begin submits a command and returns a function that waits for the result.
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

// Tell is like [Ask], but for commands that return only an error.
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
