package queue

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/queue/mqview"
	"quorumlab/internal/simulation/picture"
	"quorumlab/internal/text/names"
	"quorumlab/lab/workload"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

// The columns of the diagram.
const (
	producerColumn = iota
	exchangeColumn
	queueColumn
	consumerColumn
)

// narrator draws the message queue diagram and its captions. This file covers the clients, based on
// the transcript, and picture_state.go covers the state stored by the servers.
type narrator struct {
	*driver
	board *picture.Board
	offer func() // shows the available actions in a playground; otherwise nil

	asked, worked int                    // number of transcript commands and work items already shown
	open          []int                  // indexes of the commands that are awaiting a response
	links         map[picture.Link]bool  // client links that have been drawn
	items         map[int][]picture.Item // messages held by each client
	groups        map[int]string         // consumer group of each client that has joined a group

	state mqview.State
	// applied records the commands already shown, because every replica applies them. It is keyed
	// by the encoded command and its response.
	applied map[string]bool
	leases  map[string]picture.Item
	leader  node.ID
	term    uint64

	// inMemory is a shadow state machine that is displayed once the replicas keep messages on disk,
	// because reading from their disks would change the run.
	inMemory *mq.Machine
	onDisk   bool

	// lastDeclaration is the last of the initial declarations, or nil once it has been applied.
	// Commands are not narrated until then, because the diagram shows all declarations from the
	// start.
	lastDeclaration []byte
}

// Narrate implements picture.Narrated.
func (d *driver) Narrate(b *picture.Board) picture.Narrator {
	n := newNarrator(d, b)
	for i, role := range d.Roles[:min(len(d.Roles), len(d.Loads))] {
		switch role := role.(type) {
		case Publisher:
			n.addClient(i+1, role.plan())
		case Receiver:
			n.addClient(i+1, mq.Receive{Queue: role.Queue})
		case Follower:
			n.addClient(i+1, mq.Join{Group: role.Group})
		}
	}
	b.Say(picture.Step{Text: "The servers start, and the clients wait for a leader."})
	return n
}

func newNarrator(d *driver, b *picture.Board) *narrator {
	n := &narrator{
		driver: d, board: b, links: make(map[picture.Link]bool), items: make(map[int][]picture.Item), groups: make(map[int]string),
		applied: make(map[string]bool), leases: make(map[string]picture.Item), inMemory: mq.New(),
	}
	declared := mq.New()
	for _, declaration := range d.Declarations {
		n.lastDeclaration = mq.Encode(declaration)
		declared.Apply(n.lastDeclaration)
	}
	n.state = declared.View()
	n.showTopology()
	n.showServers()
	return n
}

func queueBox(name string) string    { return "queue " + name }
func exchangeBox(name string) string { return "exchange " + name }
func clientBox(number int) string    { return sim.Name(workload.ClientID(number)) }

func partitionBox(log string, partition uint32) string {
	return fmt.Sprintf("partition %s/%d", log, partition)
}

// label returns a message's label in the diagram, which is its body, truncated if it is long.
func label(body []byte) string {
	return cmp.Or(strings.ToValidUTF8(names.Truncate(string(body), 12), "?"), "empty")
}

// destination returns the ID of the box that c publishes to, and the message bodies. It returns
// zero values if c does not publish.
func destination(c mq.Command) (box string, bodies [][]byte) {
	switch c := c.(type) {
	case mq.Publish:
		if c.Exchange == "" {
			return queueBox(c.Key), c.Messages
		}
		return exchangeBox(c.Exchange), c.Messages
	case mq.Append:
		for _, r := range c.Records {
			bodies = append(bodies, r.Body)
		}
		return partitionBox(c.Log, c.Partition), bodies
	}
	return "", nil
}

