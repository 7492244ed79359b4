//go:build quorumlab

package programs

import (
	"bytes"
	"io/fs"
	"iter"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

const pageSize = 4096

// page holds the durable and cached contents of one page of a file. A slice shorter than a page is
// implicitly padded with zeros. The slices are shared, so their existing bytes must never be
// modified.
type page struct{ Durable, Cached []byte }

// write records the contents of a page after a write. The device writes whole pages, so Content
// also includes the data from earlier writes to the same page.
type write struct {
	Number  uint64
	Page    int64
	Content []byte
}

func (w write) end() int64 { return w.Page*pageSize + int64(len(w.Content)) }

// padded returns a copy of b, padded with zeros to at least the given length.
func padded(b []byte, length int) []byte {
	c := make([]byte, max(len(b), length))
	copy(c, b)
	return c
}

// truncatePage returns the part of a page that remains after its file is truncated to the given
// size.
func truncatePage(b []byte, page, size int64) []byte {
	return slices.Clip(b[:min(max(size-page*pageSize, 0), int64(len(b)))])
}

// zeros is a page filled with zeros.
var zeros [pageSize]byte

// sameContent reports whether two pages are equal, ignoring trailing zeros.
func sameContent(a, b []byte) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	rest := b[len(a):]
	return bytes.HasPrefix(b, a) && bytes.Equal(rest, zeros[:len(rest)])
}

// page returns the durable and cached contents of one page of f, reading the page from the real
// file if it is not yet tracked. It must be called before the real file is modified.
func (d *disk) page(f *inode, number int64) *page {
	if f.Pages[number] == nil {
		var b []byte
		if !f.Mapped && number*pageSize < f.Size { // every non-empty page of a mapped file is already loaded
			b = make([]byte, pageSize)
			n, err := syscall.Pread(d.descriptor(f), b, number*pageSize)
			must(err)
			b = b[:n]
		}
		f.setPage(number, b)
	}
	return f.Pages[number]
}

func (ino *inode) setPage(number int64, b []byte) {
	if ino.Pages == nil {
		ino.Pages = make(map[int64]*page)
	}
	ino.Pages[number] = &page{b, b}
}

// readBuffer is shared by all files, which is safe because no goroutine blocks while using it.
var readBuffer [64 * pageSize]byte

// content iterates over the page numbers and contents of the real file behind f, starting at a byte
// offset. It skips pages that contain only zeros, because real file systems differ in which of
// these they store as holes. Each slice is valid only until the next iteration.
func (d *disk) content(f *inode, from int64) iter.Seq2[int64, []byte] {
	const seekData = 3
	return func(yield func(int64, []byte) bool) {
		for fd := d.descriptor(f); ; from += int64(len(readBuffer)) {
			data, err := syscall.Seek(fd, from, seekData)
			if err != nil {
				return // the rest of the file is a hole
			}
			from = data / pageSize * pageSize
			n, err := syscall.Pread(fd, readBuffer[:], from)
			must(err)
			number := from / pageSize
			for b := range slices.Chunk(readBuffer[:n], pageSize) {
				if !bytes.Equal(b, zeros[:len(b)]) && !yield(number, b) {
					return
				}
				number++
			}
		}
	}
}

// loadPages loads every non-empty page of a file, starting at a byte offset.
func (d *disk) loadPages(f *inode, from int64) {
	d.scan(f)
	for number, b := range d.content(f, from) {
		if f.Pages[number] == nil {
			f.setPage(number, slices.Clone(b))
		}
	}
}

// write records a write to f in the simulated page cache, as not yet durable. It must be called
// before the real file is modified.
func (d *disk) write(f *inode, data []byte, offset int64) {
	for len(data) > 0 {
		number, at := offset/pageSize, int(offset%pageSize)
		p, n := d.page(f, number), min(len(data), pageSize-at)
		if at == len(p.Cached) {
			p.Cached = append(p.Cached, data[:n]...)
		} else {
			p.Cached = padded(p.Cached, at+n)
			copy(p.Cached[at:], data[:n])
		}
		f.Writes = append(f.Writes, write{d.next(), number, p.Cached})
		data, offset = data[n:], offset+int64(n)
	}
}

// scan detects the changes that programs have made to a file through memory mappings, and records
// them as writes.
func (d *disk) scan(f *inode) {
	if !f.Mapped {
		return
	}
	var changed []write
	hasData := make(map[int64]bool, len(f.Pages))
	for number, b := range d.content(f, 0) {
		hasData[number] = true
		if !sameContent(d.page(f, number).Cached, b) {
			changed = append(changed, write{Page: number, Content: slices.Clone(b)})
		}
	}
	for number, p := range f.Pages {
		if !hasData[number] && !sameContent(p.Cached, nil) {
			changed = append(changed, write{Page: number})
		}
	}
	slices.SortFunc(changed, func(a, b write) int { return int(a.Page - b.Page) })
	for _, w := range changed {
		w.Number, f.Pages[w.Page].Cached = d.next(), w.Content
		f.Writes = append(f.Writes, w)
	}
}

