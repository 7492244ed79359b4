package kafka

import (
	"time"

	"quorumlab/internal/queue/topics"
	"quorumlab/mq"
)

// submit sends a command to the queue. The returned function waits for its answer. If the outcome is
// unknown, it closes the connection and returns nil. So no request has to handle that case, and the
// client treats it like a failure of the network.
func (c *connection) submit(command mq.Command) func() []byte {
	responded := make(chan []byte, 1)
	c.gateway.Submit(command, func(response []byte, err error) {
		if err != nil {
			c.close()
		}
		responded <- response
	})
	return func() []byte {
		select {
		case response := <-responded:
			return response
		case <-c.closed.Done():
			return nil
		}
	}
}

// begin is submit for the topics. Without an answer, the result is the zero value.
func begin[R any](c *connection, command topics.Command[R]) func() R {
	wait := c.submit(mq.Topics{Command: topics.Encode(command)})
	return func() R {
		result, err := decodeResponse(command, wait())
		if err != nil {
			c.close()
		}
		return result
	}
}

// execute applies a command and waits for its result.
func execute[R any](c *connection, command topics.Command[R]) R { return begin(c, command)() }

func decodeResponse[R any](command topics.Command[R], response []byte) (result R, err error) {
	if response, err = (mq.Topics{}).Result(response); err != nil {
		return result, err
	}
	return topics.Result(command, response)
}

// steps has what remains to do for the parts of a request. Their commands are sent first, so that
// they share an entry of the log.
type steps []func()

// then sends a command, and adds a step that uses its result.
func then[R any](s *steps, c *connection, command topics.Command[R], use func(R)) {
	wait := begin(c, command)
	*s = append(*s, func() { use(wait()) })
}

func (s *steps) finish() {
	for _, step := range *s {
		step()
	}
}

// pollInterval limits the delay if the news of a change is lost, for example with a leader.
const pollInterval = 2 * time.Second

// watcher waits for changes of topics or groups.
type watcher struct {
	c       *connection
	changed chan struct{}
	stops   []func()
}

func (c *connection) watch(names ...string) *watcher {
	w := &watcher{c: c, changed: make(chan struct{}, 1)}
	for _, name := range names {
		w.stops = append(w.stops, c.gateway.Watch(name, func() {
			select {
			case w.changed <- struct{}{}:
			default:
			}
		}))
	}
	return w
}

// wait waits for a change, but not longer than a time. If the client has gone, it closes the
// connection and returns false.
func (w *watcher) wait(maxWait time.Duration) bool {
	timer := time.NewTimer(min(maxWait, pollInterval))
	defer timer.Stop()
	select {
	case <-w.changed:
	case <-timer.C:
	case <-w.c.readDone.Done():
		w.c.close()
		return false
	}
	return true
}

func (w *watcher) stop() {
	for _, stop := range w.stops {
		stop()
	}
}

func milliseconds(n int32) time.Duration { return time.Duration(n) * time.Millisecond }
