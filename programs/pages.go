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

// page is a page of a file, on the device and in the cache. The bytes that a slice lacks are zeros.
// Slices are shared, so their bytes never change.
type page struct{ Durable, Cached []byte }

// write is the content of a page after a write. The device gets whole pages, so a write also carries
// what earlier ones have put there.
type write struct {
	Number  uint64
	Page    int64
	Content []byte
}

func (w write) end() int64 { return w.Page*pageSize + int64(len(w.Content)) }

// padded returns a copy of b with at least the given length.
func padded(b []byte, length int) []byte {
	c := make([]byte, max(len(b), length))
	copy(c, b)
	return c
}

// truncatePage returns what is left of a page in a file of some size.
func truncatePage(b []byte, page, size int64) []byte {
	return slices.Clip(b[:min(max(size-page*pageSize, 0), int64(len(b)))])
}

// zeros is an empty page.
var zeros [pageSize]byte

// sameContent reports whether two pages differ at most in the zeros at their ends.
func sameContent(a, b []byte) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	rest := b[len(a):]
	return bytes.HasPrefix(b, a) && bytes.Equal(rest, zeros[:len(rest)])
}

// page returns a page of a kept file. Call it before the real file changes.
func (d *disk) page(f *inode, number int64) *page {
	if f.Pages[number] == nil {
		var b []byte
		if !f.Mapped && number*pageSize < f.Size { // all pages of a mapped file that had data are known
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

// readBuffer serves all files, because no goroutine waits while it uses it.
var readBuffer [64 * pageSize]byte

// content returns the pages of a kept file from an offset on, by their number. It leaves out pages of
// zeros, because real file systems differ in which of them are holes. Each is valid until the next.
func (d *disk) content(f *inode, from int64) iter.Seq2[int64, []byte] {
	const seekData = 3
	return func(yield func(int64, []byte) bool) {
		for fd := d.descriptor(f); ; from += int64(len(readBuffer)) {
			data, err := syscall.Seek(fd, from, seekData)
			if err != nil {
				return // the rest is empty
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

// loadPages makes the pages with data known, from an offset on.
func (d *disk) loadPages(f *inode, from int64) {
	d.scan(f)
	for number, b := range d.content(f, from) {
		if f.Pages[number] == nil {
			f.setPage(number, slices.Clone(b))
		}
	}
}

// write notes a write to a kept file, before the real file changes.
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

// scan finds what programs have written to a file through memory.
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

// extent is a range of pages: from first up to end, without it.
type extent struct{ first, end int64 }

var wholeFile = extent{0, math.MaxInt64}

func extentOf(offset, length int64) extent {
	return extent{offset / pageSize, wholePages(offset+length) / pageSize}
}

// take removes the writes to some pages, up to a number, from those that wait for the device.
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

// persist makes the writes to some pages durable, up to a number, unless a fault loses them.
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

// persistSome makes about a share of a file's writes durable, when the power fails. The journal has
// only the changes that are lost.
//
// Pages reach the device in any order. But ext4 records a greater length in its journal, after the data:
// so it keeps the beginning of what was appended, and none of it after a change that is lost.
func (d *disk) persistSome(f *inode, fraction float64) {
	if i := slices.IndexFunc(d.Journal, func(c change) bool { return c.File == f.Number && c.Resizes }); i >= 0 {
		f.Writes = slices.DeleteFunc(f.Writes, func(w write) bool { return w.Number > d.Journal[i].Number })
	}
	appended := d.prefix(len(f.Writes), fraction)
	if n := len(f.Writes); n > 1 && fraction > 0 && fraction < 1 && !d.posix {
		appended = 1 + d.random.IntN(n-1) // a torn write is the case that programs get wrong
	}
	for i, w := range f.Writes {
		survives := d.random.Float64() < fraction
		switch {
		case w.end() <= f.Size:
		case !d.posix:
			survives = i < appended && (len(d.Journal) == 0 || w.Number < d.Journal[0].Number)
		case i < appended:
			f.Size = w.end() // with zeros, unless it survives
		}
		if survives {
			f.Pages[w.Page].Durable, f.Size = w.Content, max(f.Size, w.end())
		}
	}
}

// prefix draws how many of n things survive that reach the device in order.
func (d *disk) prefix(n int, fraction float64) int {
	if fraction == 0 || fraction == 1 {
		return n * int(fraction)
	}
	return d.random.IntN(n + 1)
}

// restore gives a real file the content that it has on the device.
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

// hasName reports whether a fault's name of a file, such as "wal" or "db/wal", stands for a path.
func hasName(path, name string) bool {
	return strings.HasSuffix(path, "/"+strings.TrimPrefix(name, "/"))
}

// anyPage draws a page with durable data, of a file with a name or of any. The file is nil if there is none.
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

// keepOldVersion gives a file, on the device only, the content of the file that it replaces.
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
