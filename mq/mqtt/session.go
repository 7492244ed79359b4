package mqtt

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"time"

	"quorumlab/mq"
)

// session is a server's handle on a client's MQTT session. The server modifies the session only
// while it holds the session lock, which is implemented as an exclusive subscription to the
// session's queue.
type session struct {
	pipeline
	client   string
	queue    string
	consumer mq.ConsumerID
	state
	journal journal
	// abandoned reports whether the client has abandoned the connection that is trying to open the
	// session.
	abandoned func() bool
}

func newSession(g *gateway, client string) *session {
	return &session{
		pipeline: pipeline{gateway: g}, client: client, queue: nameFor("session", client), consumer: g.NewConsumer(),
		journal: journal{prefix: nameFor("change", client)},
	}
}

// noExpiry is the Session Expiry Interval of a session that never expires.
const noExpiry = 0xffffffff

var simpleName = regexp.MustCompile(`^[\w.:@-]{1,200}$`)

// nameFor derives a queue or value name from a client ID or another client-chosen name. Names that
// are too long or contain special characters, such as wildcards, are replaced with a hash.
func nameFor(kind, name string) string {
	if !simpleName.MatchString(name) {
		name = fmt.Sprintf("~%x", sha256.Sum256([]byte(name)))
	}
	return "mqtt-" + kind + "/" + name
}

// lock returns an operation that acquires the session lock, or confirms that it is still held. If
// the operation is rejected, the error is stored in *err.
func (s *session) lock(err *error) operation {
	return try(mq.Subscribe{Queue: s.queue, Consumer: s.consumer, Exclusive: true}, err)
}

func (s *session) unlock() error {
	s.do(must(mq.Unsubscribe{Queue: s.queue, Consumer: s.consumer}, mq.ErrUnknownQueue))
	return s.wait()
}

// open resumes the client's session for a new connection, or starts a new session. It reports
// whether an existing session was resumed.
func (s *session) open(clean bool, expiry uint32, w *will) (present bool, err error) {
	for {
		if present, err = s.takeOver(); err != nil {
			return false, err
		}
		s.gateway.cancelTimer(s.client)
		if !present {
			break
		}
		if s.Client == "" { // release 0.2 stored a delayed will in a separate queue
			s.Expiry = noExpiry
			s.do(must(mq.DeleteQueue{Queue: nameFor("will", s.client)}, mq.ErrUnknownQueue))
		}
		if !s.advance(clean) {
			break
		}
	}
	s.Gateway = s.gateway.ID
	s.Client = s.client
	s.Expiry = expiry
	s.Closed = time.Time{}
	s.Will = w
	if s.Producer == 0 {
		s.Producer = mq.ProducerID(rand.Uint64() | 1)
	}
	if present {
		if err := s.syncProducer(); err != nil {
			return false, err
		}
	}
	s.do(s.checkpoint())
	return present, s.wait()
}

// close publishes the will and expires the session if they are due, and then releases the lock. The
// session must have no connection. If a deadline is still pending, close sets a timer to run again.
func (s *session) close() error {
	if len(s.Received) > 0 {
		if err := s.syncProducer(); err != nil {
			return errors.Join(err, s.unlock())
		}
	}
	if s.advance(false) {
		return s.wait()
	}
	next := s.Expiry
	if s.Will != nil {
		next = min(next, s.Will.Delay)
	}
	s.Gateway = 0
	if next != noExpiry {
		s.Gateway = s.gateway.ID
		s.gateway.setTimer(s.client, s.Closed.Add(seconds(next)).Sub(s.gateway.nowFor(s.Closed)))
	}
	s.do(s.checkpoint())
	return s.unlock()
}

// advance publishes the will if its delay has elapsed. It deletes the session if the session has
// expired or discard is true, and reports whether it did so. Deleting the session also releases the
// lock.
func (s *session) advance(discard bool) (ended bool) {
	// Wall clock times may be wrong, so the timers of a session that was closed before the upgrade
	// start over.
	if now := s.gateway.now(); s.Closed.IsZero() || isQueueDate(now) && !isQueueDate(s.Closed) {
		s.Closed = now
	}
	passed := max(0, s.gateway.nowFor(s.Closed).Sub(s.Closed)) // another server's clock may be slightly ahead
	ended = discard || s.Expiry != noExpiry && passed >= seconds(s.Expiry)
	if s.Will != nil && (ended || passed >= seconds(s.Will.Delay)) {
		s.publishWill()
	}
	if ended {
		for filter := range s.Subscriptions {
			if isShared(filter) {
				s.leaveGroup(filter)
			}
		}
		s.do(s.replaceState(nil), must(mq.DeleteQueue{Queue: s.queue}, mq.ErrUnknownQueue))
	}
	return ended
}

func seconds(n uint32) time.Duration { return time.Duration(n) * time.Second }
