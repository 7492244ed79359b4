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

// disk is the disk of a machine. A real folder has its files as programs see them, which is the page
// cache of a real machine. The disk knows where the device differs from that, so that a power failure
// can bring it back: in the content of files (pages.go), and in their names and lengths (journal.go).
//
// The exported fields are all that it remembers beyond a life, see save.
type disk struct {
	Inodes  map[uint64]*inode // by their number
	Journal []change          // that are not durable yet, the oldest first
	Last    uint64            // number of the last inode, write or change
	Rots    int               // how many bits have flipped
	Cold    bool              // no program has used it since the power failed

	root   string // the real folder
	posix  bool   // see Cluster.POSIX
	state  sim.DiskState
	random *rand.Rand        // decides which operations fail
	device uint64            // of the real files
	byReal map[uint64]*inode // by the real number
	locks  []int             // descriptors on which programs have taken locks
}

// inode is a file or folder, whatever its names are.
type inode struct {
	Number   uint64 // the same in each run, unlike Real
	Real     uint64
	Mode     uint32
	Modified int64 // nanoseconds since 1970
	Kept     bool  // it has a link in the store, so it can come back after it was removed

	Size    int64           // on the device
	Pages   map[int64]*page // by their number; the others are the same on the device and in the cache
	Writes  []write         // that are not durable yet, the oldest first
	Mapped  bool            // programs can change it through memory
	Emptied bool            // it was truncated to nothing, and has not been closed since

	Origin string          // the real file or folder that it has yet to copy, see files.go
	Looked map[string]bool // the names that it has already looked for there

	fd int // of the link in the store, or 0
}

func newDisk(root string, posix bool) *disk {
	return &disk{Inodes: make(map[uint64]*inode), root: root, posix: posix, byReal: make(map[uint64]*inode)}
}

// save writes what the disk remembers to a file, for the process of the next life. The disk's folder
// and its store must stay where they are.
func (d *disk) save(path string) error {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(d); err != nil {
		return err
	}
	return os.WriteFile(path, b.Bytes(), 0o644)
}

// load reads into a new disk what save wrote. Without such a file, the disk stays as it is.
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

// all returns the inodes, the oldest first.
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

// fails decides whether an operation fails.
func (d *disk) fails(probability float64) bool {
	return probability > 0 && d.random.Float64() < probability
}

// add makes the inode of a real file that is new.
func (d *disk) add(s *syscall.Stat_t) *inode {
	f := &inode{Number: d.next(), Mode: s.Mode, Size: s.Size}
	d.Inodes[f.Number] = f
	d.setReal(f, s.Ino)
	return f
}

// setReal notes the real number of an inode. Linux reuses those of removed ones.
func (d *disk) setReal(f *inode, number uint64) {
	if removed := d.byReal[number]; removed != nil {
		removed.Real = 0
	}
	delete(d.byReal, f.Real)
	f.Real, d.byReal[number] = number, f
}

// inodeOf returns the inode of a real file in the disk's folder.
func (d *disk) inodeOf(s *syscall.Stat_t) *inode {
	if f := d.byReal[s.Ino]; f != nil && f.is(s.Mode&syscall.S_IFMT) {
		return f
	}
	return d.add(s)
}

// at returns the inode at a real path, or nil.
func (d *disk) at(path string) *inode {
	var s syscall.Stat_t
	if syscall.Lstat(path, &s) != nil || s.Dev != d.device {
		return nil
	}
	return d.inodeOf(&s)
}

// opened returns the inode of a descriptor, or nil if it is not on this disk.
func (d *disk) opened(fd int, s *syscall.Stat_t) *inode {
	if syscall.Fstat(fd, s) != nil || s.Dev != d.device {
		return nil
	}
	return d.byReal[s.Ino]
}

func (ino *inode) is(kind uint32) bool { return ino != nil && ino.Mode&syscall.S_IFMT == kind }

// store is the real folder with a link to each file that has changed.
func (d *disk) store() string { return d.root + ".store" }

func (d *disk) stored(f *inode) string { return d.store() + "/" + strconv.FormatUint(f.Number, 10) }

// keep links the file at a real path into the store. That fails if it has no name any more.
func (d *disk) keep(f *inode, path string) bool {
	if f != nil && !f.Kept && !f.is(syscall.S_IFDIR) {
		f.Kept = link(path, d.stored(f)) == nil
	}
	return f != nil && f.Kept
}

// dropIfRemoved forgets a file that can't come back.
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

// descriptor returns the disk's own descriptor of a kept file.
func (d *disk) descriptor(f *inode) int {
	if f.fd == 0 {
		var s syscall.Stat_t
		var err error
		path := d.stored(f)
		must(errors.Join(syscall.Stat(path, &s), syscall.Chmod(path, 0o600))) // it may be read-only
		f.fd, err = syscall.Open(path, syscall.O_RDWR|syscall.O_CLOEXEC, 0)
		must(errors.Join(err, syscall.Chmod(path, s.Mode&^syscall.S_IFMT)))
	}
	return f.fd
}

// must ends the run if the real disk doesn't work.
func must(err error) {
	if err != nil {
		panic("the simulator can't use its temporary folder: " + err.Error())
	}
}

// fail is a power failure at a time of the run. It loses an arbitrary part of what is not durable, or all
// of it. No program of the machine may run.
func (d *disk) fail(r *rand.Rand, now time.Duration, losesAll bool) {
	losesAll = losesAll || r.IntN(5) == 0
	fraction := func() float64 { // that survives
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

// setState applies what faults do to the disk.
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
