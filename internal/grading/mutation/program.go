// Package mutation generates mutants for testing the graders. A mutant is a copy of a solution with
// one small change, such as a deleted statement or <= instead of <.
//
// All the mutants of a solution are compiled into one program, because linking takes longer than
// grading most of them (mutant schemata: Untch, Offutt and Harrold, 1993). Each mutant is a
// modified copy of one function, and the original function dispatches to that copy when a global
// variable is set to the mutant's number.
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

// source is the text of a parsed file, together with the position of its first byte.
type source struct {
	code string
	base token.Pos
}

func (s *source) between(from, to token.Pos) string { return s.code[from-s.base : to-s.base] }

func (s *source) text(n ast.Node) string { return s.between(n.Pos(), n.End()) }

// maxQuotedBytes is the maximum length of a code excerpt in a mutant's name.
const maxQuotedBytes = 70

// brief returns the source code of n on a single line, truncated to maxQuotedBytes.
func (s *source) brief(n ast.Node) string {
	line := strings.Join(strings.Fields(s.text(n)), " ")
	if len(line) > maxQuotedBytes {
		return line[:maxQuotedBytes] + "..."
	}
	return line
}

// helpers is the source code of the support functions that mutants call. Setting the mutant
// variable to 0 selects the unmodified solution.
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

// Program returns the source of a file that contains all the mutants of solution, along with their
// names. Mutants are numbered from 1. If no functions are named, Program mutates all methods.
// Otherwise it mutates only the named functions, and can afford to try every position of each
// statement and every operator in each comparison too.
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
		if slices.Contains(functions, f.Name.Name) {
			ast.Inspect(f.Body, e.visitThoroughly)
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

// unique appends a number to name if it is already in names, which happens when a function contains
// the same code twice.
func unique(names []string, name string) string {
	numbered := name
	for n := 2; slices.Contains(names, numbered); n++ {
		numbered = fmt.Sprintf("%s (%d)", name, n)
	}
	return numbered
}

// after returns an edit that inserts code immediately after the opening brace of block.
func after(block *ast.BlockStmt, code string) edit {
	return edit{from: block.Lbrace + 1, to: block.Lbrace + 1, code: "\n" + code}
}

// forward returns Go statements that make the function f delegate to one of its mutated copies and
// then return. The copy's name is the name of f followed by suffix.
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

// function returns the source code of f with the edits applied. It also adds an iteration limit to
// each for loop, except range loops.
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
		if e.from >= written { // skip the limit for a loop inside code that was already replaced
			b.WriteString(s.between(written, e.from) + e.code)
			written = e.to
		}
	}
	return b.String() + s.between(written, f.End()) + "\n\n"
}
