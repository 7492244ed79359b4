package sim

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
)

// shown summarises the contents of a disk. For example, "a x100 y12; b" means that file a
// contains 100 x bytes followed by 12 y bytes, and that file b is empty. Zeros appear as "_".
func shown(t require.TestingT, d *disk) string {
	names, err := d.List()
	require.NoError(t, err)
	for i, name := range names {
		content, err := d.Read(name)
		require.NoError(t, err)
		for len(content) > 0 {
			letter := content[0]
			rest := bytes.TrimLeft(content, string(letter))
			names[i] += fmt.Sprintf(" %c%d", max(letter, '_'), len(content)-len(rest))
			content = rest
		}
	}
	return strings.Join(names, "; ")
}

// TestCrashOutcomes lists every state that a crash may leave after each sequence of writes.
// Over many seeds, all of the listed states must occur, and no others.
func TestCrashOutcomes(t *testing.T) {
	testflags.OnlySlow(t)
	tests := []struct {
		name   string
		synced []diskOp
		after  []diskOp
		want   []string
	}{
		{"no unsynced writes", ops(add("a", 'x', 100)), nil,
			[]string{"a x100"}},
		{"an append within a sector", ops(add("a", 'x', 100)), ops(add("a", 'y', 100)),
			[]string{"a x100", "a x100 y100"}},
		{"an append over two sectors", ops(add("a", 'x', 100)), ops(add("a", 'y', 600)),
			[]string{"a x100", "a x100 y412", "a x100 _412 y188", "a x100 y600"}},
		{"two appends within a sector", ops(add("a", 'x', 100)), ops(add("a", 'y', 100), startSync, add("a", 'z', 100)),
			[]string{"a x100", "a x100 y100", "a x100 y100 z100"}},
		{"creations", nil, ops(add("a", 'x', 0), add("b", 'x', 0), add("c", 'x', 0)),
			[]string{"", "a", "a; b", "a; b; c"}},
		{"a creation with content", nil, ops(add("a", 'x', 100)),
			[]string{"", "a", "a x100"}},
		{"a replacement", ops(add("a", 'x', 600)), ops(replace("a", 'y', 700)),
			[]string{"a x600", "a y700"}},
		{"a first replacement", nil, ops(replace("a", 'y', 700)),
			[]string{"", "a y700"}},
		{"an append and a replacement", ops(add("a", 'x', 100)), ops(add("a", 'y', 100), replace("a", 'z', 150)),
			[]string{"a x100", "a x100 y100", "a z150"}},
		{"a replacement and an append", ops(add("a", 'x', 600)), ops(replace("a", 'y', 100), add("a", 'z', 100)),
			[]string{"a x600", "a y100", "a y100 z100"}},
		{"a removal", ops(add("a", 'x', 100)), ops(remove("a")),
			[]string{"a x100", ""}},
		{"a removal and a new file of that name", ops(add("a", 'x', 100)), ops(remove("a"), add("a", 'y', 50)),
			[]string{"a x100", "", "a", "a y50"}},
		{"a truncation", ops(add("a", 'x', 600)), ops(truncate("a", 10)),
			[]string{"a x600", "a x10"}},
		{"a truncation and an append", ops(add("a", 'x', 600)), ops(truncate("a", 500), add("a", 'y', 12)),
			[]string{"a x600", "a x500", "a x500 y12", "a x500 y12 x88"}},
		{"an append and a truncation", ops(add("a", 'x', 100)), ops(add("a", 'y', 100), truncate("a", 150)),
			[]string{"a x100", "a x100 y100", "a x100 y50"}},
		{"multiple files in journal order", ops(add("a", 'x', 100)), ops(replace("b", 'x', 100), remove("a")),
			[]string{"a x100", "a x100; b x100", "b x100"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			var found []string
			for seed := range uint64(200) {
				w, d := diskWorld(t, seed)
				for _, op := range test.synced {
					op.do(t, d)
				}
				syncDisk(t, w)
				for _, op := range test.after {
					op.do(t, d)
				}
				crashDisk(w)
				found = append(found, shown(t, d))
			}
			slices.Sort(found)
			require.ElementsMatch(t, test.want, slices.Compact(found))
		})
	}
}

