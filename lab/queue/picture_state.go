package queue

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/consensus/blob"
	"quorumlab/internal/queue/mqview"
	"quorumlab/internal/simulation/picture"
	"quorumlab/mq"
	"quorumlab/rsm"
)

// Wrap wraps a replica's state machine so that the narrator observes each command it applies.
func (n *narrator) Wrap(m rsm.StateMachine) rsm.StateMachine {
	if queue, ok := m.(*mq.Machine); ok {
		return watchedMachine{queue, n}
	}
	return m
}

type watchedMachine struct {
	*mq.Machine
	narrator *narrator
}

// SnapshotBlobs also records that messages are now stored on disk, since a replica calls it only to
// move them there.
func (m watchedMachine) SnapshotBlobs() blob.List {
	m.narrator.onDisk = true
	return m.Machine.SnapshotBlobs()
}

// Apply applies a command, and narrates its effects if this is the first replica to apply it.
// Otherwise identical commands are distinguished by their timestamps and responses.
func (m watchedMachine) Apply(command []byte) []byte {
	answer, n := m.Machine.Apply(command), m.narrator
	key := string(command) + string(answer)
	if n.applied[key] {
		return answer
	}
	n.applied[key] = true
	shown := m.Machine
	n.inMemory.Apply(command)
	if n.onDisk {
		shown = n.inMemory
	}
	c, err := mq.Decode(command)
	switch {
	case err != nil:
	case n.lastDeclaration == nil:
		n.changed(c, answer, shown.View())
	case bytes.Equal(mq.Encode(c), n.lastDeclaration):
		n.lastDeclaration = nil
	}
	return answer
}

// order returns the index of the named object's declaration, which determines the order of the
// boxes. It returns -1 for objects that a Walker declared for its own use, which the diagram omits.
func (n *narrator) order(name string) int {
	return slices.IndexFunc(n.Declarations, func(d mq.Command) bool {
		queue, _ := d.(mq.DeclareQueue)
		exchange, _ := d.(mq.DeclareExchange)
		log, _ := d.(mq.DeclareLog)
		return cmp.Or(queue.Queue, exchange.Exchange, log.Log) == name
	})
}

// showTopology draws the exchanges, queues and partitions, and the links between them.
func (n *narrator) showTopology() {
	var parts []picture.Part
	for _, x := range n.state.Exchanges {
		box := picture.Box{ID: exchangeBox(x.Name), Title: x.Name, Note: x.Type + " exchange", Shape: picture.Router, Column: exchangeColumn, Order: n.order(x.Name)}
		if x.Name == x.Type {
			box.Note = "exchange"
		}
		parts = append(parts, box)
		for _, b := range x.Bindings {
			link := picture.Link{From: box.ID, To: queueBox(b.To), Label: cmp.Or(b.Pattern, "“”")}
			if x.Type == mq.Fanout.String() {
				link.Label = "any key"
			}
			if _, isLog := n.topology.Logs[b.To]; isLog {
				link.To = partitionBox(b.To, 0)
			} else if b.ToExchange {
				link.To = exchangeBox(b.To)
			}
			parts = append(parts, link)
		}
	}
	for _, q := range n.state.Queues {
		box := picture.Box{ID: queueBox(q.Name), Title: q.Name, Note: "queue", Shape: picture.Queue, Column: queueColumn, Order: n.order(q.Name), Empty: "empty"}
		if slices.ContainsFunc(n.state.Queues, func(source mqview.Queue) bool { return source.DeadLetters == q.Name }) {
			box.Note, box.Order = "dead letters", box.Order+len(n.Declarations)
		}
		parts = append(parts, box)
		if q.DeadLetters != "" {
			parts = append(parts, picture.Link{From: box.ID, To: queueBox(q.DeadLetters), Dashed: true})
		}
	}
	for _, l := range n.state.Logs {
		for p := range uint32(len(l.Partitions)) {
			parts = append(parts, picture.Box{
				ID: partitionBox(l.Name, p), Title: l.Name, Note: fmt.Sprint("partition ", p), Shape: picture.Log, Column: queueColumn, Order: 2 * len(n.Declarations),
			})
		}
	}
	n.board.Show("topology", parts...)
}

