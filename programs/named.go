package programs

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/worlds/hosts"
	"quorumlab/node"
	"quorumlab/sim"
)

// Named lists programs by their host names. A name has small letters, digits and hyphens. Faults and
// replay files call the machines S1, S2, ... in the order of the names; see [Named.Target].
type Named map[string]Program

// Program is what one machine runs, or several. See [Command] and [Func].
type Program struct {
	versions []version
	times    int
	numbered bool // Times was called
}

// version is a main package or a function.
type version struct {
	pkg       string
	args, env []string
	moreArgs  []func(*Machine) []string
	main      func(*Machine) error
}

// Command is a main package with its arguments. Each life of a machine is a process of its own, so it
// has its own package variables.
//
// The package is a folder that begins with a dot, such as "./cmd/db" or that of another module; an
// import path; or an import path with a version, such as "example.com/db/cmd/db@v1.2.0". In the
// arguments, {name}, {number} and {address} stand for those of the [Machine]; [Program.Args] computes
// other arguments. The package is compiled with the go line and the GODEBUG defaults of its own module.
func Command(pkg string, args ...string) Program {
	return Program{versions: []version{{pkg: pkg, args: slices.Clone(args)}}}
}

// Func is a function like Main in [Cluster]. All functions and clients of a run share one process, and
// so the variables of packages.
func Func(main func(m *Machine) error) Program { return Program{versions: []version{{main: main}}} }

// Times runs the program on n machines. For the name db, they are db1, db2, and so on.
func (p Program) Times(n int) Program {
	p.times, p.numbered = n, true
	return p
}

// Env adds environment variables, such as "NODE={name}". After UpgradeTo, all versions get them.
func (p Program) Env(variables ...string) Program {
	p.versions = slices.Clone(p.versions)
	for i, v := range p.versions {
		p.versions[i].env = slices.Concat(v.env, variables)
	}
	return p
}

// Args adds arguments of a [Command] that differ between its machines, such as an index from 0, or the
// addresses of the other servers:
//
//	programs.Command("./cmd/db").Times(3).Args(func(m *programs.Machine) []string {
//		if m.Number() == 1 {
//			return nil
//		}
//		return []string{"-join", "db1:7000"}
//	})
//
// The function is called before each start, and doesn't run on the machine. After UpgradeTo, all versions
// get the arguments.
func (p Program) Args(of func(m *Machine) []string) Program {
	p.versions = slices.Clone(p.versions)
	for i, v := range p.versions {
		p.versions[i].moreArgs = append(slices.Clip(v.moreArgs), of)
	}
	return p
}

// UpgradeTo adds a rolling upgrade to the faults of each run: one machine after the other gets
// SIGTERM, and starts the next program with the same disk. A machine that is down at its turn keeps its
// version. Call UpgradeTo again for a third version, or for a rollback.
func (p Program) UpgradeTo(next Program) Program {
	p.versions = slices.Concat(p.versions, next.versions)
	if !p.numbered {
		p.times, p.numbered = next.times, next.numbered
	}
	return p
}

// Target returns the machines of some programs, such as "db", or single ones, such as "db2", for a
// fault. It panics if there is no such name.
func (n Named) Target(names ...string) sim.Target {
	all, err := n.layout()
	if err != nil {
		panic("programs: " + err.Error())
	}
	var ids []node.ID
	for _, name := range names {
		found := all.named(name)
		if found == nil {
			panic(fmt.Sprintf("programs: there is no program or machine %q; use one of %s", name, all))
		}
		ids = append(ids, found...)
	}
	return sim.Machines(ids...)
}

// layout lists the servers, from S1 on. It is empty for a cluster with Main.
type layout []server

// server is a machine with a named program.
type server struct {
	Name, Program string
	Number        int      // among those of the program
	Aliases       []string // see hook.Extension
	versions      []version
}

// maxServers is how many addresses servers have.
const maxServers = 255

var (
	hostName     = regexp.MustCompile(`^[a-z]([a-z0-9-]{0,58}[a-z0-9])?$`)
	reservedName = regexp.MustCompile(`^(localhost|[sc][0-9]+)$`)
)

