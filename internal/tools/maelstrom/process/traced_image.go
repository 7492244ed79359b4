//go:build linux && amd64

package process

// This file accesses the memory of a traced process. Clock reads would account for two thirds of
// all ptrace stops, so we patch the process's private copy of the vDSO with a clock_gettime that
// reads the virtual time from a word that the supervisor updates.

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

var le = binary.LittleEndian

// prepareImage replaces the vDSO clock and the random bytes that the kernel provides to a newly
// executed program.
func (p *traced) prepareImage(t *thread) {
	t.release()
	t.getRegisters()
	at := t.regs.Rsp + 8*(t.word(t.regs.Rsp)+2) // skip the arguments
	for t.word(at) != 0 {                       // skip the environment
		at += 8
	}
	const randomBytes, fileName, vdso = 25, 31, 33 // see getauxval(3)
	var base uint64
	for at += 8; t.word(at) != 0; at += 16 {
		switch value := t.word(at + 8); t.word(at) {
		case vdso:
			base = value
		case fileName: // the file name is followed by eight unused bytes at the top of the stack
			name := t.get(value, unix.PathMax)
			t.clock = (value + uint64(bytes.IndexByte(name, 0))) | 4095 - 7
		case randomBytes:
			p.putRandom(t, value, 16)
		}
	}
	t.stored = -1
	if base != 0 {
		if err := t.replaceVDSO(base); err != nil {
			p.err = fmt.Errorf("tracing: replacing the clock: %w", err)
		}
	}
	// Make standard input non-blocking for Go programs, which then wait in epoll while their sysmon
	// thread sleeps. That halves the number of ptrace stops.
	t.isGo = isGoProgram(t.pid)
	if t.isGo != p.nonblocking {
		p.nonblocking = t.isGo
		unix.SetNonblock(p.stdinReader, t.isGo)
	}
}

func isGoProgram(pid int) bool {
	program, err := elf.Open(fmt.Sprintf("/proc/%d/exe", pid))
	if err != nil {
		return false
	}
	defer program.Close()
	return program.Section(".go.buildinfo") != nil
}

func (t *thread) replaceVDSO(base uint64) error {
	systemCall := func(number uint32) []byte { return append(le.AppendUint32([]byte{0xb8}, number), 0x0f, 0x05, 0xc3) }
	replacements := map[string][]byte{
		"__vdso_clock_gettime": append(le.AppendUint64([]byte{0x48, 0xb9}, t.clock), // mov rcx, clock
			// do not advance the clock for CPU time reads; see readClock
			0x83, 0xff, unix.CLOCK_PROCESS_CPUTIME_ID, 0x74, 0x07,
			0x48, 0x81, 0x01, byte(clockCost&0xff), byte(clockCost>>8), 0, 0, // add [rcx], clockCost
			0x48, 0x8b, 0x01, 0x31, 0xd2, 0xb9, 0x00, 0xca, 0x9a, 0x3b, 0x48, 0xf7, 0xf1, // [rcx] / 1e9
			0x48, 0x89, 0x06, 0x48, 0x89, 0x56, 0x08, 0x31, 0xc0, 0xc3), // store seconds and nanoseconds, and return 0
		"__vdso_gettimeofday": systemCall(unix.SYS_GETTIMEOFDAY),
		"__vdso_time":         systemCall(unix.SYS_TIME),
		"__vdso_getrandom":    {0x48, 0xc7, 0xc0, 0xda, 0xff, 0xff, 0xff, 0xc3}, // return -ENOSYS
	}
	header := t.get(base, 64)
	free := le.Uint64(header[0x28:]) // reuse the section headers, which a running program does not need
	library, err := elf.NewFile(bytes.NewReader(t.get(base, free+64*uint64(le.Uint16(header[0x3c:])))))
	if err != nil {
		return err
	}
	symbols, err := library.DynamicSymbols()
	for _, s := range symbols {
		if code, found := replacements[s.Name]; found && err == nil {
			if _, err = unix.PtracePokeText(t.tid, uintptr(base+free), code); err == nil {
				jump := le.AppendUint32([]byte{0xe9}, uint32(free-s.Value-5))
				_, err = unix.PtracePokeText(t.tid, uintptr(base+s.Value), jump)
			}
			free += uint64(len(code))
		}
	}
	return err
}

// loadClock reads the virtual clock back from the process, which advances it on every vDSO clock
// read.
func (p *traced) loadClock(t *thread) {
	t.stored = time.Duration(t.word(t.clock)) - epoch
	p.now = max(p.now, t.stored)
}

func (p *traced) storeClock(t *thread) {
	if t.stored != p.now {
		t.stored = p.now
		t.put(t.clock, int64(epoch+p.now))
	}
}

// get reads n bytes from the thread's memory. As in the other accessors, an invalid address reads
// as zeros, and writes to it are ignored.

func (t *thread) get(at, n uint64) []byte {
	b := make([]byte, n)
	t.transfer(unix.SYS_PROCESS_VM_READV, at, b)
	return b
}

func (t *thread) word(at uint64) uint64 {
	t.scratch = [8]byte{}
	t.transfer(unix.SYS_PROCESS_VM_READV, at, t.scratch[:])
	return le.Uint64(t.scratch[:])
}

func (t *thread) word32(at uint64) uint32 { return le.Uint32(t.get(at, 4)) }

// put writes a fixed-size value, or a slice of such values, to the thread's memory.
func (t *thread) put(at uint64, value any) {
	b, _ := binary.Append(t.scratch[:0], le, value)
	t.transfer(unix.SYS_PROCESS_VM_WRITEV, at, b)
}

// transfer copies bytes to or from the thread's memory. It bypasses Go's scheduler for speed,
// because the clock is transferred at every ptrace stop.
func (t *thread) transfer(call uintptr, at uint64, b []byte) {
	if len(b) == 0 || at == 0 {
		return
	}
	ours := unix.Iovec{Base: &b[0], Len: uint64(len(b))}
	theirs := unix.RemoteIovec{Base: uintptr(at), Len: len(b)}
	unix.RawSyscall6(call, uintptr(t.tid), uintptr(unsafe.Pointer(&ours)), 1, uintptr(unsafe.Pointer(&theirs)), 1, 0)
}

// putRandom writes up to n random bytes to the thread's memory, and returns the number of bytes
// written.
func (p *traced) putRandom(t *thread, at, n uint64) int64 {
	b := make([]byte, min(n, 1<<20))
	p.random.Read(b)
	t.put(at, b)
	return int64(len(b))
}
