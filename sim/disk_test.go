package sim

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quorumlab/node"
)

// diskWorld returns a world with one running machine, and its disk.
func diskWorld(t require.TestingT, seed uint64) (*World, *disk) {
	w := New(Config{Seed: seed, Disk: DiskTiming{Sync: Constant(ms)}})
	w.AddServer(idle)
	require.NoError(t, w.Run(0))
	return w, &w.machines[0].disk
}

// crashDisk crashes and reboots S1, the machine that owns the disk.
func crashDisk(w *World) {
	w.Crash(1)
	w.Restart(1)
}

// syncDisk makes all writes durable.
func syncDisk(t require.TestingT, w *World) {
	w.machines[0].disk.Sync()
	require.NoError(t, w.Run(w.Now()+time.Hour))
}

func read(t require.TestingT, d *disk, name string) string {
	content, err := d.Read(name)
	if errors.Is(err, fs.ErrNotExist) {
		return "(none)"
	}
	require.NoError(t, err)
	return string(content)
}

func TestDisk(t *testing.T) {
	_, d := diskWorld(t, 1)
	names, err := d.List()
	require.NoError(t, err)
	require.Empty(t, names)
	_, err = d.Read("log")
	require.ErrorIs(t, err, fs.ErrNotExist)
	require.ErrorIs(t, d.Truncate("log", 0), fs.ErrNotExist)
	require.ErrorIs(t, d.Remove("log"), fs.ErrNotExist)

	require.NoError(t, d.Append("log", []byte("one")))
	require.NoError(t, d.Append("log", []byte("two")))
	require.NoError(t, d.Append("empty", nil))
	require.NoError(t, d.Replace("a snapshot", []byte("state")))
	names, err = d.List()
	require.NoError(t, err)
	require.Equal(t, []string{"a snapshot", "empty", "log"}, names)
	require.Equal(t, "onetwo", read(t, d, "log"))
	require.Equal(t, "", read(t, d, "empty"))

	require.NoError(t, d.Truncate("log", 4))
	require.Equal(t, "onet", read(t, d, "log"))
	require.NoError(t, d.Truncate("log", 99))
	require.Equal(t, "onet", read(t, d, "log"), "truncating beyond the end must have no effect")
	require.NoError(t, d.Append("log", []byte("hree")))
	require.Equal(t, "onethree", read(t, d, "log"))

	require.NoError(t, d.Replace("a snapshot", []byte("new")))
	require.Equal(t, "new", read(t, d, "a snapshot"))
	require.NoError(t, d.Remove("a snapshot"))
	require.Equal(t, "(none)", read(t, d, "a snapshot"))
	require.NoError(t, d.Append("a snapshot", []byte("anew")))
	require.Equal(t, "anew", read(t, d, "a snapshot"))
}

// TestDiskMatchesMapModel checks that the files that a process reads match a map-based model,
// across syncs and process restarts. Slices that the disk returns must never change, and the caller
// may reuse slices that it has passed to the disk.
func TestDiskMatchesMapModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, d := diskWorld(t, 1)
		want := map[string]string{}
		type handedOut struct{ content, copy []byte }
		var out []handedOut
		name := rapid.SampledFrom([]string{"a", "b"})
		data := rapid.SliceOfN(rapid.Byte(), 0, 20)
		scribble := func(data []byte) {
			for i := range data {
				data[i] ^= 0xff
			}
		}
		requireErr := func(exists bool, err error) {
			if exists {
				require.NoError(t, err)
			} else {
				require.ErrorIs(t, err, fs.ErrNotExist)
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"append": func(t *rapid.T) {
				name, data := name.Draw(t, "name"), data.Draw(t, "data")
				want[name] += string(data)
				require.NoError(t, d.Append(name, data))
				scribble(data)
			},
			"replace": func(t *rapid.T) {
				name, data := name.Draw(t, "name"), data.Draw(t, "data")
				want[name] = string(data)
				require.NoError(t, d.Replace(name, data))
				scribble(data)
			},
			"truncate": func(t *rapid.T) {
				name, size := name.Draw(t, "name"), rapid.IntRange(0, 40).Draw(t, "size")
				content, exists := want[name]
				requireErr(exists, d.Truncate(name, size))
				if exists {
					want[name] = content[:min(size, len(content))]
				}
			},
			"remove": func(t *rapid.T) {
				name := name.Draw(t, "name")
				_, exists := want[name]
				requireErr(exists, d.Remove(name))
				delete(want, name)
			},
			"sync": func(t *rapid.T) { d.Sync() },
			"wait": func(t *rapid.T) { require.NoError(t, w.Run(w.Now()+1500*us)) },
			"exit": func(t *rapid.T) { exit(w, 1); w.Restart(1) },
			"crash with all synced": func(t *rapid.T) {
				syncDisk(t, w)
				crashDisk(w)
			},
			"": func(t *rapid.T) {
				names, err := d.List()
				require.NoError(t, err)
				require.Len(t, names, len(want))
				require.True(t, slices.IsSorted(names))
				for _, name := range names {
					content, err := d.Read(name)
					require.NoError(t, err)
					require.Equal(t, want[name], string(content))
					out = append(out, handedOut{content, slices.Clone(content)})
				}
			},
		})
		for _, o := range out {
			require.True(t, bytes.Equal(o.copy, o.content), "a slice returned by Read must never change")
		}
	})
}

