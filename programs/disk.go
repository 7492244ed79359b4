//go:build quorumlab

package programs

import (
	"bytes"
	"encoding/gob"
	"errors"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"quorumlab/sim"
)

// disk simulates the disk of a machine. A real directory holds the files as programs see them, and
// so plays the role of the page cache. The disk tracks how the durable state on the simulated
// device differs from that directory, so that a power failure can roll back file contents
// (pages.go) as well as file names and sizes (journal.go).
//
// Only the exported fields are carried over to the process of the next incarnation; see save.
type disk struct {
	Inodes  map[uint64]*inode // keyed by inode.Number
	Journal []change          // metadata changes that are not yet durable, oldest first
	Last    uint64            // last sequence number assigned to an inode, write or change
	Rots    int               // number of bit flips injected so far
	Cold    bool              // no program has accessed the disk since the last power failure

	root   string // path of the real directory
	posix  bool   // see Cluster.POSIX
	state  sim.DiskState
	random *rand.Rand        // decides which operations fail
	device uint64            // device number of the real file system
	byReal map[uint64]*inode // keyed by real inode number
	locks  []int             // file descriptors on which programs have acquired locks
}

// inode represents a file or directory, independently of its names.
type inode struct {
	Number   uint64 // simulated inode number, which is deterministic, unlike Real
	Real     uint64
	Mode     uint32
	Modified int64 // modification time in Unix nanoseconds
	Kept     bool  // we hold an extra hard link to the file, so that its removal can be undone

	Size    int64           // durable size of the file
	Pages   map[int64]*page // keyed by page number; untracked pages are identical on the device and in the cache
	Writes  []write         // writes that are not yet durable, oldest first
	Mapped  bool            // programs can modify the file through a memory mapping
	Emptied bool            // the file was truncated to zero length and has not been closed since

	Origin string          // real file or directory whose contents are copied on demand; see files.go
	Looked map[string]bool // names that have already been looked up in Origin

	fd int // descriptor of our extra hard link to the file, or 0 if it is not open
}

func newDisk(root string, posix bool) *disk {
	return &disk{Inodes: make(map[uint64]*inode), root: root, posix: posix, byReal: make(map[uint64]*inode)}
}

// save writes the disk's state to a file, for the process of the next incarnation to load. The
// disk's directory and its store must not be moved in the meantime.
func (d *disk) save(path string) error {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(d); err != nil {
		return err
	}
	return os.WriteFile(path, b.Bytes(), 0o644)
}

// load restores the state written by save into a new disk. It does nothing if the file does not
// exist.
func (d *disk) load(path string) error {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := gob.NewDecoder(bytes.NewReader(b)).Decode(d); err != nil {
		return err
	}
	for _, f := range d.Inodes {
		d.byReal[f.Real] = f
	}
	return nil
}

// all returns all inodes, oldest first.
func (d *disk) all() (all []*inode) {
	for _, number := range slices.Sorted(maps.Keys(d.Inodes)) {
		all = append(all, d.Inodes[number])
	}
	return all
}

func (d *disk) next() uint64 {
	d.Last++
	return d.Last
}

// fails reports whether to inject a failure that has the given probability.
func (d *disk) fails(probability float64) bool {
	return probability > 0 && d.random.Float64() < probability
}

// add creates the inode for a new real file.
func (d *disk) add(s *syscall.Stat_t) *inode {
	f := &inode{Number: d.next(), Mode: s.Mode, Size: s.Size}
	d.Inodes[f.Number] = f
	d.setReal(f, s.Ino)
	return f
}

// setReal records the real inode number of f. Linux reuses the numbers of deleted files, so any
// previous owner loses the number.
func (d *disk) setReal(f *inode, number uint64) {
	if removed := d.byReal[number]; removed != nil {
		removed.Real = 0
	}
	delete(d.byReal, f.Real)
	f.Real, d.byReal[number] = number, f
}

// inodeOf returns the inode for a real file in the disk's directory, creating it if necessary.
func (d *disk) inodeOf(s *syscall.Stat_t) *inode {
	if f := d.byReal[s.Ino]; f != nil && f.is(s.Mode&syscall.S_IFMT) {
		return f
	}
	return d.add(s)
}