// settlementOf returns the queue, consumer and leases of a command that acknowledges, returns,
// rejects or extends leases. It returns zero values for other commands.
func settlementOf(c mq.Command) (queue string, consumer mq.ConsumerID, leases []mq.Lease) {
	switch c := c.(type) {
	case mq.Acknowledge:
		return c.Queue, c.Consumer, c.Leases
	case mq.Return:
		return c.Queue, c.Consumer, c.Leases
	case mq.Reject:
		return c.Queue, c.Consumer, c.Leases
	case mq.Extend:
		return c.Queue, c.Consumer, c.Leases
	}
	return "", 0, nil
}

// acceptedOf returns the commands in c that the service accepted, flattening any batches.
func acceptedOf(c mq.Command, answer []byte) (all []mq.Command) {
	switch c := c.(type) {
	case mq.Fenced:
		return acceptedOf(c.Batch, answer)
	case mq.Batch:
		answers, _ := c.Result(answer)
		for i, one := range c.Commands() {
			if i < len(answers) {
				all = append(all, acceptedOf(one, answers[i])...)
			}
		}
	default:
		if !isRejected(answer) {
			all = append(all, c)
		}
	}
	return all
}

// holderName returns the display name of a lease holder. A consumer ID is a client number, unless
// it belongs to a Gateway.
func (n *narrator) holderName(id uint64) string {
	if id > uint64(len(n.Loads)) {
		return "Gateway"
	}
	return clientBox(int(id))
}

func itemID(queue string, place uint64) string { return fmt.Sprint(queue, " at ", place) }

func bodyOf(m mqview.Message) string { return label(m.Body.Bytes()) }

// messagesOf returns a function that looks up a message in the given queue by its position.
func messagesOf(s mqview.State, queue string) func(place uint64) (mqview.Message, bool) {
	var all []mqview.Message
	if i := slices.IndexFunc(s.Queues, func(q mqview.Queue) bool { return q.Name == queue }); i >= 0 {
		all = s.Queues[i].Messages
	}
	return func(place uint64) (mqview.Message, bool) {
		if i, ok := slices.BinarySearchFunc(all, place, func(m mqview.Message, place uint64) int { return cmp.Compare(m.Place, place) }); ok {
			return all[i], true
		}
		return mqview.Message{}, false
	}
}

// changed narrates the differences between the previous state and now, one message at a time. It
// uses command c to explain each change.
func (n *narrator) changed(c mq.Command, answer []byte, now mqview.State) {
	now.Exchanges = slices.DeleteFunc(now.Exchanges, func(x mqview.Exchange) bool { return n.order(x.Name) < 0 })
	now.Queues = slices.DeleteFunc(now.Queues, func(q mqview.Queue) bool { return n.order(q.Name) < 0 })
	now.Logs = slices.DeleteFunc(now.Logs, func(l mqview.Log) bool { return n.order(l.Name) < 0 })
	before, accepted := n.state, acceptedOf(c, answer)
	n.state = now
	n.showTopology()
	for _, q := range before.Queues {
		find := messagesOf(now, q.Name)
		for _, m := range q.Messages {
			if after, there := find(m.Place); !there || m.Leased && (!after.Leased || after.Deliveries != m.Deliveries) {
				n.ended(accepted, q.Name, m, there)
			}
		}
	}
	for _, q := range now.Queues {
		find := messagesOf(before, q.Name)
		for _, m := range q.Messages {
			old, there := find(m.Place)
			if !there {
				n.stored(c, q.Name, m)
			}
			if m.Leased {
				n.leased(q.Name, m, old)
			}
		}
	}
	for _, l := range now.Logs {
		old := mqview.Log{}
		if i := slices.IndexFunc(before.Logs, func(old mqview.Log) bool { return old.Name == l.Name }); i >= 0 {
			old = before.Logs[i]
		}
		n.logChanged(old, l)
	}
	n.narrateCommand(c, answer)
}