// extent is the half-open range of page numbers [first, end).
type extent struct{ first, end int64 }

var wholeFile = extent{0, math.MaxInt64}

func extentOf(offset, length int64) extent {
	return extent{offset / pageSize, wholePages(offset+length) / pageSize}
}

// take removes and returns the pending writes to the given pages, up to and including sequence
// number last.
func (ino *inode) take(pages extent, last uint64) (taken []write) {
	ino.Writes = slices.DeleteFunc(ino.Writes, func(w write) bool {
		covered := w.Number <= last && w.Page >= pages.first && w.Page < pages.end
		if covered {
			taken = append(taken, w)
		}
		return covered
	})
	return taken
}

// persist makes the pending writes to the given pages durable, up to and including sequence number
// last. Disk faults may lose or misdirect individual writes.
func (d *disk) persist(f *inode, pages extent, last uint64) {
	for _, w := range f.take(pages, last) {
		f.Size = max(f.Size, w.end())
		switch {
		case d.fails(d.state.LostWrite):
		case d.fails(d.state.Misdirected):
			if other, number := d.anyPage(""); other != nil && (other != f || number != w.Page) {
				d.page(other, number).Durable = slices.Clip(w.Content)
			}
		default:
			f.Pages[w.Page].Durable = w.Content
		}
	}
	if len(f.Writes) > 0 || f.Mapped {
		return
	}
	for number, p := range f.Pages {
		if bytes.Equal(p.Durable, p.Cached) {
			delete(f.Pages, number)
		}
	}
}

// persistSome makes roughly the given fraction of a file's pending writes durable during a power
// failure. At this point, the journal must contain only the changes that will be lost.
//
// Pages reach the device in any order. However, ext4 journals an increase in file size only after
// writing the data, so it keeps a prefix of the appended data, and nothing that was appended after
// a lost change.
func (d *disk) persistSome(f *inode, fraction float64) {
	if i := slices.IndexFunc(d.Journal, func(c change) bool { return c.File == f.Number && c.Resizes }); i >= 0 {
		f.Writes = slices.DeleteFunc(f.Writes, func(w write) bool { return w.Number > d.Journal[i].Number })
	}
	appended := d.prefix(len(f.Writes), fraction)
	if n := len(f.Writes); n > 1 && fraction > 0 && fraction < 1 && !d.posix {
		appended = 1 + d.random.IntN(n-1) // favour torn writes, which programs often mishandle
	}
	for i, w := range f.Writes {
		survives := d.random.Float64() < fraction
		switch {
		case w.end() <= f.Size:
		case !d.posix:
			survives = i < appended && (len(d.Journal) == 0 || w.Number < d.Journal[0].Number)
		case i < appended:
			f.Size = w.end() // the file grows, but contains zeros unless the write survives
		}
		if survives {
			f.Pages[w.Page].Durable, f.Size = w.Content, max(f.Size, w.end())
		}
	}
}

// prefix randomly chooses how many of n ordered updates survive a power failure.
func (d *disk) prefix(n int, fraction float64) int {
	if fraction == 0 || fraction == 1 {
		return n * int(fraction)
	}
	return d.random.IntN(n + 1)
}

// restore resets a real file to its durable contents.
func (d *disk) restore(f *inode) {
	if f.Kept && f.is(syscall.S_IFREG) && f.Origin == "" {
		fd := d.descriptor(f)
		for number, p := range f.Pages {
			if !sameContent(p.Durable, p.Cached) {
				_, err := syscall.Pwrite(fd, padded(p.Durable, pageSize), number*pageSize)
				must(err)
			}
		}
		must(syscall.Ftruncate(fd, f.Size))
	}
	f.Pages = nil
	f.Writes = nil
	f.Mapped = false
	f.Emptied = false
}

// hasName reports whether a path matches the file name in a fault, such as "wal" or "db/wal".
func hasName(path, name string) bool {
	return strings.HasSuffix(path, "/"+strings.TrimPrefix(name, "/"))
}

// anyPage chooses a random page that contains durable data. If name is not empty, it considers only
// files with that name. The returned file is nil if there is no such page.
func (d *disk) anyPage(name string) (file *inode, number int64) {
	count := 0
	must(filepath.WalkDir(d.root, func(path string, _ fs.DirEntry, _ error) error {
		if f := d.at(path); f.is(syscall.S_IFREG) && f.Kept && (name == "" || hasName(path, name)) {
			for n := range d.content(f, 0) {
				if n*pageSize >= f.Size {
					break
				}
				count++
				if d.random.IntN(count) == 0 {
					file, number = f, n
				}
			}
		}
		return nil
	}))
	return file, number
}

// keepOldVersion simulates a stale file: it sets the durable contents of f to those of the file
// that f replaces, and leaves the cached contents unchanged.
func (d *disk) keepOldVersion(f, old *inode) {
	d.loadPages(f, 0)
	d.loadPages(old, 0)
	for _, p := range f.Pages {
		p.Durable = nil
	}
	for number, p := range old.Pages {
		d.page(f, number).Durable = slices.Clip(p.Durable)
	}
	f.Size, f.Writes = old.Size, nil
}