// diskOp is a disk operation that a process performs.
type diskOp struct {
	kind   writeKind
	name   string
	letter byte
	size   int
	sync   bool
}

var startSync = diskOp{sync: true}

func ops(list ...diskOp) []diskOp { return list }

func add(name string, letter byte, size int) diskOp {
	return diskOp{kind: appended, name: name, letter: letter, size: size}
}

func replace(name string, letter byte, size int) diskOp {
	return diskOp{kind: replaced, name: name, letter: letter, size: size}
}

func truncate(name string, size int) diskOp {
	return diskOp{kind: truncated, name: name, size: size}
}

func remove(name string) diskOp { return diskOp{kind: removed, name: name} }

func (op diskOp) data() []byte { return bytes.Repeat([]byte{op.letter}, op.size) }

func (op diskOp) do(t require.TestingT, d *disk) {
	switch {
	case op.sync:
		d.Sync()
	case op.kind == appended:
		require.NoError(t, d.Append(op.name, op.data()))
	case op.kind == replaced:
		require.NoError(t, d.Replace(op.name, op.data()))
	case op.kind == truncated:
		require.NoError(t, d.Truncate(op.name, op.size))
	case op.kind == removed:
		require.NoError(t, d.Remove(op.name))
	}
}

// TestUnsyncedBytesLost checks that the statistics count the bytes that a crash discards,
// whether it loses all, some or none of an append.
func TestUnsyncedBytesLost(t *testing.T) {
	all, part, none := 0, 0, 0
	for seed := range uint64(200) {
		w, d := diskWorld(t, seed)
		add("a", 'x', 100).do(t, d)
		syncDisk(t, w)
		add("a", 'y', 1000).do(t, d)
		crashDisk(w)
		left := strings.Count(read(t, d, "a"), "y")
		require.Equal(t, 1000-left, w.Stats().UnsyncedBytesLost)
		switch left {
		case 0:
			all++
		case 1000:
			none++
		default:
			part++
		}
	}
	for _, count := range []int{all, part, none} {
		require.Greater(t, count, 20, "each outcome must be common: all lost in %d runs, some in %d, none in %d", all, part, none)
	}
}

// TestCrashOutcomeVariesDeterministically checks that the outcome of a crash depends only on
// the seed, the machine, and how often that machine has crashed or exited before.
func TestCrashOutcomeVariesDeterministically(t *testing.T) {
	testflags.OnlySlow(t)
	left := func(seed uint64, machine, life int, stop func(*World, node.ID)) string {
		w := New(Config{Seed: seed})
		w.AddServer(idle)
		w.AddServer(idle)
		require.NoError(t, w.Run(0))
		id := w.servers[machine].id
		for range life {
			stop(w, id)
			w.Restart(id)
		}
		d := &w.servers[machine].disk
		add("a", 'x', 0).do(t, d)
		d.Sync()
		require.NoError(t, w.Run(w.Now()+ms))
		add("a", 'x', 64*512).do(t, d)
		w.Crash(id)
		w.Restart(id)
		return read(t, d, "a")
	}
	seen := map[string]bool{}
	for seed := range uint64(12) {
		for machine := range 2 {
			for life := range 3 {
				outcome := left(seed, machine, life, (*World).Crash)
				require.Equal(t, outcome, left(seed, machine, life, (*World).Crash))
				require.True(t, outcome == left(seed, machine, life, exit), "an earlier exit must have the same effect as an earlier crash")
				seen[outcome] = true
			}
		}
	}
	// Of the 72 crashes, about a third keep everything and a third keep nothing. Each of the
	// remaining crashes keeps a different subset.
	require.Greater(t, len(seen), 12)
}

