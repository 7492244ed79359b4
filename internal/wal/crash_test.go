package wal

import (
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quorumlab/internal/testing/testflags"
	_ "quorumlab/internal/testing/testgc"
	"quorumlab/node"
)

// promise is a message that acknowledges data as durable. It contains the number of durable log
// records and the durable version of the auxiliary file.
type promise struct{ records, file int }

// machine writes a log and an auxiliary file that is stored in two copies. It tracks which data
// must survive a crash.
type machine struct {
	t        require.TestingT
	env      *fakeEnv
	log      *Log
	records  []string // all appended records that may still exist
	dropped  []int    // total number of records dropped, for each call to Drop
	file     int      // latest version of the auxiliary file
	promised promise  // data that has been acknowledged as durable
}

func newMachine(t require.TestingT) *machine {
	m := &machine{t: t, env: newFakeEnv()}
	m.log, _ = open(t, m.env)
	return m
}

// step executes one letter of a script.
func (m *machine) step(letter byte, record string) {
	switch letter {
	case 'a': // append a record and acknowledge it
		appendAll(m.t, m.log, record)
		m.records = append(m.records, record)
		m.log.Send(1, promise{len(m.records), m.file})
	case 'w': // write the file and acknowledge it
		m.file++
		require.NoError(m.t, m.log.ReplaceCopies("file", []byte(strconv.Itoa(m.file))))
		m.log.Send(1, promise{len(m.records), m.file})
	case 'u': // disable group commit until the next restart
		m.log.SyncEachRecord()
	case 'c':
		m.log.Cut()
	case 'd': // drop all records but the newest
		m.dropped = append(m.dropped, max(0, len(m.records)-1))
		m.log.Drop(uint64(len(m.records)))
	case 'f': // flush
		m.log.Flush()
	case 's': // a sync succeeds
		if len(m.env.disk.syncs) > 0 {
			require.NoError(m.t, m.log.Synced(m.env.disk.endSync(nil), nil))
		}
	case 'e': // a sync fails, so the process stops and restarts
		if len(m.env.disk.syncs) > 0 {
			require.Error(m.t, m.log.Synced(m.env.disk.endSync(node.ErrIO), node.ErrIO))
			m.reboot()
		}
	case 'r': // the process restarts
		m.reboot()
	}
	m.observe()
}

// observe updates m.promised from the acknowledgements that the log has sent.
func (m *machine) observe() {
	for _, s := range m.env.sent {
		var p promise
		_, err := fmt.Sscanf(s, "1 {%d %d}", &p.records, &p.file)
		require.NoError(m.t, err)
		m.promised.records = max(m.promised.records, p.records)
		m.promised.file = max(m.promised.file, p.file)
	}
	m.env.sent = nil
	m.promised.records = max(m.promised.records, int(m.log.Durable()))
	if int(m.log.Appended()) != len(m.records) || m.promised.records > len(m.records) {
		require.Fail(m.t, "wrong record count", "%d records, of which %d acknowledged; the log reports %d appended, %d durable",
			len(m.records), m.promised.records, m.log.Appended(), m.log.Durable())
	}
}

// reboot restarts the process from the current disk contents, and checks that no acknowledged
// data is missing.
func (m *machine) reboot() {
	m.env.disk.syncs = nil
	var found []string
	m.log, found = open(m.t, m.env)
	last := int(m.log.Appended())
	if last < m.promised.records {
		require.Fail(m.t, "an acknowledged record was lost", "%d were acknowledged, found %d: %q", m.promised.records, last, found)
	}
	if last > len(m.records) || !slices.Equal(found, m.records[last-len(found):last]) {
		require.Fail(m.t, "found a record that was never appended", "appended %q, found %q", m.records, found)
	}
	if first := last - len(found); first > 0 && !slices.Contains(m.dropped, first) {
		require.Fail(m.t, "the log must start exactly where a call to Drop ended", "%d dropped, %d missing", m.dropped, first)
	}
	m.records = m.records[:last]

	content, err := m.log.OpenCopies("file")
	if err != nil {
		require.ErrorIs(m.t, err, fs.ErrNotExist)
		content = []byte("0")
	}
	version, err := strconv.Atoi(string(content))
	require.NoError(m.t, err)
	if version < m.promised.file || version > m.file {
		require.Fail(m.t, "the file has the wrong version", "found version %d; written %d, acknowledged %d", version, m.file, m.promised.file)
	}
	m.file = version
}

