//go:build linux

package programs_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/programs"
	"quorumlab/sim"
)

var errNoResult = errors.New("the last incarnation did not return a result")

// inMachine performs one run of the given length, and calls main each time that a server starts.
// The test's result is the last value that main returned on S1.
func inMachine(t *testing.T, c programs.Cluster, length time.Duration, faults sim.Schedule, main func(*programs.Machine) error) {
	slow(t)
	result := errNoResult
	c.Servers, c.Seeds, c.Settle, c.Duration = max(c.Servers, 1), 1, time.Second, length
	c.Clients = []lab.Load{{Calls: []lab.Call{{At: time.Second, Number: 1}}}}
	c.Faults = func(*rand.Rand, int) sim.Schedule { return faults }
	c.Main = func(m *programs.Machine) error {
		if err := main(m); m.Number() == 1 {
			result = err
		}
		select {}
	}
	c.Step = func(*programs.Machine, *rand.Rand) error { return nil }
	c.Check = func(*programs.Machine) error { return result }
	programs.Test(t, c)
}

// crashes returns a schedule that crashes S1 once per second.
func crashes(count int) (all sim.Schedule) {
	for i := range time.Duration(count) {
		all = append(all, sim.Crash{Span: sim.Between((i+1)*time.Second-time.Millisecond, (i+1)*time.Second), Target: "S1"})
	}
	return all
}

// put writes a file in which each letter of text fills one page.
func put(name, text string, flags int) *os.File {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|flags, 0o644)
	for _, letter := range []byte(text) {
		_, err = f.Write(slices.Repeat([]byte{letter}, 4096))
	}
	if err != nil {
		panic(err)
	}
	return f
}

// content is the inverse of put. It returns "0" for a page of zeros and "-" for a missing file.
func content(name string) (text string) {
	b, err := os.ReadFile(name)
	if err != nil {
		return "-"
	}
	for page := range slices.Chunk(b, 4096) {
		if slices.Min(page) != slices.Max(page) {
			page[0] = '?'
		}
		text += string(cmp.Or(page[0], '0'))
	}
	return text
}

func syncFolder() {
	folder, _ := os.Open(".")
	folder.Sync()
}

func mapped(f *os.File, flags uintptr) {
	b, _ := syscall.Mmap(int(f.Fd()), 0, 4096, syscall.PROT_WRITE, syscall.MAP_SHARED)
	copy(b, slices.Repeat([]byte("n"), 4096))
	syscall.Syscall(syscall.SYS_MSYNC, uintptr(unsafe.Pointer(&b[0])), 4096, flags)
}

// durability lists the possible contents of the files f and g after a power failure. Initially,
// f contains "o" and g does not exist.
var durability = []struct {
	name        string
	do          func()
	ext4, posix string
}{
	{"create", func() { put("g", "n", 0) }, "o,- o, o,n", "o,- o, o,n o,0"},
	{"create and sync", func() { put("g", "n", 0).Sync() }, "o,n", "o,- o,n"},
	{"sync the directory too", func() { put("g", "n", 0).Sync(); syncFolder() }, "o,n", "o,n"},
	{"sync only the directory", func() { put("g", "n", 0); syncFolder() }, "o, o,n", "o, o,n o,0"},
	{"append", func() { put("f", "ab", os.O_APPEND) }, "o,- oa,- oab,-", "o,- oa,- oab,- o0,- o0b,- oa0,- o00,-"},
	{"replace without a sync", func() { put("g", "n", 0); os.Rename("g", "f") }, "o,- o, o,n n,-", "o,- o, o,n o,0 n,- ,- 0,-"},
	{"replace", func() { put("g", "n", 0).Sync(); os.Rename("g", "f") }, "o,n n,-", "o,- o,n n,-"},
	{"remove", func() { os.Remove("f") }, "o,- -,-", "o,- -,-"},
	{"remove, and sync another file", func() { os.Remove("f"); put("g", "n", 0).Sync() }, "-,n", "o,- o,n -,- -,n"},
	{"truncate and write", func() { put("f", "n", os.O_TRUNC).Close() }, "o,- ,- n,-", "o,- ,- n,- 0,-"},
	{"overwrite with O_DSYNC", func() { put("f", "a", 0); put("f", "n", syscall.O_DSYNC) }, "n,-", "n,-"},
	{"sync_file_range", func() { syscall.SyncFileRange(int(put("f", "n", 0).Fd()), 0, 0, 7) }, "o,- n,-", "o,- n,-"},
	{"msync", func() { mapped(put("f", "", 0), syscall.MS_SYNC) }, "n,-", "n,-"},
	{"msync without waiting", func() { mapped(put("f", "", 0), syscall.MS_ASYNC) }, "o,- n,-", "o,- n,-"},
	{"fdatasync of an overwrite", func() { put("g", "", 0); syscall.Fdatasync(int(put("f", "n", 0).Fd())) }, "n,- n,", "n,- n,"},
}