// addClient adds a client and its link to the diagram, inferring the client's role from command c.
func (n *narrator) addClient(number int, c mq.Command) {
	name := clientBox(number)
	box := picture.Box{Title: "Consumer " + name, Shape: picture.Process, Column: consumerColumn, Empty: "waiting"}
	var link picture.Link
	switch c := c.(type) {
	case mq.Publish, mq.Append:
		box.Title = "Producer " + name
		box.Column = producerColumn
		box.Empty = "nothing to send"
		link.From = name
		link.To, _ = destination(c)
	case mq.Receive:
		link = picture.Link{From: queueBox(c.Queue), To: name}
	case mq.Join:
		n.groups[number], box.Note = c.Group, "in "+cmp.Or(c.Group, "no group")
	case mq.Fetch:
		if n.groups[number] != "" {
			return // logChanged draws the links of group members
		}
		box.Note, link = "in no group", picture.Link{From: partitionBox(c.Log, c.Partition), To: name, Dashed: true}
	default:
		return
	}
	if _, met := n.items[number]; !met {
		n.items[number] = nil
		n.board.Machine(workload.ClientID(number), box)
	}
	if link.From != "" && !n.links[link] {
		n.links[link] = true
		n.board.Show(link.From+" to "+link.To, link)
	}
}

// hold shows a message in a client's box.
func (n *narrator) hold(number int, item picture.Item) {
	item.Box = clientBox(number)
	n.release(number, item.Message)
	n.showItems(number, append(n.items[number], item))
}

func (n *narrator) release(number int, message string) {
	n.showItems(number, slices.DeleteFunc(n.items[number], func(i picture.Item) bool { return i.Message == message }))
}

func (n *narrator) showItems(number int, items []picture.Item) {
	if _, met := n.items[number]; !met {
		return
	}
	n.items[number] = items
	parts := make([]picture.Part, len(items))
	for i, item := range items {
		parts[i] = item
	}
	n.board.Show("held by "+clientBox(number), parts...)
}

// Observe implements picture.Narrator.
func (n *narrator) Observe(e *sim.Event) {
	if e.Kind != sim.Crashed && e.Kind != sim.Exited {
		return
	}
	if number := int(e.Machine - workload.ClientID(0)); number > 0 {
		n.showItems(number, nil)
		n.open = slices.DeleteFunc(n.open, func(i int) bool { return n.record.Asked[i].Machine == number })
	} else if e.Machine == n.leader {
		n.leader = 0
		n.showServers()
	}
}

// Look implements picture.Narrator.
func (n *narrator) Look(id node.ID, h node.Handler) {
	if server, ok := h.(node.Leader); ok {
		if term, leads := server.Leads(); leads && term > n.term {
			first := n.term == 0
			n.leader, n.term = id, term
			n.showServers()
			if !first {
				n.board.Say(picture.Via("", "", sim.Name(id)).Says("%s is the new leader, and the clients switch to it.", sim.Name(id)))
			} else {
				n.board.Say(picture.Via("", "", sim.Name(id)).Says("%s is elected leader, so the queue can now accept messages.", sim.Name(id)))
			}
		} else if !leads && id == n.leader {
			n.leader = 0
			n.showServers()
			n.board.Say(picture.Via("", "", sim.Name(id)).Says("%s steps down as leader.", sim.Name(id)))
		}
	}
	if id <= workload.ClientID(0) {
		return
	}
	if n.offer != nil {
		n.offer()
	}
	n.open = slices.DeleteFunc(n.open, func(i int) bool {
		a := &n.record.Asked[i]
		if a.End != 0 {
			n.answered(a)
		}
		return a.End != 0
	})
	for _, w := range n.record.Work[n.worked:] {
		if n.isRandom(w.Machine) {
			continue
		}
		message := label([]byte(w.Value))
		n.release(w.Machine, message)
		if n.record.Made[w.Value].Poison {
			n.board.Say(picture.Via("", message, clientBox(w.Machine)).Says("%s fails to process the poison message %s.", clientBox(w.Machine), message))
		} else {
			n.board.Process(clientBox(w.Machine), w.Queue+" "+w.Group, message)
		}
	}
	for n.worked = len(n.record.Work); n.asked < len(n.record.Asked); n.asked++ {
		switch a := &n.record.Asked[n.asked]; {
		case n.isRandom(a.Machine):
		case a.End != 0: // a pushed delivery
			n.addClient(a.Machine, a.Command)
			n.answered(a)
		default:
			n.open = append(n.open, n.asked)
			n.sent(a)
		}
	}
}

// isRandom reports whether a client sends random commands. The diagram shows the effects of those
// commands, but not the client.
func (n *narrator) isRandom(number int) bool {
	if number > len(n.Roles) {
		return false
	}
	switch n.Roles[number-1].(type) {
	case Walker, Gateway:
		return true
	}
	return false
}