// TestRandomCrashesMatchModel performs random writes and crashes, and checks each outcome
// against diskModel. The files that remain must be exactly the result of keeping a prefix of the
// journal operations and, in each sector, a prefix of the appends.
func TestRandomCrashesMatchModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, d := diskWorld(t, rapid.Uint64().Draw(t, "seed"))
		model := diskModel{sectorSize: 512, durable: map[string][]byte{}}
		letter := byte('a')
		for range rapid.IntRange(1, 25).Draw(t, "steps") {
			switch rapid.SampledFrom([]string{"write", "write", "write", "write", "sync", "wait", "exit", "crash"}).Draw(t, "step") {
			case "write":
				letter = 'a' + (letter-'a'+1)%26
				if op, ok := drawWrite(t, d, letter); ok && len(model.pending) < 7 {
					op.do(t, d)
					model.write(op)
				}
			case "sync":
				d.Sync()
				model.syncs = append(model.syncs, len(model.pending))
			case "wait":
				require.NoError(t, w.Run(w.Now()+ms))
				model.endSync()
			case "exit":
				exit(w, 1)
				model.syncs = nil // the device still completes the syncs, but no process is notified
				require.NoError(t, w.Run(w.Now()+time.Second))
				w.Restart(1)
			case "crash":
				crashDisk(w)
				model.crash(t, d)
			}
		}
		crashDisk(w)
		model.crash(t, d)
	})
}

// drawWrite generates a random write. It also reports whether the write is usable, which requires
// that it is valid for the disk's current files and does not make a file too long.
func drawWrite(t *rapid.T, d *disk, letter byte) (op diskOp, ok bool) {
	const longest = 3 * 512
	name := rapid.SampledFrom([]string{"f", "g"}).Draw(t, "name")
	content, err := d.Read(name)
	size := rapid.IntRange(0, 700).Draw(t, "size")
	switch rapid.SampledFrom([]writeKind{appended, appended, appended, replaced, truncated, removed}).Draw(t, "kind") {
	case appended:
		return add(name, letter, size), len(content)+size <= longest
	case replaced:
		return replace(name, letter, size), true
	case truncated:
		return truncate(name, size), err == nil
	default:
		return remove(name), err == nil
	}
}

// TestUnsyncedDataSurvivesExitButNotCrash checks that a restarted process can read the
// unsynced data of its predecessor, but that a crash can still lose that data.
func TestUnsyncedDataSurvivesExitButNotCrash(t *testing.T) {
	lost := 0
	for seed := range uint64(50) {
		w, d := diskWorld(t, seed)
		callAt(w, ms, 1, func(env node.Env) {
			add("a", 'x', 100).do(t, d)
			env.Disk().Sync()
			env.Exit(nil) // before the sync completes
		})
		w.At(2*ms, func() { w.Restart(1) })
		require.NoError(t, w.Run(10*ms))
		require.Equal(t, "a x100", shown(t, d))
		crashDisk(w)
		if shown(t, d) != "a x100" {
			lost++
		}
	}
	require.NotZero(t, lost)
}

// TestCrashStatesMatchModel compares CrashStates with diskModel for every short script.
func TestCrashStatesMatchModel(t *testing.T) {
	testflags.OnlySlow(t)
	scripts, states, most := 0, 0, 0
	length, count := 3, 1111
	if testflags.Slow() {
		length, count = 4, 11111
	}
	allScripts(length, func(script string) {
		s := newDiskScript(t, uint64(scripts), 2).run(script)
		want := s.model.states()
		if got := crashStates(t, s.world); !slices.Equal(want, got) {
			require.Equal(t, want, got, script)
		}
		scripts++
		states += len(want)
		most = max(most, len(want))
	})
	require.Equal(t, count, scripts)
	require.Greater(t, states, (length-1)*scripts, "the scripts must produce multiple crash states on average")
	require.Greater(t, most, 5*length)
}

