package main

import (
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// TestNewNamesAreDocumented keeps the public API from growing by accident, because every exported
// name becomes permanent at the next release.
func TestNewNamesAreDocumented(t *testing.T) {
	testflags.OnlySlow(t)
	const root = "../.."
	missing, undocumented := checkNames(t, root, filepath.Join(root, namesFile))
	for _, name := range missing {
		t.Errorf("%s was released but no longer exists; restore it and mark it as deprecated", name)
	}
	for _, name := range undocumented {
		t.Errorf("%s is newly exported, but no other package, example or page of the manual uses it; "+
			"unexport it, move it to an internal package, or document it (see docs/development/releasing.md)", name)
	}
}

// checkNames compares the checkout in root with a list of released names. It returns the released
// names that are missing, and the new names that are not documented.
func checkNames(t *testing.T, root, list string) (missing, undocumented []string) {
	tree, err := newSourceTree(root)
	require.NoError(t, err)
	packages, err := tree.publicPackages()
	require.NoError(t, err)
	names := exportedNames(packages)
	current := make(map[string]types.Object)
	for _, name := range names {
		current[name.String()] = name.object
	}

	// Compare declarations rather than names, so that a released field or method does not count as new
	// when a new type inherits it by embedding.
	released := make(map[types.Object]bool)
	text, err := os.ReadFile(list)
	require.NoError(t, err)
	for name := range strings.FieldsSeq(string(text)) {
		if object, ok := current[name]; ok {
			released[object] = true
		} else {
			missing = append(missing, name)
		}
	}
	added := slices.DeleteFunc(slices.Clone(names), func(n exportedName) bool { return released[n.object] })
	if len(added) == 0 {
		return missing, nil
	}

	used := findUses(t, tree, names)
	interfaces := documentedInterfaces(t, tree, used)
	for _, name := range added {
		if slices.ContainsFunc(interfaces, func(i *types.Interface) bool { return implements(name, i) }) {
			used[name.object] = true
		}
	}
	for _, name := range added {
		if !used[name.object] {
			undocumented = append(undocumented, name.String())
		}
	}
	return missing, undocumented
}

// standardInterfaces lists the standard library's interfaces that count as documented, in addition to error.
var standardInterfaces = map[string][]string{
	"encoding":      {"TextMarshaler", "TextUnmarshaler"},
	"encoding/json": {"Marshaler", "Unmarshaler"},
	"flag":          {"Value"},
	"fmt":           {"Stringer"},
	"io":            {"Reader", "Writer", "Closer"},
	"net/http":      {"Handler"},
}

// documentedInterfaces returns the standard interfaces, and this module's interfaces that appear in used.
func documentedInterfaces(t *testing.T, tree *sourceTree, used map[types.Object]bool) []*types.Interface {
	candidates := []types.Object{types.Universe.Lookup("error")}
	for path, interfaces := range standardInterfaces {
		p, err := tree.Import(path)
		require.NoError(t, err)
		for _, name := range interfaces {
			candidates = append(candidates, p.Scope().Lookup(name))
		}
	}
	for object := range used {
		_, isType := object.(*types.TypeName)
		if isType && object.Pkg() != nil && inModule(object.Pkg().Path()) {
			candidates = append(candidates, object)
		}
	}
	var all []*types.Interface
	for _, candidate := range candidates {
		if i, ok := candidate.Type().Underlying().(*types.Interface); ok {
			all = append(all, i)
		}
	}
	return all
}

// implements reports whether name is a method that its concrete type needs in order to implement i.
func implements(name exportedName, i *types.Interface) bool {
	if name.owner == nil || types.IsInterface(name.owner.Type()) {
		return false
	}
	if method, _, _ := types.LookupFieldOrMethod(i, false, nil, name.object.Name()); method == nil {
		return false
	}
	// types.Implements would accept any type that embeds a third-party type, because we do not load third-party packages.
	absent, _ := types.MissingMethod(types.NewPointer(name.owner.Type()), i, true)
	return absent == nil
}
