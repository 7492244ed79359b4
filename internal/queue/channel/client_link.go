package channel

import (
	"cmp"
	"math"
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

const never = time.Duration(math.MaxInt64)

// link carries a client's frames to the leader. Most frames are sent once, to the server that we
// last heard from. A probe is retried until some server responds, which is how the link discovers a
// new leader.
type link struct {
	env    node.Env
	config Config

	server     node.ID
	heardAt    time.Duration // when we last heard from server
	redirected bool          // the current server's last reply was that it is not the leader

	// An rsm session allows only one outstanding request, so each in-flight frame needs its own
	// session.
	firstID  rsm.ClientID // ID of the session used to find the leader; the other sessions use the following IDs
	sessions []session    // least recently used first

	prober         rsm.Client
	probedSince    time.Duration
	probeRetryAt   time.Duration
	reconnectAfter time.Duration // see mq.ClientConfig.Reconnect

	// The machine's clock may jump backwards, so the link keeps a monotonic clock by summing the
	// forward steps.
	elapsed, reading time.Duration
	timerAt          time.Duration
}

type session struct {
	id       rsm.ClientID
	sequence uint64
	usedAt   time.Duration
}

func newLink(env node.Env, config Config) link {
	if len(config.Servers) == 0 {
		panic("channel: Config.Servers is empty; set it to the IDs of the cluster's servers")
	}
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

// reuseAfter is the number of timeouts after which we assume that a session's request has completed
// or been lost, so the session can be reused.
const reuseAfter = 2

// send sends a frame once, without retrying.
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

// silent reports whether the current server has been quiet for long enough that it may be down. The
// threshold is only half the request timeout, because the last messages that we received may have
// been sent before a crash.
func (l *link) silent() bool { return l.now()-l.heardAt > l.config.TryTimeout/2 }

// probe sends a frame and retries until a server responds. If elsewhere is true, it starts with a
// different server from the current one.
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

// receive handles a reply. It reports whether the reply belongs to this link, and whether the
// client must send a probe to find the leader.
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

// follow records that the given server is the leader. It reports whether earlier frames may have
// failed to reach that leader.
func (l *link) follow(leader node.ID) (changed bool) {
	changed = leader != l.server || l.redirected
	l.server = leader
	l.redirected = false
	l.heardAt = l.now()
	l.reconnectAfter = l.config.Reconnect
	return changed
}

// shouldReconnect reports whether a probe has gone without a response for long enough that the
// client should open a new channel.
func (l *link) shouldReconnect() bool {
	return l.reconnectAfter > 0 && l.probing() && l.now()-max(l.probedSince, l.heardAt) >= l.reconnectAfter
}

// abandon cancels the probe of a closed channel and doubles the reconnect timeout. Without the
// doubling, a service that is slower than the timeout could never respond in time.
func (l *link) abandon() {
	l.reconnectAfter *= 2
	if l.probing() {
		l.server = l.prober.Server
		l.prober.Receive(l.server, rsm.Reply{Status: rsm.Refused})
	}
}

// wake ensures that the timer fires no later than at, or earlier if a probe needs to be retried.
func (l *link) wake(at time.Duration) {
	if l.probing() {
		at = min(at, l.probeRetryAt)
	}
	if at < l.timerAt {
		l.timerAt = at
		l.env.SetTimer(l.config.Timer, at-l.now())
	}
}

// expire handles the timer, retrying the probe if it is due, and returns the current time.
func (l *link) expire() time.Duration {
	l.elapsed = max(l.now(), l.timerAt) // a fault can make the timer fire early
	l.timerAt = never
	if l.probing() && l.elapsed >= l.probeRetryAt {
		l.perform(l.prober.Timeout())
	}
	return l.elapsed
}
