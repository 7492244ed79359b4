package main

import (
	"go/types"
	"os"
	"slices"
	"strings"
)

// namesFile lists the released exported names of both modules, one per line.
const namesFile = "internal/released/testdata/exported.txt"

// An exportedName is a package-level name in a public package, or a field or method of such a name.
// It is the name that users write, so it does not change when its type moves behind an alias.
type exportedName struct {
	pkg    *types.Package
	owner  *types.TypeName // for a field or method, the type or alias through which users reach it
	object types.Object
}

// local returns the name without its package, such as "Scenario.Seeds".
func (n exportedName) local() string {
	if n.owner == nil {
		return n.object.Name()
	}
	return n.owner.Name() + "." + n.object.Name()
}

func (n exportedName) String() string { return n.pkg.Path() + "." + n.local() }

func exportedNames(packages []*types.Package) (names []exportedName) {
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			object := p.Scope().Lookup(name)
			if !object.Exported() {
				continue
			}
			names = append(names, exportedName{p, nil, object})
			if owner, ok := object.(*types.TypeName); ok {
				for _, member := range members(owner.Type()) {
					names = append(names, exportedName{p, owner, member})
				}
			}
		}
	}
	return names
}

// members returns the exported fields and methods of t, including promoted ones. It omits those
// declared in the standard library, which vary with the Go release.
func members(t types.Type) (all []types.Object) {
	candidates := fields(t, make(map[*types.Struct]bool))
	for _, receiver := range []types.Type{t, types.NewPointer(t)} {
		for method := range types.NewMethodSet(receiver).Methods() {
			candidates = append(candidates, method.Obj())
		}
	}
	for _, candidate := range candidates {
		if !candidate.Exported() || candidate.Pkg() == nil || !inModule(candidate.Pkg().Path()) {
			continue
		}
		// A promoted field may be shadowed or ambiguous.
		selected, _, _ := types.LookupFieldOrMethod(t, true, nil, candidate.Name())
		if member := origin(candidate); origin(selected) == member && !slices.Contains(all, member) {
			all = append(all, member)
		}
	}
	return all
}

// fields returns the fields of t and of the structs that it embeds.
func fields(t types.Type, visited map[*types.Struct]bool) (all []types.Object) {
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		t = pointer.Elem()
	}
	s, ok := t.Underlying().(*types.Struct)
	if !ok || visited[s] {
		return nil
	}
	visited[s] = true
	for field := range s.Fields() {
		all = append(all, field)
		if field.Embedded() {
			all = append(all, fields(field.Type(), visited)...)
		}
	}
	return all
}

// origin maps a member of an instantiated generic type to its declaration.
func origin(object types.Object) types.Object {
	switch o := object.(type) {
	case *types.Func:
		return o.Origin()
	case *types.Var:
		return o.Origin()
	}
	return object
}

// writeNames writes the exported names of the checkout in root to a file.
func writeNames(root, file string) error {
	tree, err := newSourceTree(root)
	if err != nil {
		return err
	}
	packages, err := tree.publicPackages()
	if err != nil {
		return err
	}
	var lines []string
	for _, name := range exportedNames(packages) {
		lines = append(lines, name.String()+"\n")
	}
	slices.Sort(lines)
	return os.WriteFile(file, []byte(strings.Join(lines, "")), 0o644)
}