// Power failures must produce exactly the states that the file system allows.
func TestStatesAfterPowerFailure(t *testing.T) {
	const tries = 250
	for _, c := range durability {
		for _, posix := range []bool{false, true} {
			t.Run(fmt.Sprint(c.name, " ", posix), func(t *testing.T) {
				if posix && c.name != "create and sync" {
					testflags.OnlyExhaustive(t)
				}
				seen, wanted := make(map[string]bool), strings.Fields(c.ext4)
				if posix {
					wanted = strings.Fields(c.posix)
				}
				inMachine(t, programs.Cluster{POSIX: posix}, time.Second, crashes(min(10*len(wanted)*len(wanted), tries)), func(*programs.Machine) error {
					if content("used") != "-" {
						seen[content("f")+","+content("g")] = true
					}
					os.Remove("g")
					put("f", "o", os.O_TRUNC).Close()
					put("used", "", 0).Close()
					syscall.Sync()
					c.do()
					return want(fmt.Sprint(slices.Sorted(maps.Keys(seen))), fmt.Sprint(slices.Sorted(slices.Values(wanted))))
				})
			})
		}
	}
}

// This test makes random file system calls after a sync. A power failure that loses all
// unsynced data must restore the synced state, regardless of the state that the previous
// power failure left.
func TestPowerFailureUndoesUnsyncedChanges(t *testing.T) {
	check := func(t *testing.T, posix bool) {
		var faults sim.Schedule
		for i := range time.Duration(120) {
			start := i*time.Second + time.Second/2
			faults = append(faults, sim.CrashPoint{
				Span: sim.Between(start, start+time.Second/2), Target: "S1", Length: sim.Duration(time.Second), By: []sim.Interruption{sim.ByTotalLoss, sim.ByPower}[i%2],
			})
		}
		life, synced, differs := 0, "", error(nil)
		inMachine(t, programs.Cluster{POSIX: posix}, time.Second, faults, func(*programs.Machine) error {
			folder := fmt.Sprint("/data/", (life-1)/4, "/x")
			if life%2 == 1 {
				differs = cmp.Or(differs, want(tree(folder), synced))
			}
			if life++; life > len(faults) {
				return differs
			}
			folder = fmt.Sprint("/data/", (life-1)/4, "/x")
			os.MkdirAll(folder, 0o755)
			r := rand.New(rand.NewPCG(uint64(life), 0))
			fileCalls(r, folder, true)
			syscall.Sync()
			synced = tree(folder)
			fileCalls(r, folder, life%2 == 0)
			time.Sleep(600 * time.Millisecond)
			os.Mkdir(fmt.Sprint("/tmp/", life), 0o755) // the injected crash happens at this call
			return errNoResult
		})
	}
	t.Run("POSIX", func(t *testing.T) { check(t, true) })
	t.Run("ext4", func(t *testing.T) {
		testflags.OnlyExhaustive(t)
		check(t, false)
	})
}

// TestDiskCorruption injects a disk fault during the first half second, while the program is replacing
// a file, and checks the file's contents after a power failure.
func TestDiskCorruption(t *testing.T) {
	span := sim.Between(100*time.Millisecond, 500*time.Millisecond)
	for _, c := range []struct {
		fault  sim.Fault
		wanted string
	}{
		{sim.SlowDisk{Span: span, Target: "S1", Factor: 2}, "n"},
		{sim.BitRot{Instant: sim.At(500 * time.Millisecond), Target: "S1", File: "f"}, "?"},
		{sim.BitRot{Instant: sim.At(time.Second - time.Microsecond), Target: "S1"}, "?"},
		{sim.LostWrite{Span: span, Target: "S1", Probability: 1}, "0"},
		{sim.MisdirectedWrite{Span: span, Target: "S1", Probability: 1}, "0"},
		{sim.StaleFile{Span: span, Target: "S1", File: "f"}, "o"},
		{sim.FailedSync{Span: span, Target: "S1"}, ""},
		{sim.Wipe{Span: sim.Between(800*time.Millisecond, 900*time.Millisecond), Target: "S1"}, "-"},
	} {
		t.Run(c.fault.Kind(), func(t *testing.T) {
			first := true
			inMachine(t, programs.Cluster{}, time.Second, append(crashes(1), c.fault), func(*programs.Machine) error {
				if !first {
					return want(content("f"), c.wanted)
				}
				first = false
				put("f", "o", 0).Sync()
				time.Sleep(200 * time.Millisecond)
				g := put("g", "n", 0)
				os.Rename("g", "f")
				g.Sync()
				time.Sleep(400 * time.Millisecond)
				syscall.Sync()
				if content("f") != "n" {
					panic("the corruption must not be visible through the page cache")
				}
				return errNoResult
			})
		})
	}
}

// Data that is rewritten after a failed sync must be durable, and a crash must release file locks.
func TestRewriteAfterFailedSyncIsDurable(t *testing.T) {
	faults := append(crashes(1), sim.FailedSync{Span: sim.Between(0, 100*time.Millisecond), Target: "S1"})
	inMachine(t, programs.Cluster{}, time.Second, faults, func(*programs.Machine) error {
		folder, err := syscall.Open(".", syscall.O_RDONLY, 0)
		if err = errors.Join(err, syscall.Flock(folder, syscall.LOCK_EX|syscall.LOCK_NB)); content("f") != "-" {
			return errors.Join(err, want(content("f"), "n"))
		}
		put("f", "a", 0).Sync()
		time.Sleep(200 * time.Millisecond)
		put("f", "n", 0).Sync()
		return errNoResult
	})
}

