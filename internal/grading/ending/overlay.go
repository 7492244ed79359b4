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

// A Go program cannot intercept os.Exit. To locate such a call, we recompile the student's files
// with a tracing wrapper around every function that can terminate the process. The rewrite
// preserves line numbers.

// wrapper is the source of an extra file that is added to the student's package. Its line directive
// prevents its stack frames from being attributed to the student.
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
	// endingFunctions lists the standard library functions that can terminate the process or a
	// goroutine, keyed by import path.
	endingFunctions = map[string][]string{
		"log":     {"Fatal", "Fatalf", "Fatalln"},
		"os":      {"Exit"},
		"runtime": {"Goexit"},
		"syscall": {"Exit", "Kill"},
	}
	// endingMethods lists the methods of log.Logger and os.Process that can terminate the process.
	endingMethods = []string{"Fatal", "Fatalf", "Fatalln", "Kill", "Signal"}
)

// TracedFiles returns instrumented source code for the package in the current directory, keyed by
// file name. In the instrumented code, every call that may terminate the process first writes a
// stack trace. The map is empty if the package contains no such calls.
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
			continue // the package compiled, so this file cannot belong to it
		}
		if traced := wrapEndings(file, string(text)); traced != string(text) {
			files[name] = traced
			files["quorumlab_traced.go"] = fmt.Sprintf(wrapper, file.Name.Name)
		}
	}
	return files, nil
}

// wrapEndings returns the source text of file, with the tracing wrapper inserted around every
// function that may terminate the process.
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

// endingFunction returns the function that n refers to or calls, if that function may terminate the
// process. Otherwise it returns nil.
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

// importsEnding reports whether file imports a package under the given name, and the given function
// of that package is listed in endingFunctions.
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

// WriteOverlay creates a file in dir for the go command's -overlay flag, and returns its path. The
// files map specifies the replacement contents of each source path.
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
