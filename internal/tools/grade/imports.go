package grade

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// importable lists, for each exercise, the Quorumlab packages that a submission may import. Most
// other packages contain or import a reference solution.
var importable = map[string][]string{
	"acceptor": {"internal/wal", "node", "paxos/synod"},
	"commit":   {"node"},
	"lease":    {"mq", "node"},
	"orders":   {"docs/exercises/orders/shop"},
	"raft":     {"docs/exercises/disk", "docs/exercises/raft/paper", "internal/wal", "node", "rsm"},
	"paxos":    {"docs/exercises/disk", "docs/exercises/paxos/paper", "internal/wal", "node", "rsm"},
}

// checkImports returns an error if the submission imports a Quorumlab package that the exercise
// does not allow, or uses the reference solution in an allowed package.
func (s solution) checkImports() error {
	for _, name := range slices.Sorted(maps.Keys(s.files)) {
		// the compiler reports any syntax errors later
		file, _ := parser.ParseFile(token.NewFileSet(), name, s.files[name], 0)
		for _, spec := range file.Imports {
			path, _ := strconv.Unquote(spec.Path.Value)
			ours, _ := strings.CutPrefix(path, "quorumlab/")
			switch allowed := importable[s.exercise]; {
			case path == "quorumlab" || ours != path && !slices.Contains(allowed, ours):
				return fmt.Errorf("%s imports %s; the only Quorumlab packages that a submission may import are %s", cmp.Or(s.name, name), path, strings.Join(allowed, ", "))
			case ours == "paxos/synod" && uses(file, spec, isAcceptor):
				return fmt.Errorf("%s uses the acceptor from %s, which is the reference solution", cmp.Or(s.name, name), path)
			case path == "quorumlab/mq" && uses(file, spec, isMoreThanError):
				return fmt.Errorf("%s may use only the errors from %s, because that package's queue is the reference solution", cmp.Or(s.name, name), path)
			}
		}
	}
	return nil
}

func isAcceptor(name string) bool { return strings.HasSuffix(name, "Acceptor") }

// isMoreThanError reports whether an exported name in package mq is anything other than an error
// value or the error type, Code. Submissions may use only those error names.
func isMoreThanError(name string) bool { return !strings.HasPrefix(name, "Err") && name != "Code" }

// uses reports whether file may refer to a name in the imported package that satisfies matches. It
// always returns true for a dot import.
func uses(file *ast.File, spec *ast.ImportSpec, matches func(name string) bool) bool {
	path, _ := strconv.Unquote(spec.Path.Value)
	imported := path[strings.LastIndex(path, "/")+1:]
	if spec.Name != nil {
		imported = spec.Name.Name
	}
	for n := range ast.Preorder(file) {
		s, ok := n.(*ast.SelectorExpr)
		if !ok || !matches(s.Sel.Name) {
			continue
		}
		// If the student declared a variable that shadows the package name, the parser sets its Obj
		// field.
		if x, ok := s.X.(*ast.Ident); ok && x.Name == imported && x.Obj == nil {
			return true
		}
	}
	return imported == "."
}
