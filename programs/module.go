package programs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"quorumlab/internal/text/shell"
)

// temporaryModule is the name of a main module that requires both Quorumlab and a Command's module.
// A Command must link Quorumlab, but we cannot add that requirement to the Command's module: the go
// command would raise the module's go directive to match ours, which changes the semantics of loop
// variables. As a dependency, the module keeps its language version, and godebugDirectives restores
// its GODEBUG defaults.
const temporaryModule = "quorumlab.command"

// modFile is the output of "go mod edit -json" for a go.mod file.
type modFile struct {
	Module  struct{ Path string }
	GoDebug []struct{ Key, Value string }
	Replace []struct {
		Old, New struct{ Path, Version string }
	}
}

func (b builder) readModFile(ctx context.Context, name string) (file modFile, err error) {
	out, err := b.run(ctx, "mod", "edit", "-json", name)
	if err != nil {
		return file, err
	}
	return file, json.Unmarshal([]byte(out), &file)
}

// godebugDirectives returns the //go:debug directives that give a main package the GODEBUG defaults
// of its own module. Without them, the go command would use the defaults of the main module.
func (b builder) godebugDirectives(ctx context.Context, p listedPackage) (string, error) {
	if p.Module == nil || p.Module.Main {
		return "", nil
	}
	const withoutGoLine = "1.16" // version that the go command assumes if go.mod has no go directive
	lines := fmt.Sprintf("//go:debug default=go%s\n", cmp.Or(p.Module.GoVersion, withoutGoLine))
	if p.Module.GoMod == "" { // a vendored module has no go.mod file
		return lines, nil
	}
	file, err := b.readModFile(ctx, p.Module.GoMod)
	for _, setting := range file.GoDebug {
		lines += fmt.Sprintf("//go:debug %s=%s\n", setting.Key, setting.Value)
	}
	return lines, err
}

// moveToModuleOf switches the builder to a temporary main module that has the same requirements and
// replacements as the module containing dir. It returns the import path of dir.
func (b *builder) moveToModuleOf(ctx context.Context, dir, work string) (importPath string, err error) {
	original, err := b.moveTo(ctx, dir, work)
	if err != nil {
		return "", err
	}
	file, err := b.readModFile(ctx, original)
	if err != nil || file.Module.Path == "quorumlab" {
		return dir, err
	}
	root := filepath.Dir(original)
	below, err := filepath.Rel(root, dir)
	if err != nil {
		return "", err
	}
	_, err = b.run(ctx, "mod", "edit", "-module", temporaryModule, "-replace", file.Module.Path+"="+root, filepath.Join(work, "go.mod"))
	return path.Join(file.Module.Path, filepath.ToSlash(below)), err
}

// moveTo switches the builder to the module containing dir, using a copy of its go.mod that also
// requires Quorumlab. It returns the path of the original go.mod.
func (b *builder) moveTo(ctx context.Context, dir, work string) (original string, err error) {
	quorumlab, err := b.run(ctx, "list", "-m", "-f", "{{.Dir}}", "quorumlab")
	if err != nil {
		return "", err
	}
	var given string
	if dir == b.dir {
		given = shell.GoFlag("-modfile")
		if given != "" && !filepath.IsAbs(given) {
			given = filepath.Join(dir, given)
		}
	}
	b.dir, b.env = dir, append(slices.Clip(b.env), "GOWORK=off")
	if original, err = b.run(ctx, "env", "GOMOD"); err != nil {
		return "", err
	}
	original = cmp.Or(given, original)
	text, err := os.ReadFile(original)
	if err != nil || len(text) == 0 {
		return "", fmt.Errorf("%s is not in a Go module; add a go.mod file", dir)
	}
	// A missing go.sum is not an error here, because the go command deals with missing checksums.
	sums, _ := os.ReadFile(strings.TrimSuffix(original, ".mod") + ".sum")
	more, _ := os.ReadFile(filepath.Join(quorumlab, "go.sum"))
	copied := filepath.Join(work, "go.mod")
	if err := errors.Join(os.WriteFile(copied, text, 0o644), os.WriteFile(filepath.Join(work, "go.sum"), append(sums, more...), 0o644)); err != nil {
		return "", err
	}
	b.flags = append(slices.Clip(b.flags), "-mod=mod", "-modfile="+copied) // later flags override earlier flags
	if strings.HasPrefix(string(text), "module quorumlab\n") {
		return original, nil
	}
	_, err = b.run(ctx, "mod", "edit", "-require", "quorumlab@v0.0.0", "-replace", "quorumlab="+quorumlab, copied)
	return original, err
}

// addReplacements appends "go mod edit" flags that copy a module's replace directives, so that the
// module is built with the forks that it specifies. Replacements by local directories are skipped,
// because a downloaded module does not include those directories.
func (b builder) addReplacements(ctx context.Context, edits []string, module string) ([]string, error) {
	file, err := b.readModFile(ctx, filepath.Join(module, "go.mod"))
	for _, r := range file.Replace {
		if r.New.Version != "" {
			edits = append(edits, "-replace", strings.TrimSuffix(r.Old.Path+"@"+r.Old.Version, "@")+"="+r.New.Path+"@"+r.New.Version)
		}
	}
	return edits, err
}

// copyModule copies a module out of the module cache, unless a copy already exists.
func copyModule(path, from, to string) error {
	if _, err := os.Stat(to); err == nil {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	partial, err := os.MkdirTemp(filepath.Dir(to), ".new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(partial)
	if err := os.CopyFS(partial, os.DirFS(from)); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(from, "go.mod")); err != nil {
		if err := os.WriteFile(filepath.Join(partial, "go.mod"), []byte("module "+path+"\n"), 0o644); err != nil {
			return err
		}
	}
	if err := os.Rename(partial, to); err != nil && !errors.Is(err, os.ErrExist) { // another test may have copied it first
		return err
	}
	return nil
}
