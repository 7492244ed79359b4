package amqp

import (
	"cmp"
	"slices"

	"quorumlab/mq"
)

// delivery is a delivered message that the client has not yet acknowledged or rejected.
type delivery struct {
	tag      uint64
	lease    mq.Lease
	queue    string
	consumer *consumer // nil for basic.get
	settled  bool      // marks the entry for lazy removal from the list
}

// deliveries holds a channel's unsettled messages, sorted by delivery tag.
type deliveries struct {
	last      uint64 // most recently assigned delivery tag
	list      []delivery
	settled   int         // number of settled entries still in list
	postponed []postponed // messages settled in the current transaction
}

// postponed is a group of messages whose settlement takes effect when the transaction commits.
type postponed struct {
	list []delivery
	how  settlement
}

func (d *deliveries) postpone(list []delivery, how settlement) {
	d.postponed = append(d.postponed, postponed{list, how})
}

// rollBack moves the postponed messages back to the unsettled list.
func (d *deliveries) rollBack() {
	if len(d.postponed) == 0 {
		return
	}
	list, _ := d.take(0, true)
	for _, p := range d.postponed {
		list = append(list, p.list...)
	}
	sortByTag(list)
	d.list, d.postponed = list, nil
}

func sortByTag(list []delivery) {
	slices.SortFunc(list, func(a, b delivery) int { return cmp.Compare(a.tag, b.tag) })
}

// add assigns the next delivery tag to a message. The message is tracked only if keep is true,
// meaning that the client must settle it.
func (d *deliveries) add(x delivery, keep bool) (tag uint64) {
	d.last++
	if keep {
		x.tag = d.last
		d.list = append(d.list, x)
	}
	return d.last
}

// take removes and returns the message with the given tag. If multiple is true, it takes all
// messages up to and including that tag, or every message if the tag is zero. It reports false if
// the tag is unknown.
func (d *deliveries) take(tag uint64, multiple bool) (taken []delivery, ok bool) {
	i, found := slices.BinarySearchFunc(d.list, tag, func(x delivery, tag uint64) int { return cmp.Compare(x.tag, tag) })
	if multiple && tag == 0 {
		i = len(d.list) - 1
	} else if !found || d.list[i].settled {
		return nil, false
	}
	if multiple {
		taken, d.list = d.list[:i+1:i+1], d.list[i+1:]
		taken = slices.DeleteFunc(taken, func(x delivery) bool { return x.settled })
		d.settled -= i + 1 - len(taken)
		return taken, true
	}
	if i == 0 {
		taken, d.list = d.list[:1:1], d.list[1:]
		for len(d.list) > 0 && d.list[0].settled {
			d.list = d.list[1:]
			d.settled--
		}
		return taken, true
	}
	x := d.list[i]
	d.list[i].settled = true
	d.settled++
	if d.settled > len(d.list)/2 {
		d.list = slices.DeleteFunc(d.list, func(x delivery) bool { return x.settled })
		d.settled = 0
	}
	return []delivery{x}, true
}
