package acceptor

import (
	"fmt"
	"math/rand/v2"
	"time"

	"quorumlab/internal/grading"
	"quorumlab/internal/simulation/fakedisk"
	"quorumlab/internal/simulation/fakemachine"
	"quorumlab/node"
)

// run applies a sequence of events to a new acceptor, and serves as that acceptor's node.Env.
type run struct {
	fakemachine.Machine
	question
	newAcceptor node.Factory
	disk        disk
	history     history

	steps     []step
	skipped   bool       // an event was impossible, such as the end of a sync that had not started
	violation *violation // the first violation of the question's property
}

// step is an event together with the messages that the acceptor sent in response.
type step struct {
	event
	sent []reply
}

type reply struct {
	to      node.ID
	message node.Message
}

func (s step) describe(f faults) string {
	text := s.event.describe(f)
	for _, r := range s.sent {
		text += fmt.Sprintf("; it sends %s to S%d", describeReply(r.message), r.to)
	}
	return text
}

// run applies the events, and then lets the acceptor finish its work.
func (c *Checker) run(q question, events []event) *run {
	grading.Calling()
	r := &run{
		Machine:     fakemachine.New(acceptorID, new(time.Duration), rand.NewPCG(0, 0)),
		question:    q,
		newAcceptor: c.newAcceptor,
	}
	r.disk.Disk = &r.Storage
	r.boot()
	for _, e := range events {
		if r.violation != nil {
			return r
		}
		r.apply(e)
	}
	r.settle()
	return r
}

func (r *run) boot() {
	r.call(func() {
		r.Handler = r.newAcceptor(r)
		r.Handler.Start()
	})
}

func (r *run) apply(e event) {
	if !r.allows(e) {
		r.skipped = true
		return
	}
	r.steps = append(r.steps, step{event: e})
	switch e.kind {
	case prepareArrives, acceptArrives:
		r.history.receive(e)
		r.call(func() { r.Handler.Receive(proposerOf(e.proposal.Number), e.message()) })
	case syncCompletes:
		r.call(r.EndSync)
	default:
		r.crash(e.kind)
	}
	if r.faults != slowDisk {
		r.settle()
	}
}

func (r *run) allows(e event) bool {
	switch e.kind {
	case syncCompletes:
		return r.Storage.Syncs() > 0
	case crashLosingLast:
		return r.Storage.Dirty() && r.disk.lastFile != ""
	case crashLosingNone:
		return r.Storage.Dirty()
	}
	return true
}

func (r *run) crash(kind eventKind) {
	switch kind {
	case crashLosingAll:
		r.Crash()
	case crashLosingLast:
		r.Kill()
		r.disk.undoLastAppend()
	default:
		r.Kill()
	}
	r.disk.lastFile = ""
	r.history.restart()
	r.boot()
}

// maxIdleCalls limits the syncs and timers in one call to settle, because each may start another.
const maxIdleCalls = 20

// settle completes all syncs and fires all timers, after which no reply may be outstanding.
func (r *run) settle() {
	for i := 0; i < maxIdleCalls && r.violation == nil; i++ {
		switch {
		case r.Storage.Syncs() > 0 && r.faults == slowDisk:
			r.apply(event{kind: syncCompletes})
		case r.Storage.Syncs() > 0:
			r.call(r.EndSync)
		case len(r.Timers) > 0:
			r.call(func() { r.Fire(r.Timers[0].ID) })
		}
	}
	r.report(r.history.missingReply(r.property))
}

// call runs one of the acceptor's methods. A panic or an exit violates every property.
func (r *run) call(method func()) {
	err := fakemachine.Recover(method)
	if err == nil {
		err = r.Exited
	}
	if err != nil {
		r.report(&violation{summary: fmt.Sprintf("the acceptor stopped: %v", err)})
	}
}

func (r *run) report(v *violation) {
	if r.violation == nil {
		r.violation = v
	}
}

// Send implements node.Env.
func (r *run) Send(to node.ID, m node.Message) {
	if r.Exited != nil {
		return
	}
	if len(r.steps) > 0 {
		last := &r.steps[len(r.steps)-1]
		last.sent = append(last.sent, reply{to, m})
	}
	r.history.send(to, m)
	r.report(r.history.wrongReply(r.property, m))
}

// Note implements node.Env.
func (*run) Note(any) {}

// Disk implements node.Env.
func (r *run) Disk() node.Disk { return &r.disk }

// disk remembers its last write if that write was an append, so that a crash can lose one record
// while it keeps the earlier ones.
type disk struct {
	*fakedisk.Disk
	lastFile string // "" if the last write cannot be undone
	lastSize int
}

// Append implements node.Disk.
func (d *disk) Append(name string, data []byte) error {
	d.lastFile, d.lastSize = name, len(data)
	return d.Disk.Append(name, data)
}

// Replace implements node.Disk.
func (d *disk) Replace(name string, data []byte) error {
	d.lastFile = ""
	return d.Disk.Replace(name, data)
}

// Truncate implements node.Disk.
func (d *disk) Truncate(name string, size int) error {
	d.lastFile = ""
	return d.Disk.Truncate(name, size)
}

// Remove implements node.Disk.
func (d *disk) Remove(name string) error {
	d.lastFile = ""
	return d.Disk.Remove(name)
}

func (d *disk) undoLastAppend() {
	// Neither call can fail, because the file exists.
	content, _ := d.Read(d.lastFile)
	_ = d.Truncate(d.lastFile, len(content)-d.lastSize)
}
