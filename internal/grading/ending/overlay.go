package ending

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Nothing in a program can notice a call of os.Exit. So the student's files are compiled again, with a wrapper
// around each function that may end the program. All lines keep their numbers.

// wrapper is a further file of the student's package. Its line directive keeps it from counting as the
// student's code.
const wrapper = `//line /quorumlab/traced.go:1
package %s

import (
	quorumlabFmt "fmt"
	quorumlabReflect "reflect"
	quorumlabDebug "runtime/debug"
)

func quorumlabTraced[F any](name string, function F) F {
	f := quorumlabReflect.ValueOf(function)
	return quorumlabReflect.MakeFunc(f.Type(), func(arguments []quorumlabReflect.Value) []quorumlabReflect.Value {
		text, call := name, f.Call
		if f.Type().IsVariadic() {
			call = f.CallSlice
		} else if len(arguments) == 1 {
			text += quorumlabFmt.Sprintf("(%%v)", arguments[0])
		}
		print("\n` + callPrefix + `" + text + "\n" + string(quorumlabDebug.Stack()))
		return call(arguments)
	}).Interface().(F)
}
`

var (
	// endingFunctions are those of the standard library, by package.
	endingFunctions = map[string][]string{
		"log":     {"Fatal", "Fatalf", "Fatalln"},
		"os":      {"Exit"},
		"runtime": {"Goexit"},
		"syscall": {"Exit", "Kill"},
	}
	// endingMethods are those of log.Logger and os.Process.
	endingMethods = []string{"Fatal", "Fatalf", "Fatalln", "Kill", "Signal"}
)

// TracedFiles returns new texts for the package in the current folder, by the names of its files. With them,
// each call that may end the program writes a trace. Without such calls, the map is empty.
func TracedFiles() (map[string]string, error) {
	names, err := filepath.Glob("*.go")
	if err != nil {
		return nil, err
	}
	files := make(map[string]string)
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") || strings.ContainsAny(name[:1], "._") {
			continue
		}
		text, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err != nil || file.Name.Name == "main" {
			continue // the package has compiled, so this file is no part of it
		}
		if traced := wrapEndings(file, string(text)); traced != string(text) {
			files[name] = traced
			files["quorumlab_traced.go"] = fmt.Sprintf(wrapper, file.Name.Name)
		}
	}
	return files, nil
}

// wrapEndings returns the text of a file with the wrapper around each function that may end the program.
func wrapEndings(file *ast.File, text string) string {
	var b strings.Builder
	written := file.FileStart
	between := func(from, to token.Pos) string { return text[from-file.FileStart : to-file.FileStart] }
	for n := range ast.Preorder(file) {
		f := endingFunction(file, n)
		if f == nil || f.Pos() < written {
			continue
		}
		code := between(f.Pos(), f.End())
		fmt.Fprintf(&b, "%squorumlabTraced(%q, %s)", between(written, f.Pos()), code, code)
		written = f.End()
	}
	return b.String() + between(written, file.FileEnd)
}

// endingFunction returns the function that a node names or calls, if that may end the program, or nil.
func endingFunction(file *ast.File, n ast.Node) ast.Expr {
	switch n := n.(type) {
	case *ast.SelectorExpr:
		if x, ok := n.X.(*ast.Ident); ok && importsEnding(file, x.Name, n.Sel.Name) {
			return n
		}
	case *ast.CallExpr:
		if f, ok := n.Fun.(*ast.SelectorExpr); ok && slices.Contains(endingMethods, f.Sel.Name) {
			return f
		}
		if f, ok := n.Fun.(*ast.Ident); ok && importsEnding(file, ".", f.Name) {
			return f
		}
	}
	return nil
}

// importsEnding reports whether a function of the package that a file imports under a name ends the program.
func importsEnding(file *ast.File, name, function string) bool {
	return slices.ContainsFunc(file.Imports, func(spec *ast.ImportSpec) bool {
		imported := strings.Trim(spec.Path.Value, "\"`")
		as := path.Base(imported)
		if spec.Name != nil {
			as = spec.Name.Name
		}
		return as == name && slices.Contains(endingFunctions[imported], function)
	})
}

// WriteOverlay writes a file for the go command's flag -overlay into a folder, and returns its path. The
// command then sees other files, given their texts by path.
func WriteOverlay(dir string, files map[string]string) (string, error) {
	replace := make(map[string]string)
	for name, text := range files {
		name, err := filepath.Abs(name)
		if err != nil {
			return "", err
		}
		replace[name] = filepath.Join(dir, fmt.Sprint(len(replace), ".go"))
		if err := os.WriteFile(replace[name], []byte(text), 0o644); err != nil {
			return "", err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, text, 0o644)
}
