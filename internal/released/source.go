package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

const modulePath = "quorumlab"

func inModule(importPath string) bool {
	return importPath == modulePath || strings.HasPrefix(importPath, modulePath+"/")
}

// A sourceTree type-checks the packages of a checkout, including those in nested modules.
//
// It reads source files rather than compiled packages, so it needs no build, and go test notices
// when a cached result is stale. Third-party packages are not loaded, and type errors are ignored.
type sourceTree struct {
	root     string
	context  build.Context
	fset     *token.FileSet
	packages map[string]*types.Package // by import path
}

func newSourceTree(root string) (*sourceTree, error) {
	goroot, err := goCommand(".", "env", "GOROOT")
	if err != nil {
		return nil, err
	}
	context := build.Default
	context.GOROOT = strings.TrimSpace(goroot)
	context.GOOS, context.GOARCH = "linux", "amd64" // the result must not depend on the host
	context.CgoEnabled = false
	packages := make(map[string]*types.Package)
	return &sourceTree{root: root, context: context, fset: token.NewFileSet(), packages: packages}, nil
}

// standardPackages caches the standard library for all source trees, by import path.
var standardPackages = map[string]*types.Package{"unsafe": types.Unsafe}

// Import implements types.Importer. It skips function bodies.
func (s *sourceTree) Import(importPath string) (*types.Package, error) {
	cache, dir := standardPackages, filepath.Join(s.context.GOROOT, "src", importPath)
	if inModule(importPath) {
		cache, dir = s.packages, filepath.Join(s.root, strings.TrimPrefix(importPath, modulePath))
	}
	if p, ok := cache[importPath]; ok {
		if p == nil {
			return nil, fmt.Errorf("import cycle through %s", importPath)
		}
		return p, nil
	}
	found, err := s.context.ImportDir(dir, 0)
	if err != nil {
		return nil, err
	}
	var files []*ast.File
	for _, name := range found.GoFiles {
		file, err := parser.ParseFile(s.fset, filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	cache[importPath] = nil // detects an import cycle
	config := types.Config{Importer: s, IgnoreFuncBodies: true, Error: func(error) {}}
	cache[importPath], _ = config.Check(importPath, s.fset, files, nil)
	return cache[importPath], nil
}

// directories returns the slash-separated relative paths of the directories that may contain packages.
func (s *sourceTree) directories() (dirs []string, err error) {
	err = fs.WalkDir(os.DirFS(s.root), ".", func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		name := entry.Name()
		hidden := dir != "." && (name[0] == '.' || name[0] == '_')
		if hidden || slices.Contains([]string{"testdata", "node_modules", "out"}, name) {
			return fs.SkipDir
		}
		dirs = append(dirs, dir)
		return nil
	})
	return dirs, err
}

// publicPackages returns the packages that users can import.
func (s *sourceTree) publicPackages() (packages []*types.Package, err error) {
	dirs, err := s.directories()
	if err != nil {
		return nil, err
	}
	for _, dir := range dirs {
		importPath := path.Join(modulePath, dir)
		if !isPublic(importPath) {
			continue
		}
		found, err := s.context.ImportDir(filepath.Join(s.root, dir), 0)
		if _, empty := errors.AsType[*build.NoGoError](err); empty || found.IsCommand() {
			continue
		}
		p, err := s.Import(importPath)
		if err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
	return packages, nil
}
