package programs

import (
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
)

const expectPackage = "quorumlab/programs/expect"

// assertion describes a call to expect.Sometimes or expect.Reached in the source code.
type assertion struct{ name, position string }

// assertions returns the Sometimes and Reached assertions in a package and all its dependencies.
func (b builder) assertions(ctx context.Context, pkg string) (all []assertion, err error) {
	const files = `{{$p := .}}{{range .Imports}}{{if eq . "` + expectPackage + `"}}{{range $p.GoFiles}}{{$p.Dir}}/{{.}}{{"\n"}}{{end}}{{end}}{{end}}`
	out, err := b.run(ctx, "list", "-e", "-deps", "-f", files, pkg)
	for file := range strings.Lines(out) {
		all = append(all, assertionsIn(strings.TrimSpace(file))...)
	}
	return all, err
}

// sourceOf returns the package that defines a function. If the function is defined in a test file,
// it also returns that file's path.
func sourceOf(main func(*Machine) error) (pkg, testFile string) {
	f := runtime.FuncForPC(reflect.ValueOf(main).Pointer())
	if file, _ := f.FileLine(f.Entry()); strings.HasSuffix(file, "_test.go") {
		return packageDir, filepath.Join(packageDir, filepath.Base(file))
	}
	name, _, _ := strings.Cut(f.Name(), "[") // strip any type arguments
	last := strings.LastIndex(name, "/") + 1
	base, _, _ := strings.Cut(name[last:], ".")
	pkg = name[:last] + strings.ReplaceAll(base, "%2e", ".")
	if pkg == "main" {
		return packageDir, ""
	}
	return pkg, ""
}

// assertionsIn returns the Sometimes and Reached assertions in a file whose names are string
// literals.
func assertionsIn(path string) (all []assertion) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
	if err != nil {
		return nil // the file compiled, so it must come from an overlay
	}
	imported := ""
	for _, i := range file.Imports {
		if i.Path.Value == strconv.Quote(expectPackage) {
			if i.Name != nil {
				imported = i.Name.Name
			} else {
				imported = "expect"
			}
		}
	}
	for n := range ast.Preorder(file) {
		call, ok := n.(*ast.CallExpr)
		if !ok || len(call.Args) == 0 {
			continue
		}
		function, qualified := call.Fun.(*ast.SelectorExpr)
		literal, constant := call.Args[len(call.Args)-1].(*ast.BasicLit)
		if qualified && constant && fmt.Sprint(function.X) == imported && (function.Sel.Name == "Sometimes" || function.Sel.Name == "Reached") {
			name, _ := strconv.Unquote(literal.Value)
			all = append(all, assertion{name, fmt.Sprintf("%s:%d", filepath.Base(path), positions.Position(call.Pos()).Line)})
		}
	}
	return all
}

// reach aggregates results across all runs of a test: which assertions and crash point lines were
// reached.
type reach struct {
	mu          sync.Mutex
	reached     map[string]bool // by assertion name; false if the condition never held
	targetLines map[string]bool // source lines targeted by crash points; true once a crash has occurred there
}

// noteTargetLine records that a fault is set to crash a program after the given source line, and
// whether that crash has occurred. The receiver is nil in the process that runs the programs.
func (r *reach) noteTargetLine(line string, triggered bool) {
	if r == nil || line == "" {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.targetLines[line] = r.targetLines[line] || triggered
}

func (r *reach) note(name string, reached bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reached[name] = r.reached[name] || reached
}

// missed returns a description of each assertion that no run has satisfied, except for the exempt
// assertions.
func (r *reach) missed(inSource []assertion, exempt []string) (lines []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	positions := make(map[string]string)
	for name := range r.reached {
		positions[name] = ""
	}
	for _, a := range inSource {
		positions[a.name] = " at " + a.position
	}
	for _, name := range slices.Sorted(maps.Keys(positions)) {
		switch held, called := r.reached[name]; {
		case held || slices.Contains(exempt, name):
		case called:
			lines = append(lines, fmt.Sprintf("%q%s was never true", name, positions[name]))
		default:
			lines = append(lines, fmt.Sprintf("%q%s was never reached", name, positions[name]))
		}
	}
	return lines
}
