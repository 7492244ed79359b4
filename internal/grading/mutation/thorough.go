package mutation

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

// visitThoroughly collects the mutations that would be too numerous for a large solution.
func (e *editor) visitThoroughly(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.BlockStmt:
		e.moves(n.List)
		e.savedArguments(n.List)
	case *ast.CaseClause:
		e.moves(n.Body)
	case *ast.BinaryExpr:
		e.otherOperators(n)
	}
	return true
}

// moves adds a mutant for each other position to which one statement or case can move in its list.
func (e *editor) moves(list []ast.Stmt) {
	for i, moved := range list {
		for j := i - 1; j >= 0 && canSwap(list[j], moved); j-- {
			code := e.text(moved) + "\n" + e.between(list[j].Pos(), list[i-1].End())
			e.edits = append(e.edits, edit{list[j].Pos(), moved.End(), code, "moves " + e.heading(moved) + " before " + e.heading(list[j])})
		}
		for j := i + 1; j < len(list) && canSwap(moved, list[j]); j++ {
			if j == i+1 {
				continue // the same as moving the next statement before this one
			}
			code := e.between(list[i+1].Pos(), list[j].End()) + "\n" + e.text(moved)
			e.edits = append(e.edits, edit{moved.Pos(), list[j].End(), code, "moves " + e.heading(moved) + " after " + e.heading(list[j])})
		}
	}
}

// heading returns the start of a statement, which is enough to identify it in a mutant's name.
func (e *editor) heading(s ast.Stmt) string {
	first, _, _ := strings.Cut(e.text(s), "\n")
	first, _, _ = strings.Cut(first, "{")
	return strings.TrimRight(first, " :")
}

// canSwap reports whether the function would still compile if later preceded earlier. It excludes
// return statements, because moving one has the same effect as removing the statements that it passes.
func canSwap(earlier, later ast.Stmt) bool {
	if _, returns := later.(*ast.ReturnStmt); returns {
		return false
	}
	definition, ok := earlier.(*ast.AssignStmt)
	if !ok || definition.Tok != token.DEFINE {
		return true
	}
	for n := range ast.Preorder(later) {
		used, ok := n.(*ast.Ident)
		if ok && slices.ContainsFunc(definition.Lhs, func(x ast.Expr) bool { return x.(*ast.Ident).Name == used.Name }) {
			return false
		}
	}
	return true
}

// savedArguments adds a mutant that persists the zero value in place of each argument.
func (e *editor) savedArguments(list []ast.Stmt) {
	for _, s := range list {
		if !e.saves(s) {
			continue
		}
		for _, argument := range s.(*ast.ExprStmt).X.(*ast.CallExpr).Args {
			e.replace(argument, "mutantZero("+e.text(argument)+")", "does not save "+e.brief(argument))
		}
	}
}

var comparisons = []string{"<", "<=", "==", "!=", ">=", ">"}

// otherOperators replaces a comparison's operator with each one that [editor.operator] does not try.
func (e *editor) otherOperators(x *ast.BinaryExpr) {
	left, right, op := e.text(x.X), e.text(x.Y), x.Op.String()
	if !slices.Contains(comparisons, op) {
		return
	}
	equality := x.Op == token.EQL || x.Op == token.NEQ
	ordered := !equality || isNumeric(left)
	for _, other := range comparisons {
		compiles := ordered || other == "==" || other == "!="
		if compiles && other != op && !slices.Contains(similarOperators[x.Op], other) {
			e.change(x, left+" "+other+" "+right, other)
		}
	}
}