// This test covers behaviour that TestLikeLinux cannot compare with a real machine.
func TestModificationTimesAndErrorCodes(t *testing.T) {
	full := sim.Schedule{sim.FullDisk{Span: sim.Between(2*time.Second, 3*time.Second), Target: "S1"}}
	inMachine(t, programs.Cluster{}, time.Second, full, func(*programs.Machine) error {
		f, old := put("f", "o", 0), time.Date(1990, 1, 1, 0, 0, 0, 0, time.UTC)
		created, _ := f.Stat()
		time.Sleep(2500 * time.Millisecond)
		f.WriteAt([]byte("n"), 0)
		written, _ := f.Stat()
		os.Chtimes("f", old, old)
		set, _ := f.Stat()
		socket, _ := net.Dial("udp", "s1:9")
		_, tooLong := socket.Write(make([]byte, 100_000))
		ctx, cancel := context.WithTimeout(context.Background(), time.Microsecond)
		defer cancel()
		_, late := new(net.Dialer).DialContext(ctx, "tcp", "c1:9")
		return errors.Join(want(written.ModTime().Sub(created.ModTime()).Round(time.Millisecond), 2500*time.Millisecond), want(set.ModTime().UTC(), old),
			is(syscall.Fallocate(int(f.Fd()), 0, 0, 1<<20), syscall.ENOSPC), is(os.Mkdir("d", 0o755), syscall.ENOSPC),
			is(tooLong, syscall.EMSGSIZE), is(late, context.DeadlineExceeded))
	})
}

// TestClockDrift sleeps on S1, whose clock runs at half speed, and measures the real time on S2.
func TestClockDrift(t *testing.T) {
	drift := sim.Schedule{sim.ClockDrift{Span: sim.Between(0, 10*time.Second), Target: "S1", Rate: -0.5}}
	var realSeconds int
	inMachine(t, programs.Cluster{Servers: 2}, time.Second, drift, func(m *programs.Machine) error {
		for ; m.Number() == 2; realSeconds++ {
			time.Sleep(time.Second)
		}
		time.Sleep(time.Millisecond)
		start := time.Now()
		time.Sleep(2 * time.Second)
		<-time.Tick(2 * time.Second)
		wall := time.Now().Round(0).Sub(start.Round(0))
		return errors.Join(want(time.Since(start).Round(time.Millisecond), 4*time.Second), want(wall.Round(time.Millisecond), 4*time.Second), want(realSeconds, 8))
	})
}

// Programs can see the real files in the module under test. Their changes to those files must be
// invisible to other machines and must not reach the real file system.
func TestRealFilesAreNotModified(t *testing.T) {
	slow(t)
	const variable = "PROGRAMS_TEST_REAL"
	if os.Getenv(variable) == "" {
		folder, err := os.MkdirTemp("testdata", "real")
		require.NoError(t, err)
		t.Cleanup(func() { os.RemoveAll(folder) })
		folder, err = filepath.Abs(folder)
		require.NoError(t, err)
		for name := range strings.SplitSeq("abcdefgh", "") {
			put(filepath.Join(folder, name), "o", 0).Close()
		}
		t.Setenv(variable, folder)
		before := tree(folder)
		defer func() {
			assert.Equal(t, before, tree(folder))
			info, err := os.Stat(folder + "/f")
			require.NoError(t, err)
			assert.NotZero(t, info.Mode().Perm())
		}()
	}
	real := os.Getenv(variable)
	inMachine(t, programs.Cluster{Servers: 2}, time.Second, nil, func(m *programs.Machine) error {
		if m.Number() == 2 {
			put("../shared", "n", 0)
			return os.RemoveAll(real)
		}
		time.Sleep(time.Millisecond)
		folder, err := syscall.Open(real, syscall.O_RDONLY, 0)
		readOnly, failed := os.Open(real + "/f")
		err = errors.Join(err, failed, want(content(real+"/a"), "o"), os.Remove(real+"/a"), os.Truncate("../../../.."+real+"/b", 0), os.Symlink(real, "link"),
			os.Rename("link/c", "link/new"), syscall.Unlinkat(folder, "d"), os.Link(real+"/e", "hard"), readOnly.Chmod(0),
			os.Remove("../programs/testdata/"+filepath.Base(real)+"/g"), syscall.Fchdir(folder), os.Truncate("h", 0), os.Chdir(m.Folder()))
		put("hard", "n", 0)
		var seen []string
		for _, name := range []string{"a", "b", "c", "new", "d", "e", "g", "h"} {
			seen = append(seen, content(real+"/"+name))
		}
		return errors.Join(err, want(strings.Join(seen, ","), "-,,-,o,-,n,-,"), want(content("../shared"), "-"))
	})
}
