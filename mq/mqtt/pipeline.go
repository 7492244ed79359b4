package mqtt

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"quorumlab/mq"
	"quorumlab/mq/front"
)

// operation pairs a command with a function that checks its response. The check runs on the queue's
// callback goroutine.
type operation struct {
	command mq.Command
	check   func(response []byte) error
}

// must returns an operation that fails if the command is rejected with any error not listed in
// harmless.
func must(c mq.Command, harmless ...error) operation {
	return operation{c, func(response []byte) error { return except(responseError(response), harmless...) }}
}

// try returns an operation that never fails. If the command is rejected and *err is nil, the error
// is stored in *err.
func try(c mq.Command, err *error) operation {
	return operation{c, func(response []byte) error {
		if *err == nil {
			*err = responseError(response)
		}
		return nil
	}}
}

// query is like must, but also stores the command's decoded result in *result.
func query[R any](c front.Question[R], result *R, harmless ...error) operation {
	return operation{c, func(response []byte) (err error) {
		*result, err = c.Result(response)
		return except(err, harmless...)
	}}
}

// responseError extracts the error, if any, from the response to any command.
func responseError(response []byte) error {
	if len(response) > 0 && response[0] == 0 {
		return nil
	}
	return mq.SetValue{}.Result(response)
}

func except(err error, harmless ...error) error {
	if slices.ContainsFunc(harmless, func(h error) bool { return errors.Is(err, h) }) {
		return nil
	}
	return err
}

// errNoResponse indicates that a command's outcome is unknown: it may or may not have been applied.
var errNoResponse = errors.New("no response from the queue")

// pipeline submits commands without waiting for their responses. Acknowledgements to the client are
// sequenced through its then or wait methods, so nothing is acknowledged before it has been stored.
type pipeline struct {
	gateway *gateway
	failed  func(error) // if not nil, called on the first failure

	mu      sync.Mutex
	pending []*pending // oldest first
	err     error      // the first failure
}

// pending is a command that is waiting for its own response or for the response to an earlier
// command.
type pending struct {
	completed bool
	err       error
	after     []func(error)
}

// do submits operations to the queue. They are applied in a single step, stopping at the first
// rejection, and are not applied at all if the gateway has expired.
func (p *pipeline) do(operations ...operation) {
	if len(operations) == 0 {
		return
	}
	fenced := mq.Fenced{Gateway: p.gateway.ID}
	// the batch contains an encoded copy of each command, so the closure keeps only their checks
	checks := make([]func([]byte) error, len(operations))
	for i, o := range operations {
		fenced.Batch.Add(o.command)
		checks[i] = o.check
	}
	p.send(operation{fenced, func(response []byte) error {
		responses, err := fenced.Result(response)
		for i, response := range responses {
			err = errors.Join(err, checks[i](response))
		}
		return err
	}}, slices.ContainsFunc(operations, usesLeases))
}

func usesLeases(o operation) bool {
	switch o.command.(type) {
	case mq.Receive, mq.ReceiveWithin, mq.Acknowledge, mq.Return:
		return true
	}
	return false
}

func (p *pipeline) send(o operation, leases bool) {
	sent := new(pending)
	p.mu.Lock()
	p.pending = append(p.pending, sent)
	p.mu.Unlock()
	p.gateway.Do(o.command, func(response []byte, err error) {
		if err != nil {
			err = fmt.Errorf("%w: %w", errNoResponse, err)
			if leases { // the outcome is unknown, so expire the server's session to release any leases that it may hold
				p.gateway.expire()
			}
		} else {
			err = o.check(response)
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		sent.completed, sent.err = true, err
		for len(p.pending) > 0 && p.pending[0].completed {
			first := p.pending[0]
			p.pending[0], p.pending = nil, p.pending[1:]
			if p.err == nil && first.err != nil {
				p.err = first.err
				if p.failed != nil {
					p.failed(p.err)
				}
			}
			for _, f := range first.after {
				f(p.err)
			}
		}
	})
}

// then calls f once all commands submitted so far have completed, passing the first failure or nil.
// The function f must not block or use the pipeline.
func (p *pipeline) then(f func(error)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.pending) == 0 {
		f(p.err)
		return
	}
	last := p.pending[len(p.pending)-1]
	last.after = append(last.after, f)
}

// wait blocks until all commands submitted so far have completed, and returns the first failure.
func (p *pipeline) wait() error {
	done := make(chan error, 1)
	p.then(func(err error) { done <- err })
	return <-done
}

// reset waits for all pending commands, and then clears and returns the pipeline's error.
func (p *pipeline) reset() error {
	err := p.wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.err = nil
	return err
}

// findValues calls visit for each value whose name matches a filter.
func (p *pipeline) findValues(filter string, visit func(mq.NamedValue)) error {
	for find := (mq.FindValues{Filter: filter}); ; {
		var found mq.FoundValues
		p.do(query(find, &found))
		if err := p.wait(); err != nil {
			return err
		}
		for _, v := range found.Values {
			visit(v)
			find.After = v.Name
		}
		if !found.More {
			return nil
		}
	}
}

// ignore is the callback for commands whose outcome does not matter.
func ignore([]byte, error) {}
