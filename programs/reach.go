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

// assertion is a call of expect.Sometimes or expect.Reached.
type assertion struct{ name, position string }

// assertions returns those in the source of a package and of all that it imports.
func (b builder) assertions(ctx context.Context, pkg string) (all []assertion, err error) {
	const files = `{{$p := .}}{{range .Imports}}{{if eq . "` + expectPackage + `"}}{{range $p.GoFiles}}{{$p.Dir}}/{{.}}{{"\n"}}{{end}}{{end}}{{end}}`
	out, err := b.run(ctx, "list", "-e", "-deps", "-f", files, pkg)
	for file := range strings.Lines(out) {
		all = append(all, assertionsIn(strings.TrimSpace(file))...)
	}
	return all, err
}

// sourceOf returns the package of a function. If a file of the test has it, it returns that too.
func sourceOf(main func(*Machine) error) (pkg, testFile string) {
	f := runtime.FuncForPC(reflect.ValueOf(main).Pointer())
	if file, _ := f.FileLine(f.Entry()); strings.HasSuffix(file, "_test.go") {
		return packageDir, filepath.Join(packageDir, filepath.Base(file))
	}
	name, _, _ := strings.Cut(f.Name(), "[") // without type arguments
	last := strings.LastIndex(name, "/") + 1
	base, _, _ := strings.Cut(name[last:], ".")
	pkg = name[:last] + strings.ReplaceAll(base, "%2e", ".")
	if pkg == "main" {
		return packageDir, ""
	}
	return pkg, ""
}

// assertionsIn returns those of a file whose names are literals.
func assertionsIn(path string) (all []assertion) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
	if err != nil {
		return nil // the compiler has accepted it, so it is in an overlay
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

// reach collects which assertions and lines the runs of a test have reached, and in which a function kept exiting.
type reach struct {
	mu          sync.Mutex
	reached     map[string]bool // false if the condition never held
	targetLines map[string]bool // the lines of crash points; false if none has struck there
	loop        string          // of the lowest seed
	seed        uint64
}

// noteTargetLine notes a crash point that waits for a line, or has struck. The process of the programs has no reach.
func (r *reach) noteTargetLine(line string, triggered bool) {
	if r == nil || line == "" {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.targetLines[line] = r.targetLines[line] || triggered
}

func (r *reach) noteLoop(seed uint64, detail string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.loop == "" || seed < r.seed {
		r.seed, r.loop = seed, detail
	}
}

func (r *reach) note(name string, reached bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reached[name] = r.reached[name] || reached
}

// missed describes the assertions that no run has reached, except for those that it needn't.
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
