package programs

import (
	"bytes"
	"debug/elf"
	"fmt"
	"regexp"
	"sync"
	"time"

	"quorumlab/node"
)

// Package lab proves with some seeds that runs are reproducible: it makes two runs side by side, and
// compares their worlds. Here, the processes of such a pair are compared, because they know which
// goroutine did something else.

// pair is two processes that make the same run.
type pair struct {
	mu      sync.Mutex
	both    bool
	started bool
	ahead   *process
	rest    []batch    // what only the process ahead has done
	stuck   *earlyExit // of the first one that was stuck
}

// pairs finds processes of a test that make the same run. The key is the text of the run.
type pairs struct {
	mu    sync.Mutex
	alone map[string]*pair
}

// join returns the pair for a process that has not started yet.
func (ps *pairs) join(run string) *pair {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if first := ps.alone[run]; first != nil {
		delete(ps.alone, run)
		first.mu.Lock()
		defer first.mu.Unlock()
		first.both = !first.started
		if first.both {
			return first
		}
	}
	if ps.alone == nil {
		ps.alone = make(map[string]*pair)
	}
	p := &pair{}
	ps.alone[run] = p
	return p
}

// leave forgets a pair whose run has ended.
func (ps *pairs) leave(run string, pr *pair) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.alone[run] == pr {
		delete(ps.alone, run)
	}
}

// compare compares what a process did with what the other one did.
func (p *pair) compare(proc *process, d batch) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.started = true
	if !p.both {
		return nil
	}
	if len(p.rest) == 0 {
		p.ahead = proc
	}
	if p.ahead == proc {
		p.rest = append(p.rest, d)
		return nil
	}
	other := p.rest[0]
	p.rest = p.rest[1:]
	for i := range max(len(d.All), len(other.All)) {
		found := &difference{at: [2]time.Duration{other.At, d.At}, binary: proc.binaryOf}
		if i < len(other.All) {
			found.records[0] = other.All[i]
		}
		if i < len(d.All) {
			found.records[1] = d.All[i]
		}
		if a, b := found.records[0], found.records[1]; other.At != d.At || !a.equals(b) {
			return found
		}
	}
	return nil
}

// explain returns the same text for both processes if both are stuck: they are interrupted at
// different places of the same loop.
func (p *pair) explain(e *earlyExit) *earlyExit {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.both || !e.stuck {
		return e
	}
	if p.stuck == nil {
		p.stuck = e
	}
	return p.stuck
}

// equals ignores the goroutine.
func (r record) equals(other record) bool {
	return r.Kind == other.Kind && r.Life == other.Life && r.ID == other.ID && r.Number == other.Number && bytes.Equal(r.Data, other.Data)
}

// difference is the first difference between two runs that should be the same.
type difference struct {
	at      [2]time.Duration
	records [2]record // Kind is 0 if the program did nothing
	binary  func(machine node.ID) string
}

func (d *difference) Error() string { return "the programs are not deterministic" }

// describe says which goroutines did what. The functions find the machine of a life, and its name.
func (d *difference) describe(machine func(incarnation int32) node.ID, name func(node.ID) string) string {
	text := d.Error() + ". Of two runs with the same seed,"
	for i, r := range d.records {
		if r.Kind == 0 {
			text += fmt.Sprintf("\n  one does nothing more at %v", d.at[i])
			continue
		}
		text += fmt.Sprintf("\n  one does this on %s at %v: %v\n    in goroutine %d, which began with %s", name(machine(r.Life)), d.at[i], r, r.Goroutine, functionAt(d.binary(machine(r.Life)), r.Function))
	}
	return text + "\nMemory addresses differ between runs. Does that goroutine range over a map whose keys are pointers or channels? Then sort them, or use numbers as keys."
}

// functionAt returns the name of the function that begins at an address.
func functionAt(binary string, address uint64) string {
	if f, err := elf.Open(binary); err == nil {
		defer f.Close()
		symbols, _ := f.Symbols()
		for _, s := range symbols {
			if s.Value == address && elf.ST_TYPE(s.Info) == elf.STT_FUNC {
				return s.Name
			}
		}
	}
	return "an unknown function"
}

// addresses matches where memory is, and the arguments in a stack trace that may be stale. Linux
// maps files at random addresses, and what a test does before its run moves the heap.
var addresses = regexp.MustCompile(`\b0x(c[0-9a-f]{9}\b\??|7[0-9a-f]{11}\b\??|[0-9a-f]+\?)`)

// withoutAddresses returns a text that is the same in each run of a seed.
func withoutAddresses(text []byte) []byte {
	if !bytes.Contains(text, []byte("0x")) {
		return text
	}
	return addresses.ReplaceAll(text, []byte("0x…"))
}