// TestCrashStatesOfLongScripts compares CrashStates with diskModel for random scripts that
// are too long to enumerate.
func TestCrashStatesOfLongScripts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newDiskScript(t, rapid.Uint64().Draw(t, "seed"), rapid.IntRange(1, 5).Draw(t, "sector size"))
		for _, step := range rapid.SliceOfN(rapid.SampledFrom([]byte(diskSteps)), 5, 25).Draw(t, "steps") {
			if len(s.model.pending) == 6 || s.model.choices() > 7 || len(s.model.visible("f")) > 12 || len(s.model.visible("g")) > 12 {
				s.run("sx") // to keep the number of crash states small
			}
			s.do(step)
		}
		require.Equal(t, s.model.states(), crashStates(t, s.world))
	})
}

// TestRandomCrashesReachEveryState checks that random crashes produce only states that the
// model allows, and produce all of them over many seeds. See diskScript for the script syntax.
func TestRandomCrashesReachEveryState(t *testing.T) {
	testflags.OnlySlow(t)
	for _, script := range []string{"", "1", "3", "33", "1s1S1", "GsGs", "3srx", "s3t1", "3st1r", "rsx1", "31G", "G1rx3", "3sS1w3"} {
		want := newDiskScript(t, 1, 2).run(script).model.states()
		left := map[string]bool{}
		for seed := uint64(0); seed < 500 || seed < 5000 && len(left) < len(want); seed++ {
			s := newDiskScript(t, seed, 2).run(script)
			crashDisk(s.world)
			left[shownState(s.disk.durableFiles())] = true
		}
		require.Equal(t, want, slices.Sorted(maps.Keys(left)), script)
	}
}

// TestCrashStatesInOrder checks that the first state contains only durable data, that the last
// state contains every write, and that iterating over the states doesn't change the world.
func TestCrashStatesInOrder(t *testing.T) {
	s := newDiskScript(t, 1, 2).run("3s3")
	print := s.world.Fingerprint()
	var found []string
	for range 2 {
		found = nil
		for files := range s.world.CrashStates(1) {
			found = append(found, shownState(files))
			for _, content := range files {
				clear(content) // the caller may modify the returned content
			}
		}
	}
	require.Equal(t, []string{"f:aaa ", "f:aaa_bb ", "f:aaab ", "f:aaabbb "}, found)
	require.Equal(t, "aaabbb", read(t, s.disk, "f"))
	require.Equal(t, print, s.world.Fingerprint())
	for range s.world.CrashStates(1) {
		break // the iteration may end early
	}
}

func TestCrashStatesAreBounded(t *testing.T) {
	testflags.OnlySlow(t)
	s := newDiskScript(t, 1, 1)
	w := s.world
	require.NoError(t, s.disk.Append("f", make([]byte, 9))) // this gives ten states, plus one in which the file is never created
	require.Len(t, crashStates(t, w), 11, "written zeros and lost bytes must produce the same state")
	require.NoError(t, s.disk.Append("f", make([]byte, 7)))
	require.PanicsWithValue(t, "sim: more than 65536 possible crash states for S1", func() {
		for range w.CrashStates(1) {
		}
	})
	require.PanicsWithValue(t, "sim: there is no machine 2", func() { w.CrashStates(2) })
}

// ExampleWorld_CrashStates lists the states that a crash may leave if the second half
// of a file was never synced.
func ExampleWorld_CrashStates() {
	w := New(Config{Disk: DiskTiming{SectorSize: 4}})
	id := w.AddServer(probing(func(p *probe) {
		p.start = func() {
			p.env.Disk().Append("log", []byte("safe"))
			p.env.Disk().Sync()
		}
		p.synced = func(node.Sync, error) { p.env.Disk().Append("log", []byte("riskyend")) }
	}))
	w.Run(time.Second)
	for files := range w.CrashStates(id) {
		fmt.Printf("%q\n", files["log"])
	}
	// Output:
	// "safe"
	// "safe\x00\x00\x00\x00yend"
	// "saferisk"
	// "saferiskyend"
}
