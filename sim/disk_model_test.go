package sim

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// maxSectors is an upper bound on the number of sectors in any file in these tests.
const maxSectors = 32

// diskModel is a reference implementation of the four crash rules that are documented on the disk
// type. The model treats the creation of a file as a separate operation.
type diskModel struct {
	sectorSize int
	durable    map[string][]byte // nil if the file doesn't exist
	pending    []modelWrite
	syncs      []int // number of pending operations that each sync covers
}

type modelWrite struct {
	diskOp
	offset int
}

func (m *diskModel) write(op diskOp) {
	content := m.visible(op.name)
	if op.kind == appended && content == nil {
		m.pending = append(m.pending, modelWrite{diskOp{kind: created, name: op.name}, 0})
	}
	if op.kind == truncated && op.size >= len(content) {
		return
	}
	m.pending = append(m.pending, modelWrite{op, len(content)})
}

// visible returns a file's content as the process reads it, including all pending writes.
func (m *diskModel) visible(name string) []byte {
	return m.survivor(name, len(m.pending), nil)
}

func (m *diskModel) endSync() {
	if len(m.syncs) == 0 {
		return
	}
	covers := m.syncs[0]
	whole := diskModel{sectorSize: m.sectorSize, durable: m.durable, pending: m.pending[:covers]}
	m.durable = map[string][]byte{"f": whole.visible("f"), "g": whole.visible("g")}
	m.pending = slices.Clone(m.pending[covers:])
	m.syncs = m.syncs[1:]
	for i := range m.syncs {
		m.syncs[i] -= covers
	}
}

// survivor returns a file's content after a crash that preserves the given number of journal
// operations and, in each sector, the given number of appends. If sectors is nil, all appends
// survive.
func (m *diskModel) survivor(name string, journal int, sectors []int) []byte {
	content := slices.Clone(m.durable[name])
	named := true
	var appends [maxSectors]int
	for _, p := range m.pending {
		survives := journal > 0
		if p.kind != appended {
			journal--
		}
		switch {
		case p.name != name:
		case p.kind == appended && named:
			for i, b := range p.data() {
				at := p.offset + i
				s := at / m.sectorSize
				if i == 0 || at%m.sectorSize == 0 {
					appends[s]++
				}
				if sectors != nil && appends[s] > sectors[s] {
					continue
				}
				if at >= len(content) {
					content = append(content, make([]byte, at+1-len(content))...)
				}
				content[at] = b
			}
		case p.kind == appended:
		case !survives:
			named = named && p.kind == truncated
		case p.kind == truncated:
			content = content[:min(p.size, len(content))]
		case p.kind == removed:
			content = nil
		default:
			content = append([]byte{}, p.data()...)
		}
	}
	return content
}

// crash checks that the disk is in a state that the model allows after a crash, and adopts
// that state as the model's durable state.
func (m *diskModel) crash(t *rapid.T, d *disk) {
	left := map[string][]byte{}
	for _, name := range []string{"f", "g"} {
		if content, err := d.Read(name); err == nil {
			left[name] = append([]byte{}, content...)
		}
	}
	if !m.explains(left) {
		require.Fail(t, "the model does not allow this crash state", "durable %q\npending %v\nleft %s", m.durable, m.pending, shown(t, d))
	}
	m.durable, m.pending, m.syncs = left, nil, nil
}

// explains reports whether a crash could leave the given files. It tries every number of
// surviving journal operations. Once that number is fixed, the files are independent.
func (m *diskModel) explains(left map[string][]byte) bool {
	for journal := range len(m.pending) + 1 {
		if m.explainsFile("f", left["f"], journal) && m.explainsFile("g", left["g"], journal) {
			return true
		}
	}
	return false
}

// explainsFile reports whether a crash could leave the given content in one file. It tries
// every number of surviving appends in each sector.
func (m *diskModel) explainsFile(name string, left []byte, journal int) bool {
	var most [3]int // number of appends in each sector
	for _, p := range m.pending {
		if p.kind == appended && p.name == name && p.size > 0 {
			for s := p.offset / m.sectorSize; s <= (p.offset+p.size-1)/m.sectorSize; s++ {
				most[s]++
			}
		}
	}
	for a := range most[0] + 1 {
		for b := range most[1] + 1 {
			for c := range most[2] + 1 {
				found := m.survivor(name, journal, []int{a, b, c})
				if (found == nil) == (left == nil) && bytes.Equal(found, left) {
					return true
				}
			}
		}
	}
	return false
}

