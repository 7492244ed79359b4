package channel

import (
	"quorumlab/mq"
	"quorumlab/rsm"
)

// Decoder decodes the traffic of channels for an observer, such as a diagram. It must see the
// frames of a channel before the updates that respond to them. The zero value is ready to use.
type Decoder struct{ channels map[uint64]*observedChannel }

// observedChannel is the state that is needed to interpret a channel's events.
type observedChannel struct {
	commands map[uint64]mq.Command // by number; nil for a heartbeat
	consumer mq.Command            // the mq.Receive of the latest grant
	follows  bool
}

// Item is a command or an event on a channel.
type Item struct {
	ID      ItemID
	Command mq.Command // for a delivery, the mq.Receive or mq.Fetch that the service executed
	// Response is the result of Command. It is nil for the items of a frame.
	Response []byte
}

// ItemID identifies an item across retransmissions. A command and its response have the same ID.
type ItemID struct {
	channel, number uint64
	pushed          bool
}

// Frame returns the queue commands in a client's request, without credits and heartbeats. It
// reports whether the request is a frame.
func (d *Decoder) Frame(request []byte) (items []Item, ok bool) {
	if !isFrame(request) {
		return nil, false
	}
	f, _ := decodeFrame(request)
	if d.channels == nil {
		d.channels = make(map[uint64]*observedChannel)
	}
	if d.channels[f.channel] == nil {
		d.channels[f.channel] = &observedChannel{commands: make(map[uint64]mq.Command)}
	}
	channel := d.channels[f.channel]
	for i, c := range f.commands {
		number := f.first + uint64(i) + 1
		switch c.action {
		case apply, applyBlocking:
			channel.commands[number] = decode(c.encoded)
			items = append(items, Item{ID: ItemID{f.channel, number, false}, Command: channel.commands[number]})
		case grant:
			channel.consumer = decode(c.encoded)
		case follow:
			channel.follows = true
		}
	}
	return items, true
}

// Push returns the responses and deliveries in a push.
func (d *Decoder) Push(p Push) []Item { return d.Reply(p.update) }

// Reply returns the responses and deliveries in the result of a frame.
func (d *Decoder) Reply(result []byte) (items []Item) {
	u, ok := decodeUpdate(result)
	channel := d.channels[u.channel]
	if !ok || channel == nil {
		return nil
	}
	for i, e := range u.events {
		item := Item{ItemID{u.channel, u.first + uint64(i), true}, channel.consumer, e.response}
		switch command := channel.commands[e.command]; {
		case len(e.response) == 0:
			continue
		case command != nil:
			item.ID, item.Command = ItemID{u.channel, e.command, false}, command
		case channel.follows:
			records := rsm.NewDecoder(e.response)
			item.Command = decode(records.Bytes())
			records.Number() // the time of the fetch
			item.Response = records.Bytes()
		}
		items = append(items, item)
	}
	return items
}

// SameCommand reports whether a log entry contains the command of a client's request. The two
// differ in the timestamp that the leader adds.
func SameCommand(entry string, request []byte) bool {
	return len(entry) == len(request) && len(entry) > stampBytes && entry[stampBytes:] == string(request[stampBytes:])
}
