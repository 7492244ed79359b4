package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/docs"
)

// usage records which declarations the manual and the examples use.
type usage struct {
	t    *testing.T
	tree *sourceTree
	used map[types.Object]bool

	imports   map[string]string         // the import path that each package name denotes in a code block
	spellings map[string][]types.Object // the declarations that text such as "Scenario.Seeds" may denote
}

// findUses returns the declarations that the manual, the examples or another package uses.
func findUses(t *testing.T, tree *sourceTree, names []exportedName) map[types.Object]bool {
	u := usage{t, tree, make(map[types.Object]bool), make(map[string]string), make(map[string][]types.Object)}
	for _, name := range names {
		u.index(name)
	}
	pages, err := docs.Pages(tree.root)
	require.NoError(t, err)
	for _, page := range pages {
		if isManual(page.Path) {
			u.addPage(page)
		}
	}
	dirs, err := tree.directories()
	require.NoError(t, err)
	for _, dir := range dirs {
		u.addExamples(dir)
		u.addPackage(dir)
	}
	return u.used
}

// isManual reports whether a page is addressed to users. The changelog and the contributors' pages are not.
func isManual(page string) bool {
	return page == "README.md" || strings.HasPrefix(page, "docs/") && !strings.HasPrefix(page, "docs/development/")
}

func (u usage) index(name exportedName) {
	// If packages share a name, the shortest path wins, so that raft denotes quorumlab/raft.
	pkg := name.pkg
	if other, ok := u.imports[pkg.Name()]; !ok || len(pkg.Path()) < len(other) {
		u.imports[pkg.Name()] = pkg.Path()
	}
	for _, spelling := range []string{name.local(), pkg.Name() + "." + name.local()} {
		if strings.Contains(spelling, ".") && !slices.Contains(u.spellings[spelling], name.object) {
			u.spellings[spelling] = append(u.spellings[spelling], name.object)
		}
	}
}

var (
	codeSpan      = regexp.MustCompile("`[^`]+`")
	qualifiedName = regexp.MustCompile(`\w+(\.\w+)+`)
	packageClause = regexp.MustCompile(`(?m)^package \w+`)
	testFunction  = regexp.MustCompile(`^(Test|Benchmark|Fuzz)`)
)

func (u usage) addPage(page docs.Page) {
	for _, block := range page.Code("go") {
		u.addCodeBlock(block.Text)
	}
	fenced := false
	for _, line := range page.Lines {
		if strings.HasPrefix(line, "```") {
			fenced = !fenced
		}
		if fenced {
			continue
		}
		for _, span := range codeSpan.FindAllString(line, -1) {
			for _, name := range qualifiedName.FindAllString(span, -1) {
				u.addMention(name)
			}
		}
	}
}

// addMention records a qualified name and its prefixes, unless they are ambiguous.
func (u usage) addMention(name string) {
	for strings.Contains(name, ".") {
		if objects := u.spellings[name]; len(objects) == 1 {
			u.used[objects[0]] = true
		}
		name = name[:strings.LastIndex(name, ".")]
	}
}

// addCodeBlock records the uses in a file, a list of declarations or a list of statements.
func (u usage) addCodeBlock(code string) {
	sources := []string{code}
	if !packageClause.MatchString(code) {
		header := "package block\n"
		for name, path := range u.imports {
			if strings.Contains(code, name+".") && !strings.Contains(code, "/"+name+`"`) {
				header += fmt.Sprintf("import %q\n", path)
			}
		}
		sources = []string{header + code, header + "func _() {\n" + code + "}"}
	}
	for _, source := range sources {
		if file, err := parser.ParseFile(u.tree.fset, "", source, parser.SkipObjectResolution); err == nil {
			u.addFiles([]*ast.File{file})
			return
		}
	}
}

// addExamples records the uses in a directory below examples, or in a public package's example files.
func (u usage) addExamples(dir string) {
	isExample := strings.HasPrefix(dir, "examples/")
	pattern := "example*_test.go"
	if isExample {
		pattern = "*.go"
	} else if !isPublic(modulePath + "/" + dir) {
		return
	}
	paths, err := filepath.Glob(filepath.Join(u.tree.root, dir, pattern))
	require.NoError(u.t, err)
	packages := make(map[string][]*ast.File)
	for _, path := range paths {
		file, err := parser.ParseFile(u.tree.fset, path, nil, parser.SkipObjectResolution)
		require.NoError(u.t, err)
		if !isExample {
			file.Decls = slices.DeleteFunc(file.Decls, isTest)
		}
		packages[file.Name.Name] = append(packages[file.Name.Name], file)
	}
	for _, files := range packages {
		u.addFiles(files)
	}
}

// addPackage records the uses in a package's source, excluding its tests. Uses of the package's own
// names have no effect, because addFiles declares those names anew.
func (u usage) addPackage(dir string) {
	found, err := u.tree.context.ImportDir(filepath.Join(u.tree.root, dir), 0)
	if _, empty := errors.AsType[*build.NoGoError](err); empty {
		return
	}
	require.NoError(u.t, err)
	var files []*ast.File
	for _, name := range found.GoFiles {
		file, err := parser.ParseFile(u.tree.fset, filepath.Join(found.Dir, name), nil, parser.SkipObjectResolution)
		require.NoError(u.t, err)
		files = append(files, file)
	}
	u.addFiles(files)
}

func isTest(declaration ast.Decl) bool {
	f, ok := declaration.(*ast.FuncDecl)
	return ok && f.Recv == nil && testFunction.MatchString(f.Name.Name)
}

// addFiles records the declarations that a package refers to. It also records the type of each
// expression, because a caller of NewServer uses the type Server without naming it.
func (u usage) addFiles(files []*ast.File) {
	info := types.Info{Uses: make(map[*ast.Ident]types.Object), Types: make(map[ast.Expr]types.TypeAndValue)}
	config := types.Config{Importer: u.tree, Error: func(error) {}} // excerpts refer to code that they omit
	_, _ = config.Check("example", u.tree.fset, files, &info)
	for _, object := range info.Uses {
		u.used[origin(object)] = true
	}
	for _, expression := range info.Types {
		t := expression.Type
		if pointer, ok := t.(*types.Pointer); ok {
			t = pointer.Elem()
		}
		if named, ok := t.(interface{ Obj() *types.TypeName }); ok {
			u.used[named.Obj()] = true
		}
	}
}
