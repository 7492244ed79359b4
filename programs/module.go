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

// A Command needs Quorumlab, but its module may not require that. It can't be made to: the go command
// would raise its go line to ours, and so change the meaning of its loops. So a temporary main module
// requires both. A dependency keeps its language version, and godebugDirectives restores its GODEBUG
// defaults.
const temporaryModule = "quorumlab.command"

// modFile is what go mod edit -json says about a go.mod.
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

// godebugDirectives returns the lines that give a main package the GODEBUG defaults of its own module.
// The go command takes those of the main module.
func (b builder) godebugDirectives(ctx context.Context, p listed) (string, error) {
	if p.Module == nil || p.Module.Main {
		return "", nil
	}
	const withoutGoLine = "1.16" // as the go command assumes
	lines := fmt.Sprintf("//go:debug default=go%s\n", cmp.Or(p.Module.GoVersion, withoutGoLine))
	if p.Module.GoMod == "" { // it is in the folder vendor
		return lines, nil
	}
	file, err := b.readModFile(ctx, p.Module.GoMod)
	for _, setting := range file.GoDebug {
		lines += fmt.Sprintf("//go:debug %s=%s\n", setting.Key, setting.Value)
	}
	return lines, err
}

// moveToModuleOf makes the builder use a temporary main module, with the requirements and replacements
// of the module in which a folder is. It returns the import path of the folder.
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

// moveTo makes the builder use the module of a folder, with a copy of its go.mod that requires Quorumlab.
// It returns the path of the original.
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
		return "", fmt.Errorf("%s is in no module; add a go.mod", dir)
	}
	sums, _ := os.ReadFile(strings.TrimSuffix(original, ".mod") + ".sum") // without them, the go command asks for them
	more, _ := os.ReadFile(filepath.Join(quorumlab, "go.sum"))
	copied := filepath.Join(work, "go.mod")
	if err := errors.Join(os.WriteFile(copied, text, 0o644), os.WriteFile(filepath.Join(work, "go.sum"), append(sums, more...), 0o644)); err != nil {
		return "", err
	}
	b.flags = append(slices.Clip(b.flags), "-mod=mod", "-modfile="+copied) // the last ones count
	if strings.HasPrefix(string(text), "module quorumlab\n") {
		return original, nil
	}
	_, err = b.run(ctx, "mod", "edit", "-require", "quorumlab@v0.0.0", "-replace", "quorumlab="+quorumlab, copied)
	return original, err
}

// addReplacements adds flags for go mod edit, so that a module is built with the forks that its go.mod
// names. Its replacements by folders are not in the module.
func (b builder) addReplacements(ctx context.Context, edits []string, module string) ([]string, error) {
	file, err := b.readModFile(ctx, filepath.Join(module, "go.mod"))
	for _, r := range file.Replace {
		if r.New.Version != "" {
			edits = append(edits, "-replace", strings.TrimSuffix(r.Old.Path+"@"+r.Old.Version, "@")+"="+r.New.Path+"@"+r.New.Version)
		}
	}
	return edits, err
}

// copyModule copies a module from the module cache, unless that has been done.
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
	if err := os.Rename(partial, to); err != nil && !errors.Is(err, os.ErrExist) { // another test was faster
		return err
	}
	return nil
}
