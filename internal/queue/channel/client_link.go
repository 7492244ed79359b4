package channel

import (
	"cmp"
	"math"
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

const never = time.Duration(math.MaxInt64)

// link takes a client's frames to the leader. Most are sent once, to the server that was heard last. A probe
// is repeated until it has an answer, and so finds a new leader.
type link struct {
	env    node.Env
	config Config

	server     node.ID
	heardAt    time.Duration // from that server
	redirected bool          // it has said since that it doesn't lead

	// A session takes one request at a time, so each frame that is under way needs its own.
	firstID  rsm.ClientID // that of the probes; the other sessions have the next ones
	sessions []session    // in the order of their last use

	prober         rsm.Client
	probedSince    time.Duration
	probeRetryAt   time.Duration
	reconnectAfter time.Duration // see mq.ClientConfig.Reconnect

	// The machine's clock may jump back, so the link adds up how much it has advanced.
	elapsed, reading time.Duration
	timerAt          time.Duration
}

type session struct {
	id       rsm.ClientID
	sequence uint64
	usedAt   time.Duration
}

func newLink(env node.Env, config Config) link {
	servers := rsm.ClientConfig{Servers: config.Servers, Timeout: config.TryTimeout, Pause: config.Pause}
	prober := rsm.NewClient(servers, env.Rand().IntN(len(config.Servers)))
	return link{
		env: env, config: config, server: prober.Server, prober: prober, reconnectAfter: config.Reconnect,
		firstID: rsm.ClientID(env.Rand().Uint64()>>1 | 1), reading: env.Now(), timerAt: never,
	}
}

func (l *link) now() time.Duration {
	reading := l.env.Now()
	l.elapsed += max(0, reading-l.reading)
	l.reading = reading
	return l.elapsed
}

// reuseAfter is the number of timeouts after which a session's request is answered or lost.
const reuseAfter = 2

// send sends a frame once.
func (l *link) send(frame []byte) {
	s := session{id: l.firstID + 1 + rsm.ClientID(len(l.sessions))}
	if len(l.sessions) > 0 && l.now() >= l.sessions[0].usedAt+reuseAfter*l.config.TryTimeout {
		s = l.sessions[0]
		l.sessions = l.sessions[1:]
	}
	s.sequence++
	s.usedAt = l.now()
	l.sessions = append(l.sessions, s)
	l.env.Send(l.server, rsm.Request{Client: s.id, Sequence: s.sequence, Command: frame})
}

func (l *link) probing() bool { return l.prober.Busy() }

// silent reports whether the server may be gone. Earlier messages may have been under way when it crashed.
func (l *link) silent() bool { return l.now()-l.heardAt > l.config.TryTimeout/2 }

// probe sends a frame until a server answers. It may begin with another server than the last one.
func (l *link) probe(frame []byte, elsewhere bool) {
	if !l.redirected {
		l.prober.Server = l.server
	}
	l.probedSince = l.now()
	next := l.prober.Begin(rsm.Request{Client: l.firstID, Sequence: l.prober.Request.Sequence + 1, Command: frame})
	if elsewhere {
		next = l.prober.Timeout()
	}
	l.perform(next)
}

func (l *link) perform(next rsm.Step) {
	if next.To != 0 {
		l.env.Send(next.To, l.prober.Request)
	}
	l.probeRetryAt = l.now() + next.Wait
}

// receive reports whether a reply is for this link, and whether it takes a probe to find the leader.
func (l *link) receive(from node.ID, r rsm.Reply) (ours, redirected bool) {
	if r.Client < l.firstID || r.Client > l.firstID+rsm.ClientID(len(l.sessions)) {
		return false, false
	}
	if r.Status == rsm.NotLeader && from == l.server {
		l.redirected = true
		redirected = !l.probing() && r.Client != l.firstID
	}
	if redirected {
		l.prober.Server = cmp.Or(r.Leader, from)
	}
	if l.prober.Awaits(from, r) {
		if next, ended := l.prober.Receive(from, r); !ended {
			l.perform(next)
		}
	}
	return true, redirected
}

// follow notes that a server leads. It reports whether earlier frames may have missed it.
func (l *link) follow(leader node.ID) (changed bool) {
	changed = leader != l.server || l.redirected
	l.server = leader
	l.redirected = false
	l.heardAt = l.now()
	l.reconnectAfter = l.config.Reconnect
	return changed
}

// shouldReconnect reports whether the client has waited long enough to open a new channel.
func (l *link) shouldReconnect() bool {
	return l.reconnectAfter > 0 && l.probing() && l.now()-max(l.probedSince, l.heardAt) >= l.reconnectAfter
}

// abandon ends the probe of a channel that is closed. The next channel waits twice as long. Otherwise a
// client would never get an answer from a service that is slower than its patience.
func (l *link) abandon() {
	l.reconnectAfter *= 2
	if l.probing() {
		l.server = l.prober.Server
		l.prober.Receive(l.server, rsm.Reply{Status: rsm.Refused})
	}
}

// wake makes sure that the timer expires by a time, and in time for the probe.
func (l *link) wake(at time.Duration) {
	if l.probing() {
		at = min(at, l.probeRetryAt)
	}
	if at < l.timerAt {
		l.timerAt = at
		l.env.SetTimer(l.config.Timer, at-l.now())
	}
}

// expire handles the timer, and returns the time.
func (l *link) expire() time.Duration {
	l.elapsed = max(l.now(), l.timerAt) // a fault can make the timer expire early
	l.timerAt = never
	if l.probing() && l.elapsed >= l.probeRetryAt {
		l.perform(l.prober.Timeout())
	}
	return l.elapsed
}
