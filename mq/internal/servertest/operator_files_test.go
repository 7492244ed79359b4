package servertest

import (
	"bytes"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
)

// So many messages make a snapshot of several files.
const (
	snapshotMessages      = 60
	snapshotMessageLength = 40 << 10
)

// harm changes one file of a folder, which has the right contents before.
type harm func(o *operator, f files, name string, from sources)

// sources are folders to take wrong files from.
type sources struct{ otherServer, otherCluster files }

type namedHarm struct {
	name string
	harm harm
}

// fileShifts has a shift for each harm, and a short one that draws a harm for each kind of file.
func fileShifts() []shift {
	all := []shift{{name: "files", work: func(o *operator) {
		o.pressure = true
		o.harmEveryKind(harms(), 20, 4<<10)
	}}}
	for _, h := range append(harms(), replacements()...) {
		work := func(o *operator) { o.harmEveryKind([]namedHarm{h}, snapshotMessages, snapshotMessageLength) }
		all = append(all, shift{name: h.name, work: work, exhaustive: true})
	}
	return all
}

func harms() []namedHarm {
	return []namedHarm{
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
			// Files of the same length are the most easily mistaken for each other.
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

func replacements() []namedHarm {
	return []namedHarm{
		{"other-server", func(o *operator, f files, name string, from sources) { o.replaceFile(f, name, from.otherServer) }},
		{"other-cluster", func(o *operator, f files, name string, from sources) { o.replaceFile(f, name, from.otherCluster) }},
	}
}

var digits = regexp.MustCompile(`\d+`)

// kindOf returns the name of a file without its numbers.
func kindOf(name string) string { return digits.ReplaceAllString(path.Base(name), "#") }

func (f files) ofKind(kind string) []string {
	return slices.DeleteFunc(f.names(), func(name string) bool { return kindOf(name) != kind })
}

// replaceFile takes a file of the same kind from another folder.
func (o *operator) replaceFile(f files, name string, source files) {
	if alike := source.ofKind(kindOf(name)); len(alike) > 0 {
		f[name] = source[pick(o.r, alike...)]
	}
}

// harmEveryKind harms one file of each kind that a folder has, one after the other.
func (o *operator) harmEveryKind(harms []namedHarm, messages, length int) {
	o.found(messages, length)
	foreign := o.discardCluster()
	o.found(messages, length)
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
		h := pick(o.r, harms...)
		o.try(mistake{name: h.name + " " + kind, folder: func(m *machine, right files) files {
			wrong := maps.Clone(right)
			if names := wrong.ofKind(kind); len(names) > 0 {
				name := pick(o.r, names...)
				fmt.Println("file:", name)
				h.harm(o, wrong, name, sources{folders[m.id%3], foreign[m.id-1]})
			}
			return wrong
		}}, pick(o.r, o.members...))
	}
}

// swapSnapshotFiles swaps two intact files of a snapshot. The others have to repair the server.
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
