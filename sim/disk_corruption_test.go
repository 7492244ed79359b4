package sim

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
)

// TestSectorCorruptionRate checks the probability that a sector is corrupted, and that
// corruption becomes visible only after a crash.
func TestSectorCorruptionRate(t *testing.T) {
	testflags.OnlySlow(t)
	n := 4000 // the running time is quadratic in n
	written := bytes.Repeat([]byte("x"), 4*n)
	for _, kind := range []writeKind{appended, replaced} {
		damaged := func(faults ...Fault) (sectors int) {
			w := New(Config{Seed: 1, Disk: DiskTiming{SectorSize: 4}})
			w.AddServer(idle)
			w.AddServer(idle)
			w.Inject(faults)
			callAt(w, ms, 1, func(env node.Env) {
				if kind == replaced {
					require.NoError(t, env.Disk().Replace("log", written))
				} else {
					require.NoError(t, env.Disk().Append("log", written))
				}
				env.Disk().Sync()
			})
			require.NoError(t, w.Run(2*ms))
			d := &w.machines[0].disk
			require.Equal(t, string(written), read(t, d, "log"))
			exit(w, 1)
			w.Restart(1)
			require.Equal(t, string(written), read(t, d, "log"), "a restarted process must read from the intact cache")
			crashDisk(w)
			left := read(t, d, "log")
			require.Len(t, left, 4*n, "corruption must not change the file's length")
			for i := 0; i < len(left); i += 4 {
				if sector := left[i : i+4]; sector != "xxxx" && sector != "\x00\x00\x00\x00" {
					t.Fatalf("sector %q", sector)
				}
			}
			return w.Stats().DiskDamage
		}
		lost, misdirected := LostWrite{Target: "S1", Probability: 0.1}, MisdirectedWrite{Target: "S1", Probability: 0.2}
		require.Zero(t, damaged())
		require.Zero(t, damaged(LostWrite{Target: "S2", Probability: 1}, MisdirectedWrite{Target: "S2", Probability: 1}))
		requireRate(t, 0.1, damaged(lost), n)
		requireRate(t, 0.2, damaged(misdirected), n)
		requireRate(t, 0.28, damaged(lost, misdirected), n)
		requireRate(t, 0.28, damaged(lost, LostWrite{Span: Between(0, time.Second), Target: All, Probability: 0.2}), n)
	}
}

// TestMisdirectedWrite checks that a write can land on any other sector, in the same file or
// a different one, while the intended sector keeps its old data.
func TestMisdirectedWrite(t *testing.T) {
	found := map[string]bool{}
	for seed := range uint64(200) {
		s := newDiskScript(t, seed, 2)
		require.NoError(t, s.disk.Append("f", []byte("abcd")))
		require.NoError(t, s.disk.Append("g", []byte("efg")))
		s.run("s")
		s.world.Inject(Schedule{MisdirectedWrite{Between(s.world.Now(), 0), "S1", 1, false}})
		require.NoError(t, s.world.Run(s.world.Now()))
		require.NoError(t, s.disk.Append("g", []byte("h")))
		s.disk.Sync()
		require.NoError(t, s.world.Run(time.Second))
		found[shownState(s.disk.durableFiles())] = true
	}
	require.Equal(t, map[string]bool{"f:ghcd g:efg_ ": true, "f:abgh g:efg_ ": true, "f:abcd g:ghg_ ": true}, found)

	w := New(Config{Disk: DiskTiming{SectorSize: 2}}) // there is no other sector to overwrite, so the data is lost
	w.AddServer(idle)
	w.Inject(Schedule{MisdirectedWrite{Between(0, 0), "S1", 1, false}})
	callAt(w, ms, 1, func(env node.Env) {
		require.NoError(t, env.Disk().Append("f", []byte("ab")))
		env.Disk().Sync()
	})
	require.NoError(t, w.Run(time.Second))
	require.Equal(t, []string{"f:__ "}, crashStates(t, w))
}

// TestBitRot checks that one random bit is flipped, even if the machine is down at the time,
// and that the flip becomes visible only after a crash.
func TestBitRot(t *testing.T) {
	flipped := map[int]int{}
	for seed := range uint64(400) {
		w, d := diskWorld(t, seed)
		require.NoError(t, d.Append("f", []byte{0, 0}))
		require.NoError(t, d.Append("g", []byte{0}))
		w.Inject(Schedule{BitRot{Instant: At(10 * ms), Target: "S1"}})
		d.Sync()
		require.NoError(t, w.Run(5*ms))
		if seed%2 == 0 {
			w.Crash(1)
		}
		require.NoError(t, w.Run(20*ms))
		if seed%2 == 1 {
			require.Equal(t, "\x00\x00\x00", read(t, d, "f")+read(t, d, "g"))
			w.Crash(1)
		}
		w.Restart(1)
		count := 0
		for i, b := range []byte(read(t, d, "f") + read(t, d, "g")) {
			for bit := range 8 {
				if b>>bit&1 == 1 {
					flipped[8*i+bit]++
					count++
				}
			}
		}
		require.Equal(t, 1, count)
		require.Equal(t, 1, w.Stats().DiskDamage)
	}
	require.Len(t, flipped, 24, "every bit must be flipped for some seed")
}

func TestBitRotSkipsHealedMachines(t *testing.T) {
	_, _, after := recorded(t, 1, Schedule{Heal{At(60 * ms), "S1"}, BitRot{Instant: At(75 * ms), Target: All}})
	require.Equal(t, "abcdefgh <nil>", after[0].found)
	require.NotEqual(t, "abcdefgh <nil>", after[1].found)
}