// TestSyncsCompleteInOrder checks that the device performs syncs sequentially, and that each
// sync takes the configured time.
func TestSyncsCompleteInOrder(t *testing.T) {
	var ended []string
	w := New(Config{Seed: 1, Disk: DiskTiming{Sync: Constant(10 * ms)}})
	id := w.AddServer(probing(func(p *probe) {
		p.synced = func(s node.Sync, err error) { ended = append(ended, fmt.Sprint(s, " ", p.env.Now(), " ", err)) }
	}))
	for _, at := range []time.Duration{0, 5 * ms, 5 * ms, 50 * ms} {
		callAt(w, at, id, func(env node.Env) { env.Disk().Sync() })
	}
	require.NoError(t, w.Run(time.Second))
	require.Equal(t, []string{"1 10ms <nil>", "2 20ms <nil>", "3 30ms <nil>", "4 60ms <nil>"}, ended)
	require.Equal(t, 4, w.Stats().Syncs)
}

// TestSimultaneousSyncsCompleteInOrder shuffles the events of syncs that complete at the same
// instant. Whenever a sync completes, the data that it covers must be durable.
func TestSimultaneousSyncsCompleteInOrder(t *testing.T) {
	for seed := range uint64(20) {
		var ended []node.Sync
		w := New(Config{Seed: seed, ShuffleTies: true})
		id := w.AddServer(probing(func(p *probe) {
			p.synced = func(s node.Sync, err error) {
				ended = append(ended, s)
				require.Len(t, w.machines[0].disk.pending, 5-int(s))
			}
		}))
		callAt(w, ms, id, func(env node.Env) {
			for i := range 5 {
				require.NoError(t, env.Disk().Replace("f", []byte{byte(i)}))
				require.EqualValues(t, i+1, env.Disk().Sync())
			}
		})
		require.NoError(t, w.Run(time.Second))
		require.Equal(t, []node.Sync{1, 2, 3, 4, 5}, ended)
	}
}

// TestDataIsDurableOnlyAfterSyncCompletes crashes a machine just before and after each sync
// completes. A sync must not cover writes that were issued after it started.
func TestDataIsDurableOnlyAfterSyncCompletes(t *testing.T) {
	tests := []struct {
		crash time.Duration
		least string // content that survives every crash
	}{
		{500 * us, "0"}, {999 * us, "0"}, {1001 * us, "0a"}, {1999 * us, "0a"}, {2001 * us, "0ab"},
	}
	for _, test := range tests {
		shortest := "0abc"
		for seed := range uint64(50) {
			w, d := diskWorld(t, seed)
			require.NoError(t, d.Append("log", []byte("0")))
			syncDisk(t, w)
			start := w.Now()
			for _, data := range []string{"a", "b", "c"} {
				require.NoError(t, d.Append("log", []byte(data)))
				if data != "c" {
					d.Sync()
				}
			}
			require.NoError(t, w.Run(start+test.crash))
			crashDisk(w)
			left := read(t, d, "log")
			if len(left) < len(shortest) {
				shortest = left
			}
		}
		require.Equal(t, test.least, shortest, "crash after %v", test.crash)
	}
}