func (n *narrator) showServers() {
	for _, id := range slices.Sorted(slices.Values(n.Servers)) {
		box := picture.Box{Title: sim.Name(id), Shape: picture.Below}
		if id == n.leader {
			box.Note = "leader"
		}
		n.board.Machine(id, box)
	}
	n.board.Show("leader")
	if n.leader != 0 {
		n.board.Show("leader", picture.Offer(n.leader, picture.KillLeader))
	}
}

// sent narrates a command that a client has sent.
func (n *narrator) sent(a *mqjudge.Asked) {
	n.addClient(a.Machine, a.Command)
	name := clientBox(a.Machine)
	to, bodies := destination(a.Command)
	for _, body := range bodies {
		message := label(body)
		n.hold(a.Machine, picture.Item{Message: message, Place: a.Call, Note: "sending"})
		step := picture.Via(picture.Published, message, name, to)
		switch c, publishes := a.Command.(mq.Publish); {
		case !publishes:
			n.board.Say(step.Says("%s sends %s to partition %d.", name, message, a.Command.(mq.Append).Partition))
		case c.Exchange == "":
			n.board.Say(step.Says("%s publishes %s to queue “%s”.", name, message, c.Key))
		default:
			n.board.Say(step.Says("%s publishes %s to exchange “%s” with routing key “%s”.", name, message, c.Exchange, c.Key))
		}
	}
	if queue, _, leases := settlementOf(a.Command); leases != nil {
		if _, extends := a.Command.(mq.Extend); !extends {
			n.showItems(a.Machine, slices.DeleteFunc(n.items[a.Machine], func(i picture.Item) bool {
				return slices.ContainsFunc(leases, func(l mq.Lease) bool { return n.leases[itemID(queue, l.Message)].Message == i.Message })
			}))
		}
	}
}

// answered narrates a response that a client has received.
func (n *narrator) answered(a *mqjudge.Asked) {
	name, failed := clientBox(a.Machine), a.Refused || isRejected(a.Answer)
	from, bodies := destination(a.Command)
	for _, body := range bodies {
		message := label(body)
		n.release(a.Machine, message)
		if failed {
			n.board.Say(picture.Via(picture.Dropped, message, from, name).As("rejected").Says("%s is rejected, and %s learns that it was not stored.", message, name))
		} else {
			n.board.Say(picture.Via("", message, from, name).As("confirm").Says("%s receives the publisher confirm for %s, so it does not need to resend it.", name, message))
		}
	}
	switch c := a.Command.(type) {
	case mq.Receive:
		received, _ := c.Result(a.Answer)
		for _, d := range received.Deliveries {
			item := picture.Item{Message: label(d.Body), Place: int64(d.Message), Count: int(d.Attempt), Note: "working"}
			if lease := n.leases[itemID(c.Queue, d.Message)]; lease.Count == item.Count && lease.Until > 0 {
				item.Note = "lease"
				item.Since = lease.Since
				item.Until = lease.Until
			}
			n.hold(a.Machine, item)
			if step := picture.Via(picture.Delivered, item.Message, queueBox(c.Queue), name); d.Redelivered() {
				n.board.Say(step.Says("%s receives %s, marked as redelivered.", name, item.Message))
			} else {
				n.board.Say(step.Says("%s receives %s and starts processing it.", name, item.Message))
			}
		}
	case mq.Fetch:
		fetched, _ := c.Result(a.Answer)
		for _, r := range fetched.Records {
			message := label(r.Body)
			if n.groups[a.Machine] != "" {
				n.hold(a.Machine, picture.Item{Message: message, Place: int64(r.Offset), Note: fmt.Sprint("offset ", r.Offset)})
			}
			n.board.Say(picture.Via(picture.Delivered, message, partitionBox(c.Log, c.Partition), name).Says("%s reads %s at offset %d. The record stays in the log.", name, message, r.Offset))
		}
	case mq.Commit:
		if failed {
			n.showItems(a.Machine, nil)
			n.board.Say(picture.Via(picture.Dropped, "", name, partitionBox(c.Log, c.Partition)).As("commit").Says("The log rejects %s's offset commit.", name))
		}
	}
}