// narrateCommand narrates the effects of a command that are not visible as changes to the queued
// messages.
func (n *narrator) narrateCommand(c mq.Command, answer []byte) {
	if queue, consumer, leases := settlementOf(c); isRejected(answer) && len(leases) > 0 {
		name, message := n.holderName(uint64(consumer)), n.leases[itemID(queue, leases[0].Message)].Message
		switch step := picture.Via(picture.Dropped, message, name, queueBox(queue)).As("too late"); {
		case message == "":
		case len(leases) == 1:
			n.board.Say(step.Says("Queue “%s” rejects %s's request to settle %s, because the lease has already ended.", queue, name, message))
		default:
			n.board.Say(step.Says("Queue “%s” rejects %s's request to settle %d messages, because one of the leases has already ended.", queue, name, len(leases)))
		}
	}
	switch c := c.(type) {
	case mq.Publish:
		published, err := c.Result(answer)
		to, _ := destination(c)
		for _, body := range c.Messages {
			switch message := label(body); {
			case err != nil || n.order(cmp.Or(c.Exchange, c.Key)) < 0:
			case published.Duplicate:
				n.board.Say(picture.Via("", message, to).Says("The producer's sequence number shows that %s is a duplicate, so it is not stored again.", message))
			case published.Copies == 0:
				n.board.Say(picture.Via(picture.Lost, message, to).Says("No binding matches “%s”, so the exchange drops %s.", c.Key, message))
			}
		}
	case mq.Bind:
		if d, _ := c.Result(answer); d.Created && n.order(c.Exchange) >= 0 {
			n.board.Say(picture.Via("", "", exchangeBox(c.Exchange), queueBox(c.Queue)).Says("Exchange “%s” now has a new binding to “%s”.", c.Exchange, c.Queue))
		}
	case mq.Unbind:
		if !isRejected(answer) && n.order(c.Exchange) >= 0 {
			n.board.Say(picture.Via("", "", exchangeBox(c.Exchange)).Says("A binding from exchange “%s” to “%s” is removed.", c.Exchange, c.Queue))
		}
	}
}

// showMessage draws a message in its queue, and saves the item so that later client events can
// refer to it.
func (n *narrator) showMessage(queue string, m mqview.Message, since, until time.Duration) {
	item := picture.Item{Box: queueBox(queue), Message: bodyOf(m), Place: int64(m.Place), Count: int(m.Deliveries), Since: since, Until: until}
	n.leases[itemID(queue, m.Place)] = item
	n.board.Show(itemID(queue, m.Place), item)
}

// ended narrates why a message's lease ended, or why the message left its queue.
func (n *narrator) ended(accepted []mq.Command, queue string, m mqview.Message, stays bool) {
	box, message, holder := queueBox(queue), bodyOf(m), n.holderName(m.Holder)
	var settled mq.Command
	taken := false // removed by a receive that takes no lease
	for _, c := range accepted {
		if of, _, leases := settlementOf(c); of == queue && slices.Contains(leases, mq.Lease{Message: m.Place, Attempt: m.Deliveries}) {
			settled = c
		}
		r, _ := c.(mq.Receive)
		taken = taken || r.Queue == queue && (r.Remove || n.topology.Queues[queue].Contract == mq.AtMostOnce)
	}
	n.showMessage(queue, m, 0, 0)
	switch step := picture.Via("", message, holder, box); settled.(type) {
	case mq.Acknowledge:
		n.board.Show(itemID(queue, m.Place))
		step.Kind = picture.Acknowledged
		n.board.Say(step.As("ack").Says("%s acknowledges %s, and “%s” deletes it.", holder, message, queue))
		return
	case mq.Return:
		n.board.Say(step.Says("%s returns %s to “%s”.", holder, message, queue))
	case mq.Reject:
		n.board.Say(step.As("reject").Says("%s rejects %s.", holder, message))
	default:
		if m.Leased && (stays || m.Deadline <= n.state.Now) {
			n.board.Say(picture.Via(picture.Expired, message, box).Says("%s's lease expires, so “%s” takes %s back.", holder, queue, message))
		}
	}
	isItsDeadLetter := func(dead mqview.Message) bool { return dead.DiedIn == queue && dead.DiedAt == m.Place }
	hasItsDeadLetter := func(q mqview.Queue) bool { return slices.ContainsFunc(q.Messages, isItsDeadLetter) }
	if stays || slices.ContainsFunc(n.state.Queues, hasItsDeadLetter) {
		return
	}
	n.board.Show(itemID(queue, m.Place))
	if taken && !m.Leased {
		n.board.Say(picture.Via("", message, box).Says("Queue “%s” deletes %s on delivery, without waiting for an acknowledgement.", queue, message))
	} else {
		n.board.Say(picture.Via(picture.Lost, message, box).Says("Queue “%s” discards %s.", queue, message))
	}
}

// stored narrates how a message arrived in a queue.
func (n *narrator) stored(c mq.Command, queue string, m mqview.Message) {
	box, message := queueBox(queue), bodyOf(m)
	n.showMessage(queue, m, 0, 0)
	switch p, _ := c.(mq.Publish); {
	case m.DiedIn != "":
		n.board.Show(itemID(m.DiedIn, m.DiedAt))
		n.board.Say(picture.Via(picture.DeadLettered, message, queueBox(m.DiedIn), box).Says("Queue “%s” dead-letters %s (%s), moving it to “%s”.", m.DiedIn, message, m.Reason, queue))
	case p.Exchange != "":
		n.board.Say(picture.Via(picture.Stored, message, exchangeBox(p.Exchange), box).Says("A binding matches “%s”, so “%s” stores %s.", p.Key, queue, message))
	default:
		n.board.Say(picture.Via(picture.Stored, message, box).Says("Queue “%s” stores %s.", queue, message))
	}
}