func (n Named) layout() (all layout, err error) {
	owners := make(map[string]string)
	for _, name := range slices.Sorted(maps.Keys(n)) {
		p := n[name]
		if err := p.validate(name); err != nil {
			return nil, fmt.Errorf("program %q: %w", name, err)
		}
		for number := 1; number <= max(p.times, 1); number++ {
			s := server{Name: name, Program: name, Number: number, versions: p.versions}
			if p.numbered {
				s.Name += strconv.Itoa(number)
			}
			for _, host := range []string{name, s.Name} {
				if other, taken := owners[host]; taken && other != name {
					return nil, fmt.Errorf("program %q: the name %s belongs to %q too; rename one of them", name, host, other)
				} else if reservedName.MatchString(host) {
					return nil, fmt.Errorf("program %q: the simulator uses the name %s itself; choose another", name, host)
				}
				owners[host] = name
			}
			all = append(all, s)
		}
	}
	if len(all) > maxServers {
		return nil, fmt.Errorf("the programs have %d machines; use at most %d", len(all), maxServers)
	}
	return all, nil
}

func (p Program) validate(name string) error {
	switch {
	case !hostName.MatchString(name):
		return errors.New("this is no host name; begin with a small letter, and use at most 60 small letters, digits and hyphens")
	case len(p.versions) == 0:
		return errors.New("the program is missing; use programs.Command or programs.Func")
	case p.numbered && (p.times < 1 || p.times > maxServers):
		return fmt.Errorf("Times is %d; want 1 to %d", p.times, maxServers)
	}
	for _, v := range p.versions {
		switch {
		case v.main == nil && (v.pkg == "" || strings.HasPrefix(v.pkg, "-") || strings.Contains(v.pkg, "...")):
			return fmt.Errorf("%q is not one package; name a main package, such as ./cmd/db, or a function", v.pkg)
		case (v.main == nil) != (p.versions[0].main == nil):
			return errors.New("UpgradeTo mixes a Command and a Func; use one kind")
		case v.main != nil && v.moreArgs != nil:
			return errors.New("a Func has no arguments; leave out Args, and let the function look at its Machine")
		case slices.ContainsFunc(v.moreArgs, func(f func(*Machine) []string) bool { return f == nil }):
			return errors.New("the function of Args is nil")
		}
		for _, variable := range v.env {
			if strings.Index(variable, "=") < 1 {
				return fmt.Errorf("Env has %q; write NAME=value", variable)
			}
		}
	}
	return nil
}

// named returns the machines of a program, or the one with a host name.
func (l layout) named(name string) (ids []node.ID) {
	for i, s := range l {
		if s.Name == name || s.Program == name {
			ids = append(ids, node.ID(i+1))
		}
	}
	return ids
}

// at returns a server, or nil for a client or a cluster with Main. It also returns nil for the ID 0, which the
// events of faults have.
func (l layout) at(id node.ID) *server {
	if id < 1 || int(id) > len(l) {
		return nil
	}
	return &l[id-1]
}

// hosts returns the names of the servers, or nil for a cluster with Main.
func (l layout) hosts() (names hosts.Names) {
	for _, s := range l {
		names = append(names, s.Name)
	}
	return names
}

// String lists the host names.
func (l layout) String() string {
	var names []string
	for i, s := range l {
		names = append(names, fmt.Sprintf("%s (S%d)", s.Name, i+1))
	}
	return strings.Join(names, ", ")
}

// versions returns all that the servers of a cluster may run.
func (c Cluster) versions() (all []version) {
	if c.Main != nil {
		return []version{{main: c.Main}}
	}
	for _, s := range c.layout {
		if s.Number == 1 {
			all = append(all, s.versions...)
		}
	}
	return all
}

// version returns what a server runs after some upgrades.
func (c Cluster) version(id node.ID, upgrades int) version {
	if s := c.layout.at(id); s != nil {
		return s.versions[min(upgrades, len(s.versions)-1)]
	}
	return version{main: c.Main}
}

// arguments returns those of a Command on a machine.
func (v version) arguments(m *Machine) []string {
	all := m.expand(v.args)
	for _, more := range v.moreArgs {
		all = append(all, m.expand(more(m))...)
	}
	return all
}

// expand fills in the placeholders of arguments or variables.
func (m *Machine) expand(texts []string) (expanded []string) {
	r := strings.NewReplacer("{name}", m.Name(), "{number}", strconv.Itoa(m.Number()), "{address}", m.Address())
	for _, text := range texts {
		expanded = append(expanded, r.Replace(text))
	}
	return expanded
}
