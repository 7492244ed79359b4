package mqsim

import (
	"cmp"
	"fmt"
	"time"

	"quorumlab/internal/server/mqstory"
	"quorumlab/internal/simulation/picture"
	"quorumlab/lab/workload"
	"quorumlab/node"
)

// Diagram columns. Messages flow from left to right.
const (
	producerColumn = 0
	brokerColumn   = 1
	consumerColumn = 2
)

// brokerBox is the ID of the box that shows the messages in the broker. It is not a valid host
// name, so it cannot collide with one.
const brokerBox = "the broker"

// narratedDriver wraps a workload driver to add a diagram of the producers, the messages in the
// broker, and the consumers.
type narratedDriver struct {
	workload.Driver
	hosts   []string
	startup time.Duration
}

// JudgesRecovery tells package lab that this package checks liveness, although it sets SafetyOnly.
func (narratedDriver) JudgesRecovery() {}

// Check backdates each violation to shortly after the end of the faults. The HTML report shows the
// period leading up to a violation, and nothing of interest happens while the checks are waiting.
func (d narratedDriver) Check(end workload.End) workload.Findings {
	findings := d.Driver.Check(end)
	faultsEnd := d.startup
	for _, f := range end.Faults {
		start, stop := f.Window()
		faultsEnd = max(faultsEnd, start, stop)
	}
	for i, v := range findings.Violations {
		findings.Violations[i].At = min(v.At, faultsEnd+quietTime)
	}
	return findings
}

// Narrate implements picture.Narrated.
func (d narratedDriver) Narrate(board *picture.Board) picture.Narrator {
	n := &narrator{wire: newWire(d.hosts), board: board, items: map[itemKey]picture.Item{}}
	n.onEntry = n.showEntry
	n.onOutcome = n.showOutcome

	board.Show(brokerBox, picture.Box{
		ID:     brokerBox,
		Title:  "Messages in the broker",
		Shape:  picture.Queue,
		Column: brokerColumn,
		Empty:  "none",
	})
	for i, host := range d.hosts {
		if isBroker(host) {
			n.showMachine(serverID(i), picture.Below, brokerColumn)
		} else {
			n.showMachine(serverID(i), picture.Process, producerColumn) // moved to the consumer column on its first delivery
		}
	}
	board.Say(picture.Step{Text: "The broker and the programs start."})
	return n
}

// narrator builds the animated diagram in the HTML report from the decoded traffic between the
// programs and the broker.
type narrator struct {
	*wire
	board        *picture.Board
	items        map[itemKey]picture.Item // messages currently in the broker
	lastPosition int64                    // counter that orders the items by arrival
}

// itemKey identifies a message in the broker. Routing is not visible in the network traffic, so the
// queue field is empty until the message is first delivered.
type itemKey struct {
	body  string
	queue string
}

// group returns the key that identifies this message in the animated diagram of the HTML report.
func (k itemKey) group() string { return fmt.Sprintf("item %q %q", k.body, k.queue) }

// Look implements picture.Narrator. It does nothing, because programs have no handler state to
// display.
func (n *narrator) Look(node.ID, node.Handler) {}

func (n *narrator) showMachine(id node.ID, shape picture.Shape, column int) {
	name := n.board.Name(id)
	box := picture.Box{
		ID:      name,
		Machine: name,
		Title:   n.hostName(id),
		Shape:   shape,
		Column:  column,
		Order:   int(id),
	}
	n.board.Show(name, box)
}

// showEntry adds a fault, or something that a program has done or received, to the animated
// diagram. A frame that a program sends is added later, by showOutcome, once we know whether it
// reached the broker.
func (n *narrator) showEntry(e *entry) {
	if e.kind == faultEntry {
		n.showFault(e)
		return
	}
	for _, body := range e.bodies {
		switch {
		case e.kind == writeEntry:
			n.board.Process(n.board.Name(e.machine), n.hostName(e.machine), mqstory.Quote(body))
		case e.Step == mqstory.Published:
			n.showProducer(e.machine)
		case e.Step == mqstory.Confirmed:
			n.showConfirmation(e, body)
		case e.Step == mqstory.Delivered && !e.Lost:
			n.showDelivery(e, body)
		}
	}
}

