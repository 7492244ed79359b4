package mqtt

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"quorumlab/mq"
	"quorumlab/mq/front"
)

// operation is a command with a check of its answer. The check runs on the queue's goroutine.
type operation struct {
	command mq.Command
	check   func(response []byte) error
}

// must returns an operation that fails if the command is refused, unless the reason is harmless.
func must(c mq.Command, harmless ...error) operation {
	return operation{c, func(response []byte) error { return except(responseError(response), harmless...) }}
}

// try returns an operation that stores the first refusal in err, instead of failing.
func try(c mq.Command, err *error) operation {
	return operation{c, func(response []byte) error {
		if *err == nil {
			*err = responseError(response)
		}
		return nil
	}}
}

// query is like must, and stores the result.
func query[R any](c front.Question[R], result *R, harmless ...error) operation {
	return operation{c, func(response []byte) (err error) {
		*result, err = c.Result(response)
		return except(err, harmless...)
	}}
}

// responseError returns the error in the answer to any command.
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

// errNoResponse means that a command may or may not have been applied.
var errNoResponse = errors.New("no answer from the queue")

// pipeline sends commands without waiting for their answers. Whatever a client is told goes
// through then or wait, so it is never told of something that has not been stored.
type pipeline struct {
	gateway *gateway
	failed  func(error) // optional; called after the first failure

	mu      sync.Mutex
	pending []*pending // oldest first
	err     error      // the first failure
}

// pending is a command without an answer, or one that follows such a command.
type pending struct {
	completed bool
	err       error
	after     []func(error)
}

// do sends operations. They are applied in one step, up to the first that is refused, and not
// at all if the gateway has ended. While the cluster has servers without [mq.Fenced], they
// are only applied in order.
func (p *pipeline) do(operations ...operation) {
	if len(operations) == 0 {
		return
	}
	if !p.gateway.Upgraded() {
		for _, o := range operations {
			p.send(o, usesLeases(o))
		}
		return
	}
	fenced := mq.Fenced{Gateway: p.gateway.ID}
	checks := make([]func([]byte) error, len(operations)) // the commands may be long, and must not wait with them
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
			if leases { // the server no longer knows which it has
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

// then calls f with the first failure so far, once all commands so far are answered. f must
// neither wait nor use the pipeline.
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

// wait is like then, but returns the failure.
func (p *pipeline) wait() error {
	done := make(chan error, 1)
	p.then(func(err error) { done <- err })
	return <-done
}

// reset waits for all answers and forgets a failure, which it returns.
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

// ignore is for commands whose outcome makes no difference.
func ignore([]byte, error) {}
