package seeded

import (
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// testsIn returns the names of the test functions in a file. If the file has a syntax error, the
// list may be incomplete.
func testsIn(path string) (names []string, err error) {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	if file == nil {
		return nil, err
	}
	for _, declaration := range file.Decls {
		if f, ok := declaration.(*ast.FuncDecl); ok && f.Recv == nil && isTest(f) {
			names = append(names, f.Name.Name)
		}
	}
	return names, err
}

func isTest(f *ast.FuncDecl) bool {
	rest, found := strings.CutPrefix(f.Name.Name, "Test")
	next, _ := utf8.DecodeRuneInString(rest)
	return found && !unicode.IsLower(next) && rest != "Main"
}

// atomicFunction matches the sync/atomic functions for which the overlay provides a wrapper with
// the prefix "Lab".
var atomicFunction = regexp.MustCompile(`^(Load|Store|Swap|CompareAndSwap|Add)(Int32|Int64|Uint32|Uint64|Pointer)$`)

// withAtomicPoints rewrites source so that calls to functions such as atomic.AddInt32 become
// scheduling points, preserving line numbers. It returns nil if there are no such calls.
func withAtomicPoints(source []byte) []byte {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "", source, parser.SkipObjectResolution)
	if err != nil {
		return nil
	}
	at := slices.IndexFunc(file.Imports, func(i *ast.ImportSpec) bool { return i.Path.Value == `"sync/atomic"` })
	if at < 0 {
		return nil
	}
	name := "atomic"
	if own := file.Imports[at].Name; own != nil {
		name = own.Name
	}
	var changed []byte
	copied := 0
	for node := range ast.Preorder(file) {
		selector, ok := node.(*ast.SelectorExpr)
		if !ok || !atomicFunction.MatchString(selector.Sel.Name) {
			continue
		}
		if pkg, ok := selector.X.(*ast.Ident); ok && pkg.Name == name {
			offset := files.File(file.Pos()).Offset(selector.Sel.Pos())
			changed = append(append(changed, source[copied:offset]...), "Lab"...)
			copied = offset
		}
	}
	if changed == nil {
		return nil
	}
	return append(changed, source[copied:]...)
}
