package wal

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"quorumlab/node"
)

// fakeDisk is a disk on which a crash can produce any state that the node.Disk contract allows.
type fakeDisk struct {
	files   map[string]*fakeFile
	syncs   []startedSync // pending syncs, oldest first
	started node.Sync     // the number of syncs started so far

	readErr, appendErr, replaceErr, removeErr error // errors that subsequent calls return
	replaceable                               int   // number of calls to Replace that succeed before replaceErr applies
}

// fakeFile holds the versions of a file that may survive a crash. Reads return the last version.
// Earlier versions have been replaced or removed, but that change is not durable yet.
type fakeFile struct {
	versions []version
}

// version is one version of a file, including the data appended to it.
type version struct {
	exists     bool
	content    []byte
	durable    int  // number of bytes that are guaranteed to survive a crash, provided that this version survives
	syncFailed bool // a failed sync marked the remaining bytes as clean, so no later sync writes them
	number     int  // sequence number within the file
}

// startedSync records which version of each file a sync covers, and up to what length.
type startedSync struct {
	name   node.Sync
	covers map[string]covered
}

type covered struct{ version, length int }

// newFakeDisk returns a disk whose files are durable.
func newFakeDisk(contents map[string][]byte) *fakeDisk {
	d := &fakeDisk{files: make(map[string]*fakeFile)}
	for name, content := range contents {
		d.files[name] = &fakeFile{[]version{{exists: true, content: slices.Clone(content), durable: len(content)}}}
	}
	return d
}

func (f *fakeFile) current() *version { return &f.versions[len(f.versions)-1] }

// file returns the state of the named file, even if the file doesn't exist.
func (d *fakeDisk) file(name string) *fakeFile {
	if d.files[name] == nil {
		d.files[name] = &fakeFile{versions: []version{{}}}
	}
	return d.files[name]
}

func (f *fakeFile) add(v version) {
	v.number = f.current().number + 1
	f.versions = append(f.versions, v)
}

// contents returns the current content of every file, including unsynced data.
func (d *fakeDisk) contents() map[string][]byte {
	all := make(map[string][]byte)
	for name, f := range d.files {
		if f.current().exists {
			all[name] = bytes.Clone(f.current().content)
		}
	}
	return all
}

func (d *fakeDisk) Read(name string) ([]byte, error) {
	if d.readErr != nil {
		return nil, d.readErr
	}
	if !d.file(name).current().exists {
		return nil, fs.ErrNotExist
	}
	return bytes.Clone(d.file(name).current().content), nil
}

func (d *fakeDisk) List() ([]string, error) {
	return slices.Sorted(maps.Keys(d.contents())), nil
}

func (d *fakeDisk) Append(name string, data []byte) error {
	if d.appendErr != nil {
		return d.appendErr
	}
	f := d.file(name)
	if !f.current().exists {
		f.add(version{exists: true})
	}
	f.current().content = append(f.current().content, data...)
	return nil
}

func (d *fakeDisk) Replace(name string, data []byte) error {
	if d.replaceable > 0 {
		d.replaceable--
	} else if d.replaceErr != nil {
		return d.replaceErr
	}
	d.file(name).add(version{exists: true, content: slices.Clone(data), durable: len(data)})
	return nil
}

func (d *fakeDisk) Remove(name string) error {
	if d.removeErr == nil {
		d.file(name).add(version{})
	}
	return d.removeErr
}

func (d *fakeDisk) Truncate(string, int) error { panic("a log does not truncate its files") }

func (d *fakeDisk) Sync() node.Sync {
	d.started++
	s := startedSync{name: d.started, covers: make(map[string]covered)}
	for name, f := range d.files {
		s.covers[name] = covered{f.current().number, len(f.current().content)}
	}
	d.syncs = append(d.syncs, s)
	return d.started
}

