package internal_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// faultMethods returns the types in package sim that declare a method themselves.
func faultMethods(t *testing.T, method string) map[string]bool {
	found := make(map[string]bool)
	for _, name := range sourceNames(t, "sim") {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for _, declared := range file.Decls {
			if f, ok := declared.(*ast.FuncDecl); ok && f.Recv != nil && f.Name.Name == method {
				found["sim."+types.ExprString(f.Recv.List[0].Type)] = true
			}
		}
	}
	return found
}

// The compiler misses a fault that embeds another one, and so inherits its traits.
func TestEachFaultDeclaresTraits(t *testing.T) {
	assert.Equal(t, faultMethods(t, "Kind"), faultMethods(t, "traits"))
}

func TestOnlySimLooksAtTypesOfFaults(t *testing.T) {
	faults := faultMethods(t, "traits")
	for _, dir := range packages(t) {
		for _, name := range sourceNames(t, dir) {
			files := token.NewFileSet()
			file, err := parser.ParseFile(files, name, nil, parser.ImportsOnly)
			require.NoError(t, err)
			if dir == "internal/released/api" || !importsSim(file) {
				continue
			}
			file, err = parser.ParseFile(files, name, nil, parser.SkipObjectResolution)
			require.NoError(t, err)
			for _, e := range faultCases(file, faults) {
				t.Errorf("%v looks for %s; use sim.TraitsOf", files.Position(e.Pos()), types.ExprString(e))
			}
		}
	}
}

func TestFaultCasesAreFound(t *testing.T) {
	const source = `package bad
func f(f sim.Fault, e sim.Event) {
	_ = f.(sim.Crash)
	switch f.(type) { case nil, sim.Wipe: }
	_ = f.Kind() == "pause"
	switch f.Kind() { case "heal": }

	_ = e.Note.(sim.Fault)
	switch e.Kind { case sim.Crashed: }
	_ = sim.Crash{}
}`
	file, err := parser.ParseFile(token.NewFileSet(), "bad.go", source, 0)
	require.NoError(t, err)
	var found []string
	for _, e := range faultCases(file, faultMethods(t, "traits")) {
		found = append(found, types.ExprString(e))
	}
	assert.Equal(t, []string{"sim.Crash", "sim.Wipe", `"pause"`, `"heal"`}, found)
}

func importsSim(file *ast.File) bool {
	for _, spec := range file.Imports {
		if spec.Path.Value == `"`+module+`/sim"` {
			return true
		}
	}
	return false
}

// faultCases lists the fault types in assertions and switches, and the literals that are compared
// with the result of a method Kind.
func faultCases(file *ast.File, faults map[string]bool) (found []ast.Expr) {
	addType := func(e ast.Expr) {
		if e != nil && faults[strings.TrimPrefix(types.ExprString(e), "*")] {
			found = append(found, e)
		}
	}
	addName := func(kind, e ast.Expr) {
		if _, literal := e.(*ast.BasicLit); literal && kind != nil && strings.HasSuffix(types.ExprString(kind), ".Kind()") {
			found = append(found, e)
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.TypeAssertExpr:
			addType(n.Type)
		case *ast.CaseClause:
			for _, e := range n.List {
				addType(e)
			}
		case *ast.BinaryExpr:
			addName(n.X, n.Y)
		case *ast.SwitchStmt:
			for _, clause := range n.Body.List {
				for _, e := range clause.(*ast.CaseClause).List {
					addName(n.Tag, e)
				}
			}
		}
		return true
	})
	return found
}
