package seeded

import (
	"debug/buildinfo"
	"debug/elf"
	"debug/gosym"
	"errors"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// program describes how to build a binary that a test starts.
type program struct {
	dir               string
	files             []string // explicit file list, as in "go build main/server.go"; nil for a whole package
	tags, linkerFlags string
}

const notInModule unsupportedProgram = "is not a Go program in this module"

// findProgram returns the source code of the binary at path. It uses the binary's build information
// if the file exists, and otherwise infers the source from the file name.
func findProgram(module, path string) (p program, err error) {
	path = filepath.Clean(path)
	// the module may have been reached through a symbolic link
	if real, err := filepath.EvalSymlinks(module); err == nil && isInside(real, path) {
		path = module + strings.TrimPrefix(path, real)
	}
	info, err := buildinfo.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return programByName(module, path)
	case err != nil:
		return p, notInModule
	case info.Path == "command-line-arguments":
		p, err = programOfFiles(module, path)
	default:
		p, err = programOfPackage(module, info.Path)
	}
	for _, setting := range info.Settings {
		switch setting.Key {
		case "-tags":
			p.tags = setting.Value
		case "-ldflags":
			p.linkerFlags = setting.Value
		}
	}
	return p, err
}

var moduleLine = regexp.MustCompile(`(?m)^\s*module\s+"?([^\s"]+)`)

func programOfPackage(module, importPath string) (program, error) {
	var prefix string
	text, _ := os.ReadFile(filepath.Join(module, "go.mod")) // there is no go.mod in GOPATH mode
	if line := moduleLine.FindSubmatch(text); line != nil {
		prefix = string(line[1]) + "/"
	}
	relative, inside := strings.CutPrefix(importPath+"/", prefix)
	dir := filepath.Join(module, relative)
	if info, err := os.Stat(dir); !inside || err != nil || !info.IsDir() {
		return program{}, notInModule
	}
	return program{dir: dir}, nil
}

// programOfFiles returns the source of a binary that was built from an explicit list of files.
func programOfFiles(module, path string) (program, error) {
	if file := mainFileOf(path); isInside(module, file) && hasMain(file) {
		return programAround(file), nil
	}
	p, err := programByName(module, path) // the module has moved, or the binary was built for another platform
	if err == fs.ErrNotExist || !isInside(module, path) {
		return p, notInModule
	}
	return p, err
}

// mainFileOf returns the source file that defined a binary's main function, or "" if it cannot be
// determined.
func mainFileOf(binary string) string {
	file, err := elf.Open(binary)
	if err != nil {
		return ""
	}
	defer file.Close()
	lines, code := file.Section(".gopclntab"), file.Section(".text")
	if lines == nil || code == nil {
		return ""
	}
	data, err := lines.Data()
	if err != nil {
		return ""
	}
	table, err := gosym.NewTable(nil, gosym.NewLineTable(data, code.Addr))
	if err != nil || table.LookupFunc("main.main") == nil {
		return ""
	}
	path, _, _ := table.PCToLine(table.LookupFunc("main.main").Entry)
	return path
}

// programByName returns the program whose default output name under go build matches the base name
// of path.
func programByName(module, path string) (program, error) {
	if !isInside(module, path) {
		return program{}, fs.ErrNotExist
	}
	if hasMain(path + ".go") {
		return programAround(path + ".go"), nil
	}
	name := filepath.Base(path)
	files := slices.DeleteFunc(sourceFiles(module), func(file string) bool {
		named := filepath.Base(file) == name+".go" || filepath.Base(filepath.Dir(file)) == name
		return !named || !hasMain(file)
	})
	switch len(files) {
	case 0:
		return program{}, fs.ErrNotExist
	case 1:
		return programAround(files[0]), nil
	}
	return program{}, unsupportedProgram("must be built first, because multiple programs have that name")
}

// programAround returns the program whose main function is in the given file. Course labs often
// keep many single-file programs in one directory, so the program also includes only those files of
// package main that have no main function.
func programAround(main string) program {
	p := program{dir: filepath.Dir(main), files: []string{filepath.Base(main)}}
	entries, _ := os.ReadDir(p.dir) // on error, the build reports the missing files
	for _, entry := range entries {
		name := entry.Name()
		matches, _ := build.Default.MatchFile(p.dir, name)
		if !matches || filepath.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			continue
		}
		if inMain, declares := readMain(filepath.Join(p.dir, name)); inMain && !declares {
			p.files = append(p.files, name)
		}
	}
	return p
}

func hasMain(path string) bool {
	_, declares := readMain(path)
	return declares
}

// readMain reports whether a file belongs to package main, and whether it declares the main
// function. A syntax error may hide that function, so a malformed file is assumed to declare it,
// and the build then reports the error.
func readMain(path string) (inMain, declares bool) {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	if file == nil || file.Name.Name != "main" {
		return false, false
	}
	return true, err != nil || slices.ContainsFunc(file.Decls, func(declaration ast.Decl) bool {
		f, ok := declaration.(*ast.FuncDecl)
		return ok && f.Recv == nil && f.Name.Name == "main"
	})
}
