package mutation

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

// edit replaces a range of source code in a function. The replacement still refers to every
// variable that the original used, so that the mutant has no unused variables and compiles.
type edit struct {
	from, to token.Pos
	code     string
	name     string // human-readable description
}

// editor collects the possible mutations of one function.
type editor struct {
	*source
	edits []edit
}

// similarOperators maps each comparison operator to the operators that are easily confused with it.
var similarOperators = map[token.Token][]string{
	token.LSS: {"<="}, token.LEQ: {"<"}, token.GTR: {">="}, token.GEQ: {">"},
	token.EQL: {"<=", ">="}, token.NEQ: {"<", ">"},
}

// numericSuffixes lists the name suffixes that identify numeric operands. The editor has no type
// information, so it uses these suffixes to decide whether == or != can be replaced by an ordering
// comparison.
var numericSuffixes = []string{"Term", "Ballot", "Instance", "Index", "TermOf(n)", "term", "number", "attempts"}

func isNumeric(operand string) bool {
	return slices.ContainsFunc(numericSuffixes, func(ending string) bool { return strings.HasSuffix(operand, ending) })
}

func (e *editor) replace(n ast.Node, code, name string) {
	e.edits = append(e.edits, edit{n.Pos(), n.End(), code, name})
}

// change records a mutation that replaces the expression n with code. The shown argument is a
// readable form of code, which appears in the mutant's name.
func (e *editor) change(n ast.Node, code, shown string) {
	e.replace(n, code, e.brief(n)+" => "+shown)
}

func (e *editor) visit(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.BlockStmt:
		e.statements(n.List)
	case *ast.CaseClause:
		e.statements(n.Body)
	case *ast.IfStmt:
		e.condition(n.Cond)
	case *ast.SwitchStmt:
		e.cases(n)
	case *ast.BinaryExpr:
		e.operator(n)
	case *ast.CallExpr:
		e.extremum(n)
		if e.text(n.Fun) == "a.sendWhenDurable" {
			e.replace(n.Fun, "a.send", "doesn't wait for the disk in "+e.brief(n))
		}
	case *ast.KeyValueExpr:
		e.field(n)
	}
	return true
}

func (e *editor) statements(list []ast.Stmt) {
	for i, s := range list {
		if removable(s) {
			e.replace(s, "if false {\n"+e.text(s)+"\n}", "without "+e.brief(s))
		}
		if a, ok := s.(*ast.AssignStmt); ok && a.Tok == token.ASSIGN && len(a.Lhs) == 1 && makesMap(a.Rhs[0]) {
			e.replace(s, "if "+e.text(a.Lhs[0])+" == nil {\n"+e.text(s)+"\n}", "only once "+e.brief(s))
		}
		if a, ok := s.(*ast.AssignStmt); ok && a.Tok == token.DEFINE && isLiteral(a.Rhs[0]) {
			e.replace(a.Rhs[0], e.text(a.Rhs[0])+" + 1", e.brief(s)+" => one more")
		}
		if e.saves(s) && i > 0 && removable(list[i-1]) {
			e.edits = append(e.edits, edit{list[i-1].Pos(), s.End(), e.text(s) + "\n" + e.text(list[i-1]), "saves before " + e.brief(list[i-1])})
		}
		if e.saves(s) {
			e.replace(s, "defer "+e.text(s), "defers "+e.brief(s))
		}
	}
}

// removable reports whether the enclosing function would still compile without s.
func removable(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.ExprStmt, *ast.IncDecStmt, *ast.BranchStmt:
		return true
	case *ast.AssignStmt:
		return s.Tok != token.DEFINE
	case *ast.ReturnStmt:
		return len(s.Results) == 0
	}
	return false
}

func isLiteral(x ast.Expr) bool {
	literal, ok := x.(*ast.BasicLit)
	return ok && literal.Kind == token.INT
}

func makesMap(x ast.Expr) bool {
	switch x := x.(type) {
	case *ast.CallExpr:
		return len(x.Args) > 0 && isMap(x.Args[0])
	case *ast.CompositeLit:
		return isMap(x.Type)
	}
	return false
}

func isMap(x ast.Expr) bool {
	_, ok := x.(*ast.MapType)
	return ok
}

// saves reports whether s is a call that persists state to disk.
func (e *editor) saves(s ast.Stmt) bool {
	_, call := s.(*ast.ExprStmt)
	return call && (strings.HasPrefix(e.text(s), "s.Persist(") || strings.HasPrefix(e.text(s), "a.persist("))
}

func (e *editor) cases(s *ast.SwitchStmt) {
	for _, c := range s.Body.List {
		if list := c.(*ast.CaseClause).List; s.Tag == nil && len(list) == 1 {
			e.condition(list[0])
		}
	}
}

func (e *editor) condition(x ast.Expr) {
	e.change(x, "("+e.text(x)+") || true", "true")
	e.change(x, "("+e.text(x)+") && false", "false")
}

func (e *editor) operator(x *ast.BinaryExpr) {
	left, right := e.text(x.X), e.text(x.Y)
	switch x.Op {
	case token.LAND, token.LOR:
		neutral := "false && "
		if x.Op == token.LAND {
			neutral = "true || "
		}
		for _, operand := range []ast.Expr{x.X, x.Y} {
			if inner, ok := operand.(*ast.BinaryExpr); !ok || inner.Op != x.Op {
				e.replace(operand, "("+neutral+"("+e.text(operand)+"))", "ignores "+e.brief(operand))
			}
		}
	case token.ADD, token.SUB:
		e.change(x, "mutantKeep("+left+", "+right+")", e.brief(x.X))
	case token.QUO:
		if right == "2" { // probably a majority computation
			e.change(x, "("+left+" - 1) / 2", "(n-1)/2")
			e.change(x, "("+left+" + 1) / 2", "(n+1)/2")
		}
	case token.EQL, token.NEQ:
		if !isNumeric(left) {
			return
		}
	}
	for _, other := range similarOperators[x.Op] {
		e.change(x, left+" "+other+" "+right, other)
	}
}

// extremum adds two mutants for a call to min(a, b) or max(a, b): one that always uses a, and one
// that always uses b.
func (e *editor) extremum(call *ast.CallExpr) {
	if name := e.text(call.Fun); name != "min" && name != "max" || len(call.Args) != 2 {
		return
	}
	for i, kept := range call.Args {
		e.change(call, "mutantKeep("+e.text(kept)+", "+e.text(call.Args[1-i])+")", e.brief(kept))
	}
}

// field adds a mutant that sets a field in a struct literal, such as a message or log entry, to its
// zero value.
func (e *editor) field(kv *ast.KeyValueExpr) {
	if _, named := kv.Key.(*ast.Ident); named {
		e.replace(kv.Value, "mutantZero("+e.text(kv.Value)+")", "omits "+e.brief(kv))
	}
}
