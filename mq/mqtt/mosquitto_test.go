package mqtt_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// TestAgainstMosquitto sends random sequences of operations to our server and to Mosquitto, and
// compares the responses. The intended differences are listed in docs/server/mqtt.md and doc.go.
// Each is either avoided by sequence_test.go or filtered out of the responses in this file.
func TestAgainstMosquitto(t *testing.T) {
	reference := startMosquitto(t)
	seeds, err := testflags.Chosen(20)
	require.NoError(t, err)
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newSequence(seed)
			want := play(s, reference)
			var got []string
			simulate(t, func(c *cluster) { got = play(s, c) })
			for i := range want {
				if got[i] != want[i] {
					t.Fatalf("%s\nMosquitto: %s\nQuorumlab: %s", strings.Join(want[:i], "\n"), want[i], got[i])
				}
			}
		})
	}
}

// target is a broker under test.
type target interface {
	// connectTo returns a connection to the first or second server.
	connectTo(second bool) net.Conn
	// hangUp closes a connection in a way that lets the client see the broker close its end.
	hangUp(c *client)
	// collect waits until the broker has processed the client's packets, and returns the responses.
	collect(c *client) []packet
}

func (c *cluster) connectTo(second bool) net.Conn { return c.servers[bit(second, 0)].dial() }
func (c *cluster) hangUp(client *client)          { client.Close() }

func (c *cluster) collect(client *client) []packet {
	synctest.Wait()
	return (&peer{client: client}).arrived()
}

// mosquitto is the path of the broker's socket.
type mosquitto string

// startMosquitto starts Mosquitto, configured so that its limits never cause it to drop messages.
func startMosquitto(t *testing.T) mosquitto {
	program := os.Getenv("MOSQUITTO")
	if program == "" {
		t.Skip("install Mosquitto and set MOSQUITTO to the program, for example MOSQUITTO=/usr/sbin/mosquitto")
	}
	me, err := user.Current()
	require.NoError(t, err)
	folder := t.TempDir()
	socket, configuration := filepath.Join(folder, "socket"), filepath.Join(folder, "mosquitto.conf")
	require.NoError(t, os.WriteFile(configuration, fmt.Appendf(nil, `user %s
listener 0 %s
allow_anonymous true
max_queued_messages 0
max_inflight_messages 1000
queue_qos0_messages true
allow_duplicate_messages true
log_type none
`, me.Username, socket), 0o600))
	command := exec.CommandContext(t.Context(), program, "-c", configuration)
	command.Stderr = t.Output()
	require.NoError(t, command.Start())
	t.Cleanup(func() { _ = command.Wait() }) // the context has already killed the process
	require.Eventually(t, func() bool {
		conn, err := net.Dial("unix", socket)
		return err == nil && conn.Close() == nil
	}, waitTimeout, 10*time.Millisecond)
	return mosquitto(socket)
}

func (m mosquitto) connectTo(bool) net.Conn {
	conn, err := net.Dial("unix", string(m))
	if err != nil {
		panic(fmt.Sprint("Mosquitto has stopped: ", err))
	}
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	return conn
}

func (m mosquitto) hangUp(c *client) { _ = c.Conn.(*net.UnixConn).CloseWrite() }

// collect relies on Mosquitto being single-threaded, so that it responds to a PINGREQ only after
// processing all earlier packets.
func (m mosquitto) collect(c *client) (all []packet) {
	c.send(pingreq<<4, "")
	for p := range c.packets {
		if p.kind == pingresp {
			break
		}
		if all = append(all, p); p.kind == closed {
			break
		}
	}
	return all
}

// actor plays one of a sequence's clients, across all of that client's connections.
type actor struct {
	*client  // nil while disconnected
	target   target
	holds    byte     // the packet type that it does not acknowledge, or zero
	held     []packet // packets not yet acknowledged
	payloads map[int]string
	seen     []packet // packets received during the current step
}