// at returns the inode at a real path, or nil if there is no such file on this disk.
func (d *disk) at(path string) *inode {
	var s syscall.Stat_t
	if syscall.Lstat(path, &s) != nil || s.Dev != d.device {
		return nil
	}
	return d.inodeOf(&s)
}

// opened returns the inode that a file descriptor refers to, or nil if the file is not on this
// disk. It also fills in s.
func (d *disk) opened(fd int, s *syscall.Stat_t) *inode {
	if syscall.Fstat(fd, s) != nil || s.Dev != d.device {
		return nil
	}
	return d.byReal[s.Ino]
}

func (ino *inode) is(kind uint32) bool { return ino != nil && ino.Mode&syscall.S_IFMT == kind }

// store returns the real directory in which we keep an extra hard link to every modified file, so
// that a simulated power failure can restore a file that has been removed.
func (d *disk) store() string { return d.root + ".store" }

func (d *disk) stored(f *inode) string { return d.store() + "/" + strconv.FormatUint(f.Number, 10) }

// keep creates an extra hard link to the file at a real path, so that a simulated power failure can
// undo its removal. It reports whether the link now exists. Linking fails if the file has already
// lost its last name.
func (d *disk) keep(f *inode, path string) bool {
	if f != nil && !f.Kept && !f.is(syscall.S_IFDIR) {
		f.Kept = link(path, d.stored(f)) == nil
	}
	return f != nil && f.Kept
}

// dropIfRemoved discards a deleted file once no power failure can bring it back.
func (d *disk) dropIfRemoved(f *inode) {
	var s syscall.Stat_t
	if f == nil || !f.Kept || syscall.Lstat(d.stored(f), &s) != nil || s.Nlink > 1 || slices.ContainsFunc(d.Journal, f.isIn) {
		return
	}
	if f.fd != 0 {
		syscall.Close(f.fd)
	}
	must(syscall.Unlink(d.stored(f)))
	delete(d.Inodes, f.Number)
	delete(d.byReal, f.Real)
}

// descriptor returns the simulator's private file descriptor for f, opening it if necessary through
// the hard link that keep created.
func (d *disk) descriptor(f *inode) int {
	if f.fd == 0 {
		var s syscall.Stat_t
		var err error
		path := d.stored(f)
		must(errors.Join(syscall.Stat(path, &s), syscall.Chmod(path, 0o600))) // the file may be read-only
		f.fd, err = syscall.Open(path, syscall.O_RDWR|syscall.O_CLOEXEC, 0)
		must(errors.Join(err, syscall.Chmod(path, s.Mode&^syscall.S_IFMT)))
	}
	return f.fd
}

// must panics if an operation on the real file system has failed, which ends the run.
func must(err error) {
	if err != nil {
		panic("the simulator cannot use its temporary directory: " + err.Error())
	}
}

// fail simulates a power failure at virtual time now. It discards an arbitrary subset of the data
// that is not yet durable, or all such data if losesAll is true. No program may be running on the
// machine.
func (d *disk) fail(r *rand.Rand, now time.Duration, losesAll bool) {
	losesAll = losesAll || r.IntN(5) == 0
	fraction := func() float64 { // returns the fraction of unsynced data that survives
		if losesAll {
			return 0
		}
		return [...]float64{0, 0.5, 0.5, 0.5, 1}[r.IntN(5)]
	}
	d.random = r
	for _, f := range d.all() {
		d.scan(f)
	}
	d.commitOld(now)
	d.commitSome(fraction())
	for _, f := range d.all() {
		if len(f.Writes) > 0 {
			d.persistSome(f, fraction())
		}
		d.restore(f)
	}
	d.restoreNames()
	d.Cold = true
}

// setState updates the disk's fault state, and injects any new bit flips.
func (d *disk) setState(state sim.DiskState) {
	for d.state = state; d.Rots < state.Rots; d.Rots++ {
		f, number := d.anyPage(state.RotFile)
		if f == nil {
			continue
		}
		p := d.page(f, number)
		p.Durable = padded(p.Durable, int(min(f.Size-number*pageSize, pageSize)))
		p.Durable[d.random.IntN(len(p.Durable))] ^= 1 << d.random.IntN(8)
		if d.Cold {
			d.restore(f)
		}
	}
}