// TestStaleFile checks that only the named file keeps its previous version, and that the
// stale version becomes visible after a crash.
func TestStaleFile(t *testing.T) {
	w, d := diskWorld(t, 1)
	replaceBoth := func(content string) {
		for _, name := range []string{"vote-1", "vote-2"} {
			require.NoError(t, d.Replace(name, []byte(content)))
		}
		syncDisk(t, w)
	}
	replaceBoth("old")
	now := w.Now()
	w.Inject(Schedule{StaleFile{Between(now+ms, now+time.Second), "S1", "vote-1"}})
	require.NoError(t, w.Run(now+10*ms))
	require.False(t, w.DiskDamaged(1))
	replaceBoth("new")
	require.True(t, w.DiskDamaged(1))
	require.Equal(t, "new", read(t, d, "vote-1"), "the cache must hold the new version")
	crashDisk(w)
	require.Equal(t, "old", read(t, d, "vote-1"))
	require.Equal(t, "new", read(t, d, "vote-2"))
	require.NoError(t, w.Run(now+2*time.Second))
	replaceBoth("newer")
	crashDisk(w)
	require.Equal(t, "newer", read(t, d, "vote-1"))
}

// TestCorruptionOfSettledDataOnly checks that faults with Settled set corrupt only data that
// was known to be durable before a later append. The latest append and data written by Replace
// must stay intact.
func TestCorruptionOfSettledDataOnly(t *testing.T) {
	lost := LostWrite{Target: "S1", Probability: 1, Settled: true}
	rot := BitRot{Instant: At(900 * ms), Target: "S1", Settled: true}
	for _, test := range []struct {
		name   string
		fault  Fault
		writes []string // one write every 10 ms: "+" appends and "=" replaces; a write is synced unless it ends in ","
		sound  string   // expected content; "_" marks bytes that may be corrupt, and at least one of those must be corrupt
	}{
		{"last append is intact", lost, []string{"+ab", "+cd", "+ef"}, "____ef"},
		{"single append", lost, []string{"+ab"}, "ab"},
		{"not known to be durable", lost, []string{"+ab,", "+cd,", "+ef"}, "abcdef"},
		{"replaced", lost, []string{"=ab", "=cd"}, "cd"},
		{"appends after a replacement", lost, []string{"=ab", "+cd", "+ef"}, "ab__ef"},
		{"bit rot, three appends", rot, []string{"+ab", "+cd", "+ef"}, "____ef"},
		{"bit rot, two appends", rot, []string{"+ab", "+cd"}, "__cd"},
		{"bit rot, single append", rot, []string{"+ab"}, "ab"},
		{"bit rot, replaced file", rot, []string{"=ab"}, "ab"},
		{"misdirected write", MisdirectedWrite{Target: "S1", Probability: 1, Settled: true},
			[]string{"+ab", "+cd", "+ef"}, "____ef"},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := New(Config{Disk: DiskTiming{Sync: Constant(5 * ms), SectorSize: 2}})
			w.AddServer(idle)
			w.Inject(Schedule{test.fault})
			for i, write := range test.writes {
				callAt(w, time.Duration(i+1)*10*ms, 1, func(env node.Env) {
					data := []byte(write[1:3])
					if write[0] == '+' {
						require.NoError(t, env.Disk().Append("f", data))
					} else {
						require.NoError(t, env.Disk().Replace("f", data))
					}
					if len(write) == 3 {
						env.Disk().Sync()
					}
				})
			}
			require.NoError(t, w.Run(time.Second))
			w.Crash(1)
			w.Restart(1)
			found, want := read(t, &w.machines[0].disk, "f"), test.sound
			require.Len(t, found, len(want))
			written := ""
			for _, write := range test.writes {
				if write[0] == '=' {
					written = ""
				}
				written += write[1:3]
			}
			mayDiffer, differs := false, false
			for i := range want {
				if want[i] == '_' {
					mayDiffer = true
					differs = differs || found[i] != written[i]
				} else {
					require.Equal(t, want, want[:i]+found[i:i+1]+want[i+1:], "found %q", found)
				}
			}
			require.Equal(t, mayDiffer, differs, "found %q", found)
			require.Equal(t, mayDiffer, w.Stats().DiskDamage > 0)
		})
	}
}

// TestTruncatedOrRemovedFileHasNoSettledData checks that bit rot with Settled set finds no data
// to corrupt in a file that has been truncated or removed.
func TestTruncatedOrRemovedFileHasNoSettledData(t *testing.T) {
	for want, shrink := range map[string]diskOp{"a": truncate("f", 1), "": remove("f")} {
		w := New(Config{})
		w.AddServer(idle)
		d := &w.machines[0].disk
		for i := range 3 {
			callAt(w, time.Duration(i+1)*10*ms, 1, func(env node.Env) {
				require.NoError(t, env.Disk().Append("f", []byte("ab")))
				env.Disk().Sync()
			})
		}
		callAt(w, 50*ms, 1, func(node.Env) { shrink.do(t, d) })
		w.Inject(Schedule{BitRot{Instant: At(60 * ms), Target: "S1", Settled: true}})
		require.NoError(t, w.Run(55*ms))
		d.lose(func() bool { return true })
		require.NoError(t, w.Run(time.Second))
		require.Equal(t, want, string(d.files["f"].bytes()))
		require.Zero(t, w.Stats().DiskDamage)
	}
}