func (n *narrator) showFault(e *entry) {
	if n.board.Opening == 0 { // open the player at the first fault
		n.board.Opening = len(n.board.Steps)
	}
	if e.machine != noProgram { // the diagram already displays faults that affect the whole broker
		step := picture.Via("", "", n.board.Name(e.machine))
		n.board.Say(step.Says("Fault: %s.", e.text))
	}
}

func (n *narrator) showProducer(id node.ID) {
	if n.isClient(id) { // the client machine gets a box only if Request publishes directly
		n.showMachine(id, picture.Process, producerColumn)
	}
	box := n.board.Name(id)
	n.board.Show("from "+box, picture.Link{From: box, To: brokerBox})
}

func (n *narrator) showConfirmation(e *entry, body string) {
	box := n.board.Name(e.machine)
	message := mqstory.Quote(body)
	if e.Lost {
		step := picture.Via(picture.Dropped, message, brokerBox, box).As("confirm")
		n.board.Say(step.Says("The publisher confirm for %s is lost.", message))
		return
	}
	step := picture.Via(picture.Stored, message, brokerBox, box).As("confirm")
	n.board.Say(step.Says("The broker confirms %s to %s.", message, n.hostName(e.machine)))
}

func (n *narrator) showDelivery(e *entry, body string) {
	box := n.board.Name(e.machine)
	host := n.hostName(e.machine)
	n.showMachine(e.machine, picture.Process, consumerColumn)
	n.board.Show("to "+box, picture.Link{From: brokerBox, To: box})

	// Find the message in the diagram. It is already shown in its queue for a redelivery, and is
	// shown without a queue for a first delivery. Otherwise, this is a copy that was routed to an
	// additional queue.
	inQueue := itemKey{body: body, queue: e.Place}
	unrouted := itemKey{body: body}
	extraCopy := n.newItem(body)
	item := cmp.Or(n.items[inQueue], n.items[unrouted], extraCopy)
	item.Count++
	item.Note = "at " + host
	n.removeItem(unrouted)
	if !e.Unanswered { // without acknowledgements, the broker forgets a message as soon as it is sent
		n.showItem(inQueue, item)
	}

	message := mqstory.Quote(body)
	step := picture.Via(picture.Delivered, message, brokerBox, box)
	n.board.Say(step.Says("%s receives %s from %s.", host, message, mqstory.Quote(e.Place)))
}

// verbs maps each kind of frame that a program can send to the verb that describes it in the
// diagram's captions.
var verbs = map[mqstory.Step]string{
	mqstory.Published:    "publishes",
	mqstory.Acknowledged: "acknowledges",
	mqstory.Committed:    "commits",
	mqstory.Rejected:     "rejects",
	mqstory.Requeued:     "requeues",
}

// showOutcome adds a program's publish, acknowledgement or similar frame to the animated diagram,
// once the frame has reached the broker or been lost.
func (n *narrator) showOutcome(e *entry) {
	for _, body := range e.bodies {
		message := mqstory.Quote(body)
		step := picture.Via(picture.Acknowledged, message, n.board.Name(e.machine), brokerBox)
		step = step.Says("%s %s %s.", n.hostName(e.machine), verbs[e.Step], message)
		switch {
		case e.Lost:
			step.Kind = picture.Dropped
			step.Text += " This never reaches the broker."
		case e.Step == mqstory.Published:
			step.Kind = picture.Published
			n.showItem(itemKey{body: body}, n.newItem(body))
		case e.Step != mqstory.Requeued:
			n.removeItem(itemKey{body: body, queue: e.Place})
		}
		n.board.Say(step)
	}
}

// newItem returns the diagram element for a new message, positioned after the other messages in the
// broker.
func (n *narrator) newItem(body string) picture.Item {
	n.lastPosition++
	return picture.Item{Box: brokerBox, Message: mqstory.Quote(body), Place: n.lastPosition}
}

func (n *narrator) showItem(key itemKey, item picture.Item) {
	n.items[key] = item
	n.board.Show(key.group(), item)
}

func (n *narrator) removeItem(key itemKey) {
	delete(n.items, key)
	n.board.Show(key.group())
}
