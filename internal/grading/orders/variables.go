package orders

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"slices"
	"strings"

	"quorumlab/internal/grading"
)

// All the machines in a run share one Go process, so a simulated crash cannot reset package-level
// variables. Running a solution cannot reveal whether it depends on them, so the grader inspects
// the source code instead.

// checkVariables returns an error if a package-level variable could preserve state across a crash
// or share state between machines.
func checkVariables(source fs.FS) error {
	names, err := fs.Glob(source, "*.go")
	if err != nil {
		return err
	}
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		text, err := fs.ReadFile(source, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(positions, name, text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		files = append(files, file)
	}
	v := firstSharedVariable(positions, files)
	if v == nil {
		return nil
	}
	at := positions.Position(v.Pos())
	text := fmt.Sprintf("%s: the package-level variable %s (%s:%d) could preserve state across a crash or share it between machines.\n",
		ownMemory, v.Name, at.Filename, at.Line)
	text += "Hint: Make it a constant, or declare it inside Produce or Consume. Only the outbox, the queue and the bank keep their state after a crash.\n"
	return &grading.Counterexample{Text: text}
}

// firstSharedVariable returns the first package-level variable that may be mutated, or nil.
func firstSharedVariable(positions *token.FileSet, files []*ast.File) *ast.Ident {
	// Type checking reports errors because imports are unavailable, but it still resolves each
	// identifier to its declaration.
	info := &types.Info{Defs: make(map[*ast.Ident]types.Object), Uses: make(map[*ast.Ident]types.Object)}
	config := types.Config{Error: func(error) {}}
	_, _ = config.Check("orders", positions, files, info)

	changed := make(map[types.Object]bool)
	exposed := make(map[types.Object]bool) // variables used in a way that could modify their contents
	var declared []*ast.ValueSpec
	for _, file := range files {
		ast.PreorderStack(file, nil, func(n ast.Node, parents []ast.Node) bool {
			for _, target := range changedBy(n) {
				if name, ok := rootOf(target).(*ast.Ident); ok {
					changed[info.Uses[name]] = true
				}
			}
			if name, ok := n.(*ast.Ident); ok && !onlyReadsElements(name, parents) {
				exposed[info.Uses[name]] = true
			}
			return true
		})
		declared = append(declared, variablesOf(file)...)
	}
	for _, spec := range declared {
		for i, name := range spec.Names {
			v := info.Defs[name]
			fixed := len(spec.Values) == len(spec.Names) &&
				(!mayReferToMemory(spec.Values[i]) || isTable(spec.Values[i]) && !exposed[v])
			if name.Name != "_" && (!fixed || changed[v] || hasMethods(v)) {
				return name
			}
		}
	}
	return nil
}

func variablesOf(file *ast.File) (specs []*ast.ValueSpec) {
	for _, d := range file.Decls {
		if group, ok := d.(*ast.GenDecl); ok && group.Tok == token.VAR {
			for _, spec := range group.Specs {
				specs = append(specs, spec.(*ast.ValueSpec))
			}
		}
	}
	return specs
}

// changedBy returns the expressions that n assigns to or takes the address of.
func changedBy(n ast.Node) []ast.Expr {
	switch n := n.(type) {
	case *ast.AssignStmt:
		return n.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{n.X}
	case *ast.RangeStmt:
		return []ast.Expr{n.Key, n.Value}
	case *ast.UnaryExpr:
		if n.Op == token.AND {
			return []ast.Expr{n.X}
		}
	}
	return nil
}

// rootOf strips index and selector expressions from e. For example, it returns x for x[i].field.
func rootOf(e ast.Expr) ast.Expr {
	switch e := e.(type) {
	case *ast.ParenExpr:
		return rootOf(e.X)
	case *ast.IndexExpr:
		return rootOf(e.X)
	case *ast.SelectorExpr:
		return rootOf(e.X)
	}
	return e
}

// onlyReadsElements reports whether this use of name only takes its length, ranges over it, or
// selects one of its elements or fields. Assignments to an element or field are detected
// separately, by changedBy.
func onlyReadsElements(name *ast.Ident, parents []ast.Node) bool {
	var use ast.Expr = name
	for _, parent := range slices.Backward(parents) {
		switch p := parent.(type) {
		case *ast.IndexExpr, *ast.SelectorExpr:
			if outer := p.(ast.Expr); rootOf(outer) == ast.Expr(name) {
				use = outer
				continue
			}
		case *ast.RangeStmt:
			return true
		case *ast.SliceExpr:
			return p.X != use
		case *ast.CallExpr:
			if p.Fun == use || types.ExprString(p.Fun) == "len" {
				return p.Fun != use // a method call could modify the variable
			}
		}
		break
	}
	return use != ast.Expr(name)
}

// isTable reports whether value is a slice, array, map or struct literal whose elements contain no
// references to mutable memory.
func isTable(value ast.Expr) bool {
	literal, ok := ast.Unparen(value).(*ast.CompositeLit)
	return ok && !slices.ContainsFunc(literal.Elts, mayReferToMemory)
}

// harmlessCalls lists the functions that a student may use to initialise a package-level variable,
// because their results cannot be used to preserve progress across a simulated crash.
var harmlessCalls = []string{
	"errors.New", "fmt.Errorf", "time.Duration", "rand.New",
	"log.New", "log.Default", "slog.New", "slog.Default", "slog.With",
}

// mayReferToMemory reports whether value may contain a reference to mutable memory. It returns
// false for expressions such as 3, 15*time.Second and errors.New("late").
func mayReferToMemory(value ast.Expr) bool {
	switch value := ast.Unparen(value).(type) {
	case *ast.BasicLit, *ast.Ident, *ast.SelectorExpr, *ast.BinaryExpr:
		return false
	case *ast.UnaryExpr:
		return value.Op == token.AND
	case *ast.KeyValueExpr:
		return mayReferToMemory(value.Key) || mayReferToMemory(value.Value)
	case *ast.CallExpr:
		return !slices.Contains(harmlessCalls, types.ExprString(value.Fun))
	}
	return true
}

// hasMethods reports whether variable has a student-defined type with methods, which could modify
// the variable.
func hasMethods(variable types.Object) bool {
	if variable == nil {
		return false
	}
	named, ok := variable.Type().(*types.Named)
	return ok && named.NumMethods() > 0
}