// endSync completes the oldest sync with the given error. As on many file systems, a failed sync
// marks the pages as clean, so that no later sync writes them.
func (d *fakeDisk) endSync(err error) node.Sync {
	s := d.syncs[0]
	d.syncs = d.syncs[1:]
	for name, c := range s.covers {
		f := d.files[name]
		i := slices.IndexFunc(f.versions, func(v version) bool { return v.number == c.version })
		if i < 0 {
			continue // a later version of the file is already durable
		}
		v := &f.versions[i]
		switch {
		case err != nil:
			v.syncFailed = v.syncFailed || i > 0 || v.durable < len(v.content)
		case !v.syncFailed:
			v.durable = max(v.durable, c.length)
			f.versions = f.versions[i:]
		}
	}
	return s.name
}

const sectorLength = 16

// crash discards the unsynced data that pick selects, and makes the remaining data durable. The
// pick function returns a number from 0 to n-1.
func (d *fakeDisk) crash(pick func(n int) int) {
	left := make(map[string][]byte)
	for _, name := range slices.Sorted(maps.Keys(d.files)) {
		if v := d.files[name].choose(pick); v.exists {
			left[name] = v.crash(pick)
		}
	}
	started := d.started
	*d = *newFakeDisk(left)
	d.started = started
}

func (f *fakeFile) choose(pick func(n int) int) version {
	if len(f.versions) == 1 {
		return f.versions[0]
	}
	return f.versions[pick(len(f.versions))]
}

// crash returns the content of v that survives a crash.
func (v version) crash(pick func(n int) int) []byte {
	content := slices.Clone(v.content)
	size := v.durable // end of the last surviving sector
	for start := v.durable / sectorLength * sectorLength; start < len(content); start += sectorLength {
		lost := content[max(start, v.durable):min(start+sectorLength, len(content))]
		if len(lost) == 0 {
			continue
		}
		if pick(2) == 0 {
			clear(lost)
		} else {
			size = min(start+sectorLength, len(content))
		}
	}
	if size < len(content) && pick(2) == 0 {
		content = content[:size]
	}
	return content
}

// clone returns an independent copy.
func (d *fakeDisk) clone() *fakeDisk {
	c := *d
	c.files = make(map[string]*fakeFile)
	for name, f := range d.files {
		c.files[name] = &fakeFile{versions: slices.Clone(f.versions)}
		for i := range f.versions {
			c.files[name].versions[i].content = slices.Clone(f.versions[i].content)
		}
	}
	c.syncs = slices.Clone(d.syncs) // the covers maps are never modified, so they can be shared
	return &c
}

// fakeEnv is a machine with only a disk and a network.
type fakeEnv struct {
	node.Env
	disk *fakeDisk
	sent []string // sent messages as "<recipient> <message>", oldest first
}

// newFakeEnv returns a machine whose disk has the given segments.
func newFakeEnv(segments ...[]byte) *fakeEnv {
	contents := make(map[string][]byte)
	for i, content := range segments {
		contents[segmentFile("log", uint64(i+1))] = content
	}
	return &fakeEnv{disk: newFakeDisk(contents)}
}

func (e *fakeEnv) Disk() node.Disk { return e.disk }

func (e *fakeEnv) Send(to node.ID, m node.Message) {
	e.sent = append(e.sent, fmt.Sprintf("%d %v", to, m))
}

// everyChoice calls body once for every possible sequence of results from pick.
func everyChoice(body func(pick func(n int) int)) {
	var answers, limits []int
	for {
		asked := 0
		body(func(n int) int {
			if asked == len(answers) {
				answers, limits = append(answers, 0), append(limits, n)
			}
			asked++
			return answers[asked-1]
		})
		// Advance to the next sequence like an odometer, starting with the last choice.
		for len(answers) > 0 && answers[len(answers)-1] == limits[len(limits)-1]-1 {
			answers, limits = answers[:len(answers)-1], limits[:len(limits)-1]
		}
		if len(answers) == 0 {
			return
		}
		answers[len(answers)-1]++
	}
}
