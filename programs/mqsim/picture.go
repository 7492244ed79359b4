package mqsim

import (
	"cmp"
	"fmt"
	"time"

	"quorumlab/internal/server/mqstory"
	"quorumlab/internal/worlds/picture"
	"quorumlab/lab/workload"
	"quorumlab/node"
)

// Messages flow through the picture from left to right.
const (
	producerColumn = 0
	brokerColumn   = 1
	consumerColumn = 2
)

// brokerBox is the ID of the box with the messages in the broker. No host can have this name.
const brokerBox = "the broker"

// narratedDriver is a driver whose runs have a picture: the producers, the messages in the broker, and the
// consumers.
type narratedDriver struct {
	workload.Driver
	hosts   []string
	startup time.Duration
}

// Check dates a violation back to the end of the faults. A page shows the time before a violation, and nothing
// happens while the checks wait.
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
			n.showMachine(serverID(i), picture.Process, producerColumn) // until its first delivery
		}
	}
	board.Say(picture.Step{Text: "The broker and the programs start."})
	return n
}

// narrator draws what the wire shows.
type narrator struct {
	*wire
	board        *picture.Board
	items        map[itemKey]picture.Item // the messages in the broker
	lastPosition int64                    // orders them by their arrival
}

// itemKey names a message in the broker. The wire doesn't show how the broker routes a message, so its queue is
// empty until its first delivery.
type itemKey struct {
	body  string
	queue string
}

// group returns the name under which the board keeps the item.
func (k itemKey) group() string { return fmt.Sprintf("item %q %q", k.body, k.queue) }

// Look implements picture.Narrator. The programs have no handlers whose state it could show.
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

// showEntry shows a fault, or what a program does or notices. What it sends is shown later, by showOutcome.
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
	if n.board.Opening == 0 { // the page opens at the first fault
		n.board.Opening = len(n.board.Steps)
	}
	if e.machine != noProgram { // the board shows the other faults by itself
		step := picture.Via("", "", n.board.Name(e.machine))
		n.board.Say(step.Says("A fault strikes: %s.", e.text))
	}
}

func (n *narrator) showProducer(id node.ID) {
	if n.isClient(id) { // it has a box only if Request publishes by itself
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
		n.board.Say(step.Says("The confirmation of %s is lost.", message))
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

	// This is a redelivery, the first delivery, or that of a copy in a further queue.
	inQueue := itemKey{body: body, queue: e.Place}
	unrouted := itemKey{body: body}
	extraCopy := n.newItem(body)
	item := cmp.Or(n.items[inQueue], n.items[unrouted], extraCopy)
	item.Count++
	item.Note = "at " + host
	n.removeItem(unrouted)
	if !e.Unanswered { // without acknowledgements, the broker forgets a message when it sends it
		n.showItem(inQueue, item)
	}

	message := mqstory.Quote(body)
	step := picture.Via(picture.Delivered, message, brokerBox, box)
	n.board.Say(step.Says("%s gets %s from %s.", host, message, mqstory.Quote(e.Place)))
}

// verbs says what a program does in a step that it sends.
var verbs = map[mqstory.Step]string{
	mqstory.Published:    "publishes",
	mqstory.Acknowledged: "acknowledges",
	mqstory.Committed:    "commits",
	mqstory.Rejected:     "rejects",
	mqstory.Requeued:     "requeues",
}

// showOutcome shows a step of a program when it reaches the broker, or is lost.
func (n *narrator) showOutcome(e *entry) {
	for _, body := range e.bodies {
		message := mqstory.Quote(body)
		step := picture.Via(picture.Acknowledged, message, n.board.Name(e.machine), brokerBox)
		step = step.Says("%s %s %s.", n.hostName(e.machine), verbs[e.Step], message)
		switch {
		case e.Lost:
			step.Kind = picture.Dropped
			step.Text += " The broker never hears of it."
		case e.Step == mqstory.Published:
			step.Kind = picture.Published
			n.showItem(itemKey{body: body}, n.newItem(body))
		case e.Step != mqstory.Requeued:
			n.removeItem(itemKey{body: body, queue: e.Place})
		}
		n.board.Say(step)
	}
}

// newItem returns an item for the end of the broker's box.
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