// crash discards the unsynced data that pick selects, and reboots the machine.
func (m *machine) crash(pick func(n int) int) {
	m.env.disk.crash(pick)
	m.reboot()
}

// run returns a machine that has executed a script, appending distinct records of the given
// length.
func run(t require.TestingT, script string, length int) *machine {
	m := newMachine(t)
	m.continueWith(script, length, 'A')
	return m
}

func (m *machine) continueWith(script string, length int, first byte) {
	for i := range len(script) {
		record := make([]byte, length)
		for j := range record {
			record[j] = first + byte(i)
		}
		m.step(script[i], string(record))
	}
}

// scripts returns all scripts of a given length.
func scripts(letters string, length int) []string {
	all := []string{""}
	for range length {
		var longer []string
		for _, s := range all {
			for _, letter := range letters {
				longer = append(longer, s+string(letter))
			}
		}
		all = longer
	}
	return all
}

// TestEveryCrash runs every short script, including failed syncs and process restarts, and then
// crashes the machine in every possible way.
func TestEveryCrash(t *testing.T) {
	crashes, losses := 0, 0
	for _, script := range scripts("afser", testflags.Amount(3, 5)) {
		everyChoice(func(pick func(n int) int) {
			m := run(t, script, 3)
			before := len(m.records)
			m.crash(pick)
			crashes++
			if len(m.records) < before {
				losses++
			}
		})
	}
	require.Greater(t, crashes, testflags.Amount(300, 1_000))
	require.Greater(t, losses, 100, "many crashes must lose records")
}

// TestEveryCrashWithSegments is like TestEveryCrash, but its scripts also start and drop segments.
func TestEveryCrashWithSegments(t *testing.T) {
	removals := 0
	for _, script := range scripts("acdws", 3) {
		everyChoice(func(pick func(n int) int) {
			m := run(t, "afscafsa"+script+"fsafs", 3)
			if _, ok := m.env.disk.contents()["log.000001"]; !ok {
				removals++
			}
			m.crash(pick)
			m.continueWith("arf", 3, 'a')
			m.crash(func(int) int { return 0 })
		})
	}
	require.Positive(t, removals, "some scripts must remove a segment")
}

// TestEveryCrashAfterRecovery recovers from a crash, appends records that differ from the torn records,
// and then crashes again in every possible way.
func TestEveryCrashAfterRecovery(t *testing.T) {
	for _, first := range []string{"afsaa", "aa"} {
		everyChoice(func(pick func(n int) int) {
			crashed := run(t, first, 3)
			crashed.crash(pick)
			for _, second := range []string{"", "a", "fsa", "af", "afs", "afas"} {
				everyChoice(func(pick func(n int) int) {
					m := *crashed
					m.env = &fakeEnv{disk: crashed.env.disk.clone()}
					m.records = slices.Clone(crashed.records)
					m.reboot()
					m.continueWith(second, 3, 'a')
					m.crash(pick)
				})
			}
		})
	}
}

// TestLongRunsWithCrashes complements the exhaustive tests with random runs that have many
// crashes and many records of different lengths.
func TestLongRunsWithCrashes(t *testing.T) {
	t.Run("grouped", func(t *testing.T) { checkLongRuns(t, false) })
	t.Run("ungrouped", func(t *testing.T) { checkLongRuns(t, true) })
}

func checkLongRuns(t *testing.T, ungrouped bool) {
	rapid.Check(t, func(t *rapid.T) {
		m := newMachine(t)
		pick := func(n int) int { return rapid.IntRange(0, n-1).Draw(t, "pick") }
		for range rapid.IntRange(0, 150).Draw(t, "steps") {
			if ungrouped && m.log.ungrouped == nil {
				m.log.SyncEachRecord()
			}
			if letter := "aaaaafffssssrecdwX"[pick(18)]; letter == 'X' {
				m.crash(pick)
			} else {
				m.step(letter, rapid.StringN(0, 40, 60).Draw(t, "record"))
			}
		}
		m.crash(pick)
	})
}