// TestPendingSyncIsNotReportedAfterRestart checks that a restarted process isn't notified of
// its predecessor's sync, and that sync numbers keep increasing. The device abandons the pending
// sync in a crash, but completes it if only the process exits.
func TestPendingSyncIsNotReportedAfterRestart(t *testing.T) {
	tests := []struct {
		end  func(w *World)
		want string
	}{
		{func(w *World) { w.Crash(1) }, "2 at 16ms"},
		{func(w *World) { exit(w, 1) }, "2 at 20ms"},
	}
	for _, test := range tests {
		var ended []string
		w := New(Config{Seed: 1, Disk: DiskTiming{Sync: Constant(10 * ms)}})
		w.AddServer(probing(func(p *probe) {
			p.start = func() { p.env.Disk().Sync() }
			p.synced = func(s node.Sync, err error) { ended = append(ended, fmt.Sprint(s, " at ", p.env.Now())) }
		}))
		w.At(5*ms, func() { test.end(w) })
		w.At(6*ms, func() { w.Restart(1) })
		require.NoError(t, w.Run(time.Second))
		require.Equal(t, []string{test.want}, ended)
	}
}

// TestSyncCompletesWhileWorkerIsBusy checks that synced data is durable even if the machine
// crashes before its handler is notified.
func TestSyncCompletesWhileWorkerIsBusy(t *testing.T) {
	for seed := range uint64(20) {
		w := New(Config{Seed: seed, CPU: CPU{PerMessage: Constant(10 * ms)}})
		id := w.AddServer(probing(func(p *probe) {
			p.receive = func(node.ID, node.Message) {
				require.NoError(t, p.env.Disk().Append("log", []byte("safe")))
				p.env.Disk().Sync()
			}
			p.synced = func(node.Sync, error) { t.Error("the sync must not be reported after the crash") }
		}))
		trace := observed(w)
		callAt(w, 0, id, func(env node.Env) { env.Send(id, "go") })
		w.At(5*ms, func() { w.Crash(id); w.Restart(id) })
		require.NoError(t, w.Run(time.Second))
		require.Equal(t, "safe", read(t, &w.machines[0].disk, "log"))
		require.Empty(t, trace.of(Synced))
		require.Zero(t, w.Stats().Syncs, "a sync that was never reported must not be counted")
	}
}

func TestWriteSplitsAtSectorBoundaries(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.IntRange(1, 9).Draw(t, "size")
		offset := rapid.IntRange(0, 3*size).Draw(t, "offset")
		data := rapid.SliceOfN(rapid.Byte(), 0, 3*size).Draw(t, "data")
		var together []byte
		for piece := range (write{kind: appended, file: &file{}, offset: offset, data: data}).sectors(size) {
			require.NotEmpty(t, piece.data)
			require.Equal(t, offset+len(together), piece.offset)
			require.Equal(t, piece.offset/size, (piece.offset+len(piece.data)-1)/size, "a piece must lie within one sector")
			together = append(together, piece.data...)
		}
		require.True(t, bytes.Equal(data, together))
	})
}

// TestLoadDisk loads each crash state of one machine onto a new machine and boots it.
func TestLoadDisk(t *testing.T) {
	s := newDiskScript(t, 1, 2).run("3sG1")
	booted := []string{}
	for files := range s.world.CrashStates(1) {
		w := New(Config{Seed: 1})
		id := w.AddServer(probing(func(p *probe) {
			p.start = func() {
				names, err := p.env.Disk().List()
				require.NoError(t, err)
				require.Equal(t, slices.Sorted(maps.Keys(files)), names)
				state := map[string][]byte{}
				for _, name := range names {
					state[name], err = p.env.Disk().Read(name)
					require.NoError(t, err)
				}
				booted = append(booted, shownState(state))
			}
		}))
		w.LoadDisk(id, files)
		for _, content := range files {
			clear(content) // LoadDisk must have copied the content
		}
		require.NoError(t, w.Run(ms))
		require.PanicsWithValue(t, "sim: LoadDisk: S1 is running", func() { w.LoadDisk(id, nil) })
		w.Crash(id)
		require.Equal(t, booted[len(booted)-1:], crashStates(t, w), "loaded files must be durable")
		w.LoadDisk(id, nil)
		require.Equal(t, []string{""}, crashStates(t, w), "LoadDisk must replace the existing files")
	}
	slices.Sort(booted)
	require.Equal(t, s.model.states(), booted)
}

