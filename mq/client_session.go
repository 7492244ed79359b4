package mq

import (
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

// ClientConfig configures a client's access to the service.
type ClientConfig struct {
	Servers []node.ID
	// TryTimeout is how long to wait for an answer before trying another server. Zero
	// means 100 ms.
	TryTimeout time.Duration
	// Pause is how long to wait after a reply from a server that neither leads nor
	// knows the leader. Zero means 20 ms.
	Pause time.Duration
	// Reconnect is the time without an answer after which a command is repeated in a
	// new session, as if the client had opened a new connection. The service then
	// recognises the repetition only by the producer's Number. The time doubles with
	// each new session for the same command. Zero means never.
	Reconnect time.Duration
}

func (c ClientConfig) withDefaults() ClientConfig {
	if c.TryTimeout == 0 {
		c.TryTimeout = 100 * time.Millisecond
	}
	if c.Pause == 0 {
		c.Pause = 20 * time.Millisecond
	}
	return c
}

// Session sends one command at a time to the service and repeats it until there is an
// answer. It is part of a client's handler, which passes it the messages and the
// expiries of one timer.
type Session struct {
	env            node.Env
	config         ClientConfig
	timer          node.Timer
	client         rsm.Client
	since          time.Duration // when the command was first sent in this session
	reconnectAfter time.Duration // how long to wait before opening a new session
}

// NewSession returns a session that uses the given timer.
func NewSession(env node.Env, config ClientConfig, timer node.Timer) *Session {
	return &Session{env: env, config: config.withDefaults(), timer: timer}
}

// Busy reports whether a command is in progress.
func (s *Session) Busy() bool { return s.client.Busy() }

// Ask sends a command. No other command may be in progress.
func (s *Session) Ask(c Command) {
	last := s.client.Request
	if last.Client == 0 {
		last.Client = s.newID()
		config := rsm.ClientConfig{Servers: s.config.Servers, Timeout: s.config.TryTimeout, Pause: s.config.Pause, AskAgain: true}
		s.client = rsm.NewClient(config, s.env.Rand().IntN(len(config.Servers)))
	}
	s.since, s.reconnectAfter = s.env.Now(), s.config.Reconnect
	s.perform(s.client.Begin(rsm.Request{Client: last.Client, Sequence: last.Sequence + 1, Command: Encode(c), ReadOnly: c.ReadOnly()}))
}

func (s *Session) newID() rsm.ClientID { return rsm.ClientID(s.env.Rand().Uint64() | 1) }

// Receive handles a server's reply. If it answers the current command, Receive returns
// the answer.
func (s *Session) Receive(from node.ID, r rsm.Reply) (response []byte, ok bool) {
	if r.Status != rsm.OK && r.Status != rsm.Refused {
		r.Status = rsm.NotLeader // an unknown status doesn't say whether the command was applied
	}
	if !s.client.Awaits(from, r) {
		return nil, false
	}
	if next, ended := s.client.Receive(from, r); !ended {
		s.perform(next)
		return nil, false
	}
	s.env.StopTimer(s.timer)
	if r.Status != rsm.OK {
		return errorResponse(&Error{Code: ErrRefused}), true
	}
	return r.Result, true
}

// Timeout must be called when the session's timer has expired. It tries another server.
func (s *Session) Timeout() {
	if !s.Busy() {
		return
	}
	if s.reconnectAfter > 0 && s.env.Now()-s.since >= s.reconnectAfter {
		// Each new session waits twice as long. Otherwise a client would never get an
		// answer from a service that is slower than the client's patience.
		s.client.Request.Client, s.client.Request.Sequence = s.newID(), 1
		s.since, s.reconnectAfter = s.env.Now(), 2*s.reconnectAfter
	}
	s.perform(s.client.Timeout())
}

func (s *Session) perform(next rsm.Step) {
	if next.To != 0 {
		s.env.Send(next.To, s.client.Request)
	}
	s.env.SetTimer(s.timer, next.Wait)
}
