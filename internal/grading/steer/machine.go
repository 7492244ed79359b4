package steer

import (
	"io/fs"
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/node"
)

// machine holds a server's handler and its simulated environment. It implements node.Env.
type machine struct {
	world   *world
	id      node.ID
	handler node.Handler
	status  node.Status // status after the latest handler call
	random  *rand.Rand
	timers  []timer
	disk    disk
	exited  bool

	lastTerm      uint64 // term of the last log entry
	sendsToItself bool
	bootedIn      int // number of the action in which the server last booted

	inbox  []*message // every message ever sent to this server
	outbox []*message // recently sent messages that are awaiting delivery

	// These fields record unusual events in the server's past, such as being elected twice. The
	// search uses them to recognise rare steps that are worth exploring further; see stepClass.
	elections int
	truncated bool // whether the log has ever been truncated
	restarted bool // whether the server has restarted since its term last changed
}

type timer struct {
	timer node.Timer
	due   time.Duration
}

func (m *machine) ID() node.ID        { return m.id }
func (m *machine) Now() time.Duration { return m.world.now }
func (m *machine) Rand() *rand.Rand   { return m.random }
func (m *machine) Disk() node.Disk    { return &m.disk }
func (m *machine) Note(any)           {}
func (m *machine) Exit(error)         { m.exited = true }

func (m *machine) Send(to node.ID, body node.Message) {
	if !m.exited {
		m.world.send(m, to, body)
	}
}

func (m *machine) SetTimer(t node.Timer, after time.Duration) {
	m.StopTimer(t)
	m.timers = append(m.timers, timer{t, m.world.now + max(after, 0)})
}

func (m *machine) StopTimer(t node.Timer) {
	m.timers = slices.DeleteFunc(m.timers, func(other timer) bool { return other.timer == t })
}

// nextTimer returns the pending timer with the earliest deadline. The ok result is false if no
// timer is pending.
func (m *machine) nextTimer() (first timer, ok bool) {
	for _, t := range m.timers {
		if !ok || t.due < first.due {
			first = t
			ok = true
		}
	}
	return first, ok
}

func (m *machine) leads() bool { return m.status.Role == node.LeaderRole }

// disk is an in-memory implementation of node.Disk. A crash discards all writes that have not been
// synced.
type disk struct {
	written, durable files
	syncing          []files // contents that each pending sync will make durable, oldest first
	newest           node.Sync
	newBytes         int // bytes written since the last call to world.measure
}

// files is an immutable list of files, sorted by name. Each write creates a new list.
type files []file

type file struct {
	name string
	data []byte
}

func (f files) find(name string) (i int, found bool) {
	for i < len(f) && f[i].name < name {
		i++
	}
	return i, i < len(f) && f[i].name == name
}

func (d *disk) Read(name string) ([]byte, error) {
	i, found := d.written.find(name)
	if !found {
		return nil, fs.ErrNotExist
	}
	return slices.Clip(d.written[i].data), nil
}

func (d *disk) List() (names []string, err error) {
	for _, f := range d.written {
		names = append(names, f.name)
	}
	return names, nil
}

func (d *disk) Append(name string, data []byte) error {
	old, _ := d.Read(name) // a missing file is treated as empty
	d.put(name, append(old, data...))
	return nil
}

func (d *disk) Replace(name string, data []byte) error {
	d.put(name, slices.Clone(data))
	return nil
}

func (d *disk) Truncate(name string, size int) error {
	old, err := d.Read(name)
	if err == nil && size < len(old) {
		d.put(name, old[:size])
	}
	return err
}

func (d *disk) Remove(name string) error {
	i, found := d.written.find(name)
	if !found {
		return fs.ErrNotExist
	}
	d.written = slices.Concat(d.written[:i], d.written[i+1:])
	return nil
}

func (d *disk) put(name string, data []byte) {
	d.newBytes += len(data)
	i, found := d.written.find(name)
	d.written = slices.Clone(d.written)
	if found {
		d.written[i].data = data
		return
	}
	d.written = slices.Insert(d.written, i, file{name, data})
}

func (d *disk) Sync() node.Sync {
	d.syncing = append(d.syncing, d.written)
	d.newest++
	return d.newest
}

// finishSync completes the oldest pending sync and returns its ID.
func (d *disk) finishSync() node.Sync {
	d.durable = d.syncing[0]
	d.syncing = slices.Delete(d.syncing, 0, 1)
	return d.newest - node.Sync(len(d.syncing))
}

func (d *disk) crash() {
	d.written = d.durable
	d.syncing = nil
}
