package servertest

import (
	"bytes"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
)

// This many messages of this size produce a snapshot with multiple files.
const (
	snapshotMessages      = 60
	snapshotMessageLength = 40 << 10
)

// fileFault corrupts or replaces one file in an otherwise intact data directory.
type fileFault func(o *operator, f files, name string, from sources)

// sources holds data directories from which to take foreign files.
type sources struct{ otherServer, otherCluster files }

type namedFileFault struct {
	name      string
	fileFault fileFault
}

// fileScenarios returns one scenario for each file fault, and a short scenario that applies a random
// fault to each kind of file.
func fileScenarios() []operatorScenario {
	all := []operatorScenario{{name: "files", work: func(o *operator) {
		o.pressure = true
		o.corruptEveryKind(fileFaults(), 20, 4<<10)
	}}}
	for _, h := range append(fileFaults(), replacements()...) {
		work := func(o *operator) { o.corruptEveryKind([]namedFileFault{h}, snapshotMessages, snapshotMessageLength) }
		all = append(all, operatorScenario{name: h.name, work: work, exhaustive: true})
	}
	return all
}

func fileFaults() []namedFileFault {
	return []namedFileFault{
		{"damage", func(o *operator, f files, name string, _ sources) {
			if used := len(bytes.TrimRight(f[name], "\x00")); used > 0 {
				f[name] = bytes.Clone(f[name])
				f[name][pick(o.r, 0, o.r.IntN(used), used-1)] ^= 1 << o.r.IntN(8)
			}
		}},
		{"shorten", func(o *operator, f files, name string, _ sources) {
			f[name] = f[name][:o.r.IntN(max(1, len(bytes.TrimRight(f[name], "\x00"))))]
		}},
		{"remove", func(_ *operator, f files, name string, _ sources) { delete(f, name) }},
		{"swap-alike", func(o *operator, f files, name string, _ sources) {
			// Files of similar length are the most likely to be mistaken for each other.
			others := slices.DeleteFunc(f.names(), func(other string) bool { return bytes.Equal(f[other], f[name]) })
			distance := func(other string) int { return max(len(f[other])-len(f[name]), len(f[name])-len(f[other])) }
			other := slices.MinFunc(others, func(a, b string) int { return distance(a) - distance(b) })
			f[name], f[other] = f[other], f[name]
		}},
		{"swap-any", func(o *operator, f files, name string, _ sources) {
			other := pick(o.r, f.names()...)
			f[name], f[other] = f[other], f[name]
		}},
	}
}

func replacements() []namedFileFault {
	return []namedFileFault{
		{"other-server", func(o *operator, f files, name string, from sources) { o.replaceFile(f, name, from.otherServer) }},
		{"other-cluster", func(o *operator, f files, name string, from sources) { o.replaceFile(f, name, from.otherCluster) }},
	}
}

var digits = regexp.MustCompile(`\d+`)

// kindOf returns a file's base name with each number replaced by "#".
func kindOf(name string) string { return digits.ReplaceAllString(path.Base(name), "#") }

func (f files) ofKind(kind string) []string {
	return slices.DeleteFunc(f.names(), func(name string) bool { return kindOf(name) != kind })
}

// replaceFile replaces a file with one of the same kind from another data directory.
func (o *operator) replaceFile(f files, name string, source files) {
	if alike := source.ofKind(kindOf(name)); len(alike) > 0 {
		f[name] = source[pick(o.r, alike...)]
	}
}

// corruptEveryKind applies a fault to one file of each kind in the data directory, one kind at a time.
func (o *operator) corruptEveryKind(fileFaults []namedFileFault, messages, length int) {
	o.bootstrap(messages, length)
	foreign := o.discardCluster()
	o.bootstrap(messages, length)
	kinds := make(map[string]bool)
	o.stop(o.members...)
	var folders []files
	for _, m := range o.members {
		folders = append(folders, m.backup())
		for name := range folders[m.id-1] {
			kinds[kindOf(name)] = true
		}
	}
	o.start(o.members...)
	if !kinds[o.protocol+"-snapshot~#"] {
		o.fail("Something Is Checked", "the snapshot has only one file")
	}
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		h := pick(o.r, fileFaults...)
		o.try(mistake{name: h.name + " " + kind, folder: func(m *machine, right files) files {
			wrong := maps.Clone(right)
			if names := wrong.ofKind(kind); len(names) > 0 {
				name := pick(o.r, names...)
				fmt.Println("file:", name)
				h.fileFault(o, wrong, name, sources{folders[m.id%3], foreign[m.id-1]})
			}
			return wrong
		}}, pick(o.r, o.members...))
	}
}

// swapSnapshotFiles swaps two intact snapshot files. The other servers must repair this server.
func (o *operator) swapSnapshotFiles(m *machine) {
	o.announce("two files of the snapshot are swapped")
	o.stop(m)
	f := m.backup()
	parts := f.ofKind(o.protocol + "-snapshot~#")
	if len(parts) < 2 {
		o.fail("Something Is Checked", "the snapshot has the files %v", parts)
	}
	slices.SortStableFunc(parts, func(a, b string) int { return len(f[b]) - len(f[a]) })
	f[parts[0]], f[parts[1]] = f[parts[1]], f[parts[0]]
	m.restore(f)
	o.start(m)
	o.checkServer(m)
}