// exchange records and acknowledges packets, and reports whether there were any.
func (a *actor) exchange(packets []packet) bool {
	for _, p := range packets {
		switch {
		case p.kind == closed:
			a.Close()
			a.client, a.held = nil, nil
		case p.kind == publish:
			a.payloads[p.id] = p.payload
		case p.kind == pubrel:
			p.payload = a.payloads[p.id]
		}
		a.seen = append(a.seen, p)
		if p.kind == a.holds {
			a.held = append(a.held, p)
		} else if p.kind != pubrec && a.client != nil { // don't respond to PUBREC here, because the sequence sends PUBREL itself
			a.respond(p)
		}
	}
	return len(packets) > 0
}

func (a *actor) settle() bool { return a.client != nil && a.exchange(a.target.collect(a.client)) }

// play runs a sequence against a broker, and returns a description of each step and its responses.
func play(s *sequence, broker target) (lines []string) {
	actors := make([]*actor, len(s.clients))
	for i := range actors {
		actors[i] = &actor{target: broker, payloads: map[int]string{}}
	}
	for _, step := range s.steps {
		if a := actors[step.client]; a.client != nil || step.connects {
			step.do(a)
			a.settle()
		}
		for quiet := 0; quiet < 2; quiet++ { // Mosquitto may publish a will after the first PINGRESP
			for _, a := range actors {
				if a.settle() {
					quiet = 0
				}
			}
		}
		line := fmt.Sprintf("%d %s", step.client, step.text)
		var shared []string
		for i, a := range actors {
			own, ofGroups := summary(a.seen, s.clients[i].overlaps)
			if a.seen, shared = nil, append(shared, ofGroups...); len(own) > 0 {
				line += fmt.Sprintf("\n\t%d: %s", i, strings.Join(own, ", "))
			}
		}
		if slices.Sort(shared); len(shared) > 0 {
			line += "\n\tsome member: " + strings.Join(shared, ", ")
		}
		lines = append(lines, strings.ReplaceAll(line, s.prefix, ""))
	}
	for _, a := range actors {
		if a.client != nil {
			a.Close()
		}
	}
	return lines
}

// summary describes packets, omitting the details that the specification leaves to the server:
// packet identifiers, the order of retained messages and of different QoS exchanges, which member
// of a shared subscription is chosen, and whether overlapping subscriptions receive one copy or many.
func summary(seen []packet, overlaps bool) (own, shared []string) {
	var messages []packet
	for _, p := range seen {
		same := slices.IndexFunc(messages, func(m packet) bool { return m.payload == p.payload && m.topic == p.topic })
		switch {
		case p.kind == publish && overlaps && same >= 0 && !isTask(p.topic):
			m := &messages[same]
			m.qos, m.retain, m.dup = max(m.qos, p.qos), m.retain || p.retain, m.dup || p.dup
			m.identifiers = slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.identifiers, p.identifiers))))
		case p.kind == publish:
			messages = append(messages, p)
		case p.kind == pubrec && p.codes == "\x10": // Mosquitto doesn't report "No matching subscribers" in a PUBREC
			own = append(own, "PUBREC")
		case p.kind == pubcomp && p.codes == "\x92": // Mosquitto doesn't report an unknown identifier
			own = append(own, "PUBCOMP")
		case p.kind == disconnect: // only some Mosquitto versions send DISCONNECT
		case p.kind == pubrel && strings.HasPrefix(p.payload, "task"):
		case p.kind == pubrel:
			if release := "PUBREL " + p.payload; !slices.Contains(own, release) {
				own = append(own, release)
			}
		default:
			own = append(own, p.String())
		}
	}
	slices.Sort(own)
	retained := func(p packet) string { return strings.Repeat(p.String(), int(bit(p.retain, 0))) }
	slices.SortStableFunc(messages, func(a, b packet) int { return strings.Compare(retained(a), retained(b)) })
	slices.SortStableFunc(messages, func(a, b packet) int { return int(min(a.qos, 1)) - int(min(b.qos, 1)) })
	for _, m := range messages {
		if isTask(m.topic) {
			shared = append(shared, m.String())
		} else {
			own = append(own, fmt.Sprintf("%s %q expires=%t", m, m.others, m.expiry >= 0))
		}
	}
	return own, shared
}
