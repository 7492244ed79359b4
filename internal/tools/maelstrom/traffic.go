package maelstrom

import (
	"fmt"
	"regexp"
	"time"

	"quorumlab/sim"
)

// traffic collects statistics and samples of the messages in a run.
type traffic struct {
	clients, servers int // number of messages to or from clients, and of all other messages

	second   time.Duration // the current second of virtual time
	inSecond int           // number of messages sent during that second

	// first describes the earliest messages delivered or dropped after the first client request,
	// and lost describes the earliest dropped messages. Both are samples for failure reports.
	first, lost []string
	drops       []drop
}

// drop records a message that the network lost.
type drop struct {
	at time.Duration
	*message
}

// firstLossOf returns the time of the first lost message, at or after from, whose body contains the
// given number. It returns zero if there is no such message.
func (t *traffic) firstLossOf(number string, from time.Duration) time.Duration {
	contains := regexp.MustCompile(`[\[:,"]` + number + `[\]},"]`)
	for _, d := range t.drops {
		if d.at >= from && contains.Match(messageIDs.ReplaceAll(d.body, nil)) {
			return d.at
		}
	}
	return 0
}

var messageIDs = regexp.MustCompile(`"(msg_id|in_reply_to)":\d+`)

// maxShownEvents is the maximum number of messages or operations listed in a failure report.
const maxShownEvents = 24

func (c *cluster) observe(e *sim.Event) {
	m, is := e.Message.(*message)
	if !is {
		return
	}
	t := &c.traffic
	line := func(fate string) string {
		return fmt.Sprintf("%9.4fs  %s → %s%s  %s", e.At.Seconds(), m.src, m.dest, fate, excerpt(m.body, 160))
	}
	switch e.Kind {
	case sim.Sent:
		if c.isClient(e.Machine) || c.isClient(e.Peer) {
			t.clients++
		} else {
			t.servers++
		}
		if second := e.At.Truncate(time.Second); second != t.second {
			t.second, t.inSecond = second, 0
		}
		t.inSecond++
		c.progress.messages.Add(1)
		if c.LogNetSend {
			c.log(e.At, "send "+m.String())
		}
	case sim.Delivered:
		if c.LogNetRecv {
			c.log(e.At, "recv "+m.String())
		}
		if t.clients > 0 && len(t.first) <= maxShownEvents {
			t.first = append(t.first, line(""))
		}
	case sim.Dropped:
		t.drops = append(t.drops, drop{e.At, m})
		if t.clients > 0 && len(t.first) <= maxShownEvents {
			t.first = append(t.first, line(" (lost)"))
		}
		if t.clients > 0 && len(t.lost) < maxShownEvents/4 {
			t.lost = append(t.lost, line(" (lost)"))
		}
	}
}

func (c *cluster) log(at time.Duration, text string) {
	fmt.Fprintf(c.Log, "%9.4fs  %s\n", at.Seconds(), printable(text))
}

// storm returns an error if the message rate is higher than even flooding to all nodes would
// require. Such a run would never finish.
func (c *cluster) storm() error {
	n := float64(len(c.names))
	if limit := 50_000 + int(4*c.Rate*n*n); c.traffic.inSecond > limit {
		return fmt.Errorf("and the other nodes sent more than %d messages in one second, which suggests a message storm. "+
			"Forward only values that are new to a node, and do not reply to replies", limit)
	}
	return nil
}