// states returns all possible results of a crash. For each number of surviving journal
// operations, it combines the possible contents of the files, which are independent.
func (m *diskModel) states() []string {
	found := map[string]bool{}
	for journal := range len(m.pending) + 1 {
		for f := range m.statesOf("f", journal) {
			for g := range m.statesOf("g", journal) {
				found[f+g] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// statesOf returns the possible contents of one file. For each sector, it tries every
// number of surviving appends.
func (m *diskModel) statesOf(name string, journal int) map[string]bool {
	found := map[string]bool{}
	counts := make([]int, maxSectors)
	used := 0 // number of sectors with appends
	for _, p := range m.pending {
		if p.kind == appended && p.name == name {
			used = max(used, (p.offset+p.size+m.sectorSize-1)/m.sectorSize)
		}
	}
	var try func(sector int)
	try = func(sector int) {
		if sector == used {
			found[shownFile(name, m.survivor(name, journal, counts))] = true
			return
		}
		for counts[sector] = range m.appendsTo(name, sector) + 1 {
			try(sector + 1)
		}
	}
	try(0)
	return found
}

// choices returns the number of sector writes that a crash may either keep or lose. With n
// choices, there are at most 2^n outcomes for each number of surviving journal operations.
func (m *diskModel) choices() (count int) {
	for _, name := range []string{"f", "g"} {
		for sector := range maxSectors {
			count += m.appendsTo(name, sector)
		}
	}
	return count
}

// appendsTo counts the appends to a sector.
func (m *diskModel) appendsTo(name string, sector int) (count int) {
	for _, p := range m.pending {
		first, last := p.offset/m.sectorSize, (p.offset+p.size-1)/m.sectorSize
		if p.kind == appended && p.name == name && p.size > 0 && first <= sector && sector <= last {
			count++
		}
	}
	return count
}

// shownFile describes a file, such as "f:aab_ ". It returns an empty string if the file
// doesn't exist.
func shownFile(name string, content []byte) string {
	if content == nil {
		return ""
	}
	return name + ":" + strings.ReplaceAll(string(content), "\x00", "_") + " "
}

func shownState(files map[string][]byte) (shown string) {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		shown += shownFile(name, files[name])
	}
	return shown
}

// crashStates returns the sorted crash states and checks that there are no duplicates.
func crashStates(t require.TestingT, w *World) []string {
	var found []string
	for files := range w.CrashStates(1) {
		found = append(found, shownState(files))
	}
	slices.Sort(found)
	require.Equal(t, len(found), len(slices.Compact(slices.Clone(found))), "crash states must be unique")
	return found
}

// diskScript applies the same operations to a disk and its model.
type diskScript struct {
	t      require.TestingT
	world  *World
	disk   *disk
	model  diskModel
	letter byte
}

func newDiskScript(t require.TestingT, seed uint64, sectorSize int) *diskScript {
	w := New(Config{Seed: seed, Disk: DiskTiming{Sync: Constant(ms), SectorSize: sectorSize}})
	w.AddServer(idle)
	require.NoError(t, w.Run(0))
	return &diskScript{t: t, world: w, disk: &w.machines[0].disk, letter: 'a',
		model: diskModel{sectorSize: sectorSize, durable: map[string][]byte{}}}
}

// diskSteps lists the letters that a script may contain. See diskScript.do for their meanings.
const diskSteps = "1G3rtxsSwc"

func (s *diskScript) do(step byte) {
	switch step {
	case '1':
		s.write(add("f", s.letter, 1))
	case '3':
		s.write(add("f", s.letter, 3))
	case 'G':
		s.write(add("g", s.letter, 2))
	case 'r':
		s.write(replace("f", s.letter, 3))
	case 't':
		s.write(truncate("f", 1))
	case 'x':
		s.write(remove("f"))
	case 'S': // start a sync
		s.disk.Sync()
		s.model.syncs = append(s.model.syncs, len(s.model.pending))
	case 'w': // complete the oldest sync
		require.NoError(s.t, s.world.Run(s.world.Now()+ms))
		s.model.endSync()
	case 's': // start a sync that covers every write, and complete all syncs
		s.do('S')
		for len(s.model.syncs) > 0 {
			s.do('w')
		}
	case 'c': // the machine loses power
		crashDisk(s.world)
		left := s.disk.durableFiles()
		require.Contains(s.t, s.model.states(), shownState(left))
		s.model.durable, s.model.pending, s.model.syncs = left, nil, nil
	}
}

func (s *diskScript) write(op diskOp) {
	if s.model.visible(op.name) == nil && (op.kind == truncated || op.kind == removed) {
		return
	}
	op.do(s.t, s.disk)
	s.model.write(op)
	s.letter++
}

func (s *diskScript) run(script string) *diskScript {
	for i := range len(script) {
		s.do(script[i])
	}
	return s
}

// allScripts calls do for every script with up to the given number of steps.
func allScripts(steps int, do func(script string)) {
	do("")
	level := []string{""}
	for range steps {
		var next []string
		for _, script := range level {
			for _, step := range diskSteps {
				next = append(next, script+string(step))
			}
		}
		for _, script := range next {
			do(script)
		}
		level = next
	}
}