// TestBootTimeIncludesDiskRead checks that booting takes time after a crash, but not after an
// exit, because the operating system still has the files in its cache. It also covers a second
// crash or restart during the boot.
func TestBootTimeIncludesDiskRead(t *testing.T) {
	tests := []struct {
		name   string
		script func(w *World)
		want   []time.Duration // start times, excluding the initial start
	}{
		{"crash", func(w *World) { w.Crash(1); w.Restart(1) }, []time.Duration{2 * time.Second}},
		{"exit", func(w *World) { exit(w, 1); w.Restart(1) }, []time.Duration{time.Second}},
		{"exit and crash", func(w *World) { exit(w, 1); w.Crash(1); w.Restart(1) }, []time.Duration{2 * time.Second}},
		{"restarted twice", func(w *World) { w.Crash(1); w.Restart(1); w.Restart(1) }, []time.Duration{2 * time.Second}},
		{"crash while booting", func(w *World) {
			w.Crash(1)
			w.Restart(1)
			w.At(1500*ms, func() { w.Crash(1) })
			w.At(1600*ms, func() { w.Restart(1) })
		}, []time.Duration{2600 * ms}},
		{"stays down", func(w *World) { w.Crash(1); w.Restart(1); w.Crash(1) }, nil},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := New(Config{Seed: 1, Disk: DiskTiming{ReadRate: 1000}})
			w.AddServer(idle)
			trace := observed(w)
			callAt(w, 0, 1, func(env node.Env) {
				require.NoError(t, env.Disk().Append("f", make([]byte, 600)))
				require.NoError(t, env.Disk().Append("g", make([]byte, 400)))
				env.Disk().Sync()
			})
			w.At(time.Second, func() { test.script(w) })
			require.NoError(t, w.Run(10*time.Second))
			require.Equal(t, test.want, append([]time.Duration(nil), trace.times(Started)[1:]...))
			require.Equal(t, test.want != nil, w.Handler(1) != nil)
		})
	}
}

func TestMessagesToBootingMachineAreDropped(t *testing.T) {
	w := New(Config{Seed: 1, Disk: DiskTiming{ReadRate: 1}})
	w.AddServer(idle)
	w.LoadDisk(1, map[string][]byte{"f": []byte("ab")})
	client := w.AddClient(idle)
	trace := observed(w)
	for _, at := range []time.Duration{time.Second, 3 * time.Second} {
		callAt(w, at, client, func(env node.Env) { env.Send(1, "x") })
	}
	require.NoError(t, w.Run(time.Second))
	require.Panics(t, func() { w.LoadDisk(1, nil) })
	require.NoError(t, w.Run(5*time.Second))
	require.Equal(t, []time.Duration{time.Second}, trace.times(Dropped))
	require.Equal(t, []time.Duration{3 * time.Second}, trace.times(Delivered))
}

func TestDiskTimingValidate(t *testing.T) {
	for want, timing := range map[string]DiskTiming{
		"disk: sync: ":                        {Sync: Uniform(2, 1)},
		"disk: read rate: -1 is negative":     {ReadRate: -1},
		"disk: sector size: -512 is negative": {SectorSize: -512},
	} {
		require.ErrorContains(t, Config{Disk: timing}.Validate(), want)
	}
	require.NoError(t, Config{Disk: DiskTiming{Constant(ms), 100, 4096}}.Validate())
}

// TestDiskDoesNotAllocate checks that appends and syncs allocate memory only for file content.
func TestDiskDoesNotAllocate(t *testing.T) {
	w, d := diskWorld(t, 1)
	record := make([]byte, 100)
	failed := 0
	step := func() {
		for range 2 {
			if d.Append("log", record) != nil {
				failed++
			}
		}
		d.Sync()
		w.steps(1<<62, 2)
	}
	for range 10 {
		step()
	}
	require.Zero(t, testing.AllocsPerRun(1000, step))
	require.Zero(t, failed)
	require.Empty(t, d.pending)
}

func BenchmarkAppendAndSync(b *testing.B) {
	w, d := diskWorld(b, 1)
	record := make([]byte, 100)
	n := 0
	b.ReportAllocs()
	for b.Loop() {
		if n++; n%5000 == 0 {
			d.Replace("log", nil)
		}
		d.Append("log", record)
		d.Append("log", record)
		d.Sync()
		w.steps(1<<62, 1)
	}
}
