package lab

import (
	"slices"
	"time"

	"quorumlab/lab/queue"
	"quorumlab/mq"
)

// backlogSettings are the settings that create or limit a backlog of messages in a queue.
var backlogSettings = []Setting{
	{
		Name: "burst", About: "number of messages that an extra publisher sends between 5 s and 6 s",
		Label: "burst size", Examples: []string{"0", "20", "40", "80"},
		kind: wholeNumber(0, 10_000), needs: needsQueue,
		apply: onQueue(setBurst),
	},
	{
		Name: "queue-limit", About: "maximum number of messages waiting in the queue",
		Label: "queue length limit", Examples: []string{"2", "5", "10", "20"},
		kind: wholeNumber(1, 1_000_000), needs: needsQueue,
		apply: onQueue(setQueueLimit),
	},
	{
		Name: "overflow", About: "policy for a full queue: drop the oldest message, block the publisher, or reject the new message",
		Label: "overflow", Examples: []string{"drop", "block", "refuse"},
		kind: word("drop", "block", "refuse"), needs: needsQueue,
		apply: onQueue(setOverflow),
	},
}

const (
	burstStart  = 5 * time.Second
	burstLength = time.Second
)

// isBurst reports whether l is the load of the publisher that setBurst added.
func isBurst(l Load) bool { return len(l.Calls) > 0 && l.Calls[0].At == burstStart }

// setBurst adds a copy of the first publisher that sends a burst of messages. It extends the run if
// it would otherwise end before the burst does.
func setBurst(d *draft, m *queue.Messaging, v settingValue) {
	removeBurst(d, m)
	count := int(v.number)
	if count == 0 {
		return
	}
	var load Load
	for i := range count {
		at := burstStart + burstLength*time.Duration(i)/time.Duration(count)
		load.Calls = append(load.Calls, Call{At: at, Number: i + 1})
	}
	publisher := m.Roles[clientsWith[queue.Publisher](*m)[0]].(queue.Publisher)
	if publisher.Producer != 0 {
		publisher.Producer = unusedProducer(*m)
	}
	m.Roles = append(m.Roles, publisher)
	d.Clients = append(d.Clients, load)
	d.burst = addedBurst{client: len(d.Clients)}
	if d.lastEditIndex("burst") > d.lastEditIndex("duration") { // a duration that is set after the burst takes precedence
		d.burst.extension = max(0, burstStart+burstLength-d.Duration)
		d.Duration += d.burst.extension
	}
}

// addedBurst records the changes that setBurst made, so that they can be undone.
type addedBurst struct {
	client    int           // client number of the added publisher, or zero
	extension time.Duration // time added to the run's duration
}

// removeBurst undoes an earlier setBurst.
func removeBurst(d *draft, m *queue.Messaging) {
	if d.burst.client > 0 && d.burst.client <= len(d.Clients) {
		d.removeClients(m, []int{d.burst.client - 1})
	}
	d.Duration -= d.burst.extension
	d.burst = addedBurst{}
}

func unusedProducer(m queue.Messaging) mq.ProducerID {
	var highest mq.ProducerID
	for _, i := range clientsWith[queue.Publisher](m) {
		highest = max(highest, m.Roles[i].(queue.Publisher).Producer)
	}
	return highest + 1
}

func setQueueLimit(_ *draft, m *queue.Messaging, v settingValue) {
	editQueue(m, func(o *mq.QueueOptions) { o.MaxLength = uint64(v.number) })
	// A queue accepts or rejects a batch as a whole, so a batch might never fit into a small queue.
	editPublishers(m, func(p *queue.Publisher) { p.Batch = 1 })
}

func setOverflow(_ *draft, m *queue.Messaging, v settingValue) {
	overflow, pause := mq.RejectPublish, 10*time.Millisecond
	switch v.text {
	case "drop":
		overflow = mq.DropHead
	case "refuse":
		pause = -1
	}
	editQueue(m, func(o *mq.QueueOptions) { o.Overflow = overflow })
	editPublishers(m, func(p *queue.Publisher) { p.FullPause = pause })
}

// editQueue applies edit to the options of the queue from which the consumers receive.
func editQueue(m *queue.Messaging, edit func(o *mq.QueueOptions)) {
	name := m.Roles[consumersOf(*m)[0]].(queue.Receiver).Queue
	m.Declarations = slices.Clone(m.Declarations)
	for i, c := range m.Declarations {
		if d, ok := c.(mq.DeclareQueue); ok && d.Queue == name {
			edit(&d.Options)
			m.Declarations[i] = d
		}
	}
}

func editPublishers(m *queue.Messaging, edit func(p *queue.Publisher)) {
	for _, i := range clientsWith[queue.Publisher](*m) {
		p := m.Roles[i].(queue.Publisher)
		edit(&p)
		m.Roles[i] = p
	}
}