// leaseDrift is how far a lease's expiry time may shift before the diagram is updated. In virtual
// time, the expiry shifts slightly with each command, and each election postpones it by the
// election's duration.
const leaseDrift = 50 * time.Millisecond

func seconds(d time.Duration) string { return fmt.Sprint(d.Round(time.Millisecond).Seconds(), " s") }

// leased draws a lease, converting its times from the service's clock to virtual time.
func (n *narrator) leased(queue string, m, old mqview.Message) {
	shift := n.board.Now() - n.state.Now
	same := old.Leased && old.Deliveries == m.Deliveries
	if same && old.Deadline == m.Deadline && (n.leases[itemID(queue, m.Place)].Until-m.Deadline-shift).Abs() < leaseDrift {
		return
	}
	n.showMessage(queue, m, m.Since+shift, m.Deadline+shift)
	message, holder := bodyOf(m), int(m.Holder)
	if i := slices.IndexFunc(n.items[holder], func(i picture.Item) bool { return i.Message == message }); same && i >= 0 {
		n.hold(holder, picture.Item{Message: message, Place: int64(m.Place), Count: int(m.Deliveries), Note: "lease", Since: m.Since + shift, Until: m.Deadline + shift})
	}
	switch step := picture.Via("", message, queueBox(queue)); {
	case !same:
		n.board.Say(step.Says("Queue “%s” leases %s to %s for %v, hiding it from other consumers.", queue, message, n.holderName(m.Holder), seconds(m.Deadline-m.Since)))
	case old.Deadline != m.Deadline:
		n.board.Say(step.Says("%s renews its lease on %s, which now expires in %v.", n.holderName(m.Holder), message, seconds(m.Deadline-n.state.Now)))
	}
}

// logChanged narrates a log's new records, partition assignments and committed offsets.
func (n *narrator) logChanged(old, l mqview.Log) {
	for i, p := range l.Partitions {
		box, offset := partitionBox(l.Name, uint32(i)), p.Start
		if i < len(old.Partitions) {
			offset = max(offset, old.Partitions[i].End)
			for gone := max(old.Partitions[i].Start, offset-min(offset, picture.Window)); gone < min(p.Start, offset); gone++ {
				n.board.Record(box, int64(gone), "")
			}
		}
		for ; offset < p.End; offset++ {
			message := label(p.Body(offset))
			n.board.Record(box, int64(offset), message)
			n.board.Say(picture.Via(picture.Stored, message, box).Says("Partition %d appends %s at offset %d.", i, message, offset))
		}
	}
	for _, g := range l.Groups {
		was := mqview.Group{Committed: make([]uint64, len(g.Committed))}
		if i := slices.IndexFunc(old.Groups, func(was mqview.Group) bool { return was.Name == g.Name && len(was.Committed) == len(g.Committed) }); i >= 0 {
			was = old.Groups[i]
		}
		var parts []picture.Part
		var shares []string
		for i, owner := range g.Owners {
			box := partitionBox(l.Name, uint32(i))
			parts = append(parts, picture.Mark{Box: box, Place: int64(g.Committed[i]), Label: g.Name})
			if owner != 0 {
				parts, shares = append(parts, picture.Link{From: box, To: clientBox(int(owner))}), append(shares, fmt.Sprintf("%s reads partition %d", clientBox(int(owner)), i))
			}
		}
		n.board.Show("group "+l.Name+" "+g.Name, parts...)
		if was.Generation != g.Generation {
			n.board.Say(picture.Step{}.Says("Group “%s” rebalances: %s.", g.Name, cmp.Or(strings.Join(shares, ", "), "it has no members")))
		}
		for i, offset := range g.Committed {
			p, member := l.Partitions[i], clientBox(int(g.Owners[i]))
			for at := max(was.Committed[i], p.Start); at < min(offset, p.End); at++ {
				message := label(p.Body(at))
				n.board.Say(picture.Via(picture.Acknowledged, message, member, partitionBox(l.Name, uint32(i))).As("commit").Says("%s commits offset %d, so the group won't read %s again.", member, offset, message))
			}
		}
	}
}
