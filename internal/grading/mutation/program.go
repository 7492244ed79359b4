// Package mutation tests the graders with mutants: copies of a solution with one small edit each, such as
// a missing statement or <= instead of <.
//
// All mutants of a solution are in one program, because linking takes longer than grading most of them
// (mutant schemata: Untch, Offutt and Harrold, 1993). Each mutant is a copy of one function, and the
// original function calls that copy if a variable has the mutant's number.
package mutation

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
)

// source is a parsed file.
type source struct {
	code string
	base token.Pos
}

func (s *source) between(from, to token.Pos) string { return s.code[from-s.base : to-s.base] }

func (s *source) text(n ast.Node) string { return s.between(n.Pos(), n.End()) }

// maxQuotedBytes is the number of bytes of code that the name of a mutant quotes.
const maxQuotedBytes = 70

// brief returns code on one short line.
func (s *source) brief(n ast.Node) string {
	line := strings.Join(strings.Fields(s.text(n)), " ")
	if len(line) > maxQuotedBytes {
		return line[:maxQuotedBytes] + "..."
	}
	return line
}

// helpers is what the edits call. The mutant with the number 0 is the solution itself.
const helpers = `
var mutant int

func mutantKeep[T any](kept, _ T) T { return kept }

func mutantZero[T any](T) (zero T) { return zero }

// mutantTurn ends endless loops. A real grader does that too, but only after some seconds.
func mutantTurn(turns *int) {
	*turns++
	if *turns > 10_000 {
		panic("a loop doesn't end")
	}
}
`

// Program returns a file with all mutants of a solution, and their names. The first one has the
// number 1. Only the functions with the given names are edited. Without any, these are all methods.
func Program(solution string, functions ...string) (program string, names []string, err error) {
	file, err := parser.ParseFile(token.NewFileSet(), "solution.go", solution, parser.SkipObjectResolution)
	if err != nil {
		return "", nil, err
	}
	s := &source{solution, file.FileStart}
	var b strings.Builder
	written := file.FileStart
	for _, declaration := range file.Decls {
		f, ok := declaration.(*ast.FuncDecl)
		if !ok {
			continue
		}
		e := &editor{source: s}
		if slices.Contains(functions, f.Name.Name) || len(functions) == 0 && f.Recv != nil {
			ast.Inspect(f.Body, e.visit)
		}
		b.WriteString(s.between(written, f.Pos()))
		written = f.End()
		dispatch := "switch mutant {\n"
		for _, one := range e.edits {
			names = append(names, unique(names, f.Name.Name+": "+one.name))
			suffix := fmt.Sprint("Mutant", len(names))
			dispatch += fmt.Sprintf("case %d:\n%s\n", len(names), forward(f, suffix))
			b.WriteString(s.function(f, one, edit{from: f.Name.End(), to: f.Name.End(), code: suffix}))
		}
		b.WriteString(s.function(f, after(f.Body, dispatch+"}\n")))
	}
	return b.String() + s.between(written, file.FileEnd) + helpers, names, nil
}

// unique numbers a name if a function has the same code twice.
func unique(names []string, name string) string {
	numbered := name
	for n := 2; slices.Contains(names, numbered); n++ {
		numbered = fmt.Sprintf("%s (%d)", name, n)
	}
	return numbered
}

// after inserts code at the beginning of a block.
func after(block *ast.BlockStmt, code string) edit {
	return edit{from: block.Lbrace + 1, to: block.Lbrace + 1, code: "\n" + code}
}

// forward returns statements that call a copy of a function, and return.
func forward(f *ast.FuncDecl, suffix string) string {
	var arguments []string
	for _, field := range f.Type.Params.List {
		for _, name := range field.Names {
			arguments = append(arguments, name.Name)
		}
	}
	call := f.Name.Name + suffix + "(" + strings.Join(arguments, ", ") + ")"
	if f.Recv != nil {
		call = f.Recv.List[0].Names[0].Name + "." + call
	}
	if f.Type.Results == nil {
		return call + "\nreturn"
	}
	return "return " + call
}

// function returns the code of a function with some edits, and with a limit for its loops.
func (s *source) function(f *ast.FuncDecl, edits ...edit) string {
	edits = append(edits, after(f.Body, "mutantTurns := 0\n_ = mutantTurns\n"))
	for n := range ast.Preorder(f.Body) {
		if loop, ok := n.(*ast.ForStmt); ok {
			edits = append(edits, after(loop.Body, "mutantTurn(&mutantTurns)\n"))
		}
	}
	slices.SortStableFunc(edits, func(a, b edit) int { return cmp.Compare(a.from, b.from) })
	var b strings.Builder
	written := f.Pos()
	for _, e := range edits {
		if e.from >= written { // otherwise it is a loop within an edit
			b.WriteString(s.between(written, e.from) + e.code)
			written = e.to
		}
	}
	return b.String() + s.between(written, f.End()) + "\n\n"
}
