package maelstrom

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"quorumlab/internal/text/shell"
	"quorumlab/internal/tools/maelstrom/process"
)

// program describes the node executable and how to run it.
type program struct {
	command  process.Command
	module   *process.Module // non-nil for a .wasm file
	realTime string          // why the nodes run in real time, or empty for virtual time
	// runner returns the process.Runner to use for one run.
	runner func() process.Runner
}

func findProgram(ctx context.Context, o *Options) (*program, error) {
	path, err := findFile(o.Bin)
	if err != nil {
		return nil, fmt.Errorf("--bin: %w", err)
	}
	p := &program{command: process.Command{Context: ctx, Path: path, Env: environment(), StepLimit: o.StepLimit}}
	p.runner = p.nativeRunner
	for _, argument := range o.Args {
		// nodes run in a different working directory
		if info, err := os.Stat(argument); err == nil && info.Mode().IsRegular() && strings.ContainsAny(argument, "./") {
			argument, _ = filepath.Abs(argument)
		}
		p.command.Args = append(p.command.Args, argument)
	}
	switch {
	case isModule(path) && o.RealTime:
		return nil, errors.New("--real-time: not supported for .wasm files, which always run in virtual time")
	case isModule(path):
		defer o.Working("compiling " + o.Bin)()
		if p.module, err = process.Compile(p.command); err != nil {
			return nil, fmt.Errorf("--bin: %w", err)
		}
		p.runner = func() process.Runner { return p.module }
	case o.RealTime:
		p.realTime = "--real-time was specified"
	case process.CanTrace() != nil:
		p.realTime = process.CanTrace().Error()
	}
	return p, nil
}

func (p *program) isTraced() bool { return p.module == nil && p.realTime == "" }

func isModule(path string) bool { return strings.EqualFold(filepath.Ext(path), ".wasm") }

// findFile returns the absolute path of the named program, searching the current directory first
// and then PATH.
func findFile(name string) (string, error) {
	if name == "" {
		return "", errors.New("required; want the node's program, such as ./node.py")
	}
	info, err := os.Stat(name)
	if err != nil || info.IsDir() {
		if path, missing := exec.LookPath(name); missing == nil {
			return filepath.Abs(path)
		} else if err == nil {
			return "", fmt.Errorf("%s is a directory; want a program", name)
		}
		return "", fmt.Errorf("%s does not exist", name)
	}
	path, err := filepath.Abs(name)
	if err != nil || isModule(path) {
		return path, err
	}
	if _, err := exec.LookPath(path); err != nil {
		return "", fmt.Errorf("%s is not executable; run %s, or specify its interpreter, as in --bin python3 %s", name, shell.Line("chmod", "+x", name), shell.Line(name))
	}
	return path, checkInterpreter(name)
}

// checkInterpreter diagnoses mistakes in a script's shebang line, which the operating system
// reports only as "exec format error" or "no such file".
func checkInterpreter(name string) error {
	file, err := os.Open(name)
	if err != nil {
		return nil // an unreadable file may still be executable
	}
	defer file.Close()
	start, _ := io.ReadAll(io.LimitReader(file, 256))
	line, _, _ := bytes.Cut(start, []byte("\n"))
	words := strings.Fields(strings.TrimPrefix(string(line), "#!"))
	switch {
	case os.PathSeparator != '/' || bytes.ContainsRune(start, 0):
	case !bytes.HasPrefix(line, []byte("#!")) || len(words) == 0:
		return fmt.Errorf("%s has no shebang line; start the file with a line such as #!/usr/bin/env python3", name)
	case bytes.HasSuffix(line, []byte("\r")):
		return fmt.Errorf("the first line of %s ends with a carriage return; save the file with Unix line endings", name)
	default:
		if _, err := os.Stat(words[0]); err != nil {
			return fmt.Errorf("the first line of %s specifies the interpreter %q, which does not exist", name, words[0])
		}
	}
	return nil
}

// environment returns the user's environment variables, adjusted to remove sources of
// nondeterminism between runs.
func environment() []string {
	env := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains([]string{"_", "PWD", "OLDPWD", "SHLVL", "PYTHONDONTWRITEBYTECODE", "JAVA_TOOL_OPTIONS"}, name)
	})
	slices.Sort(env)
	return append(env, "PYTHONDONTWRITEBYTECODE=1", "JAVA_TOOL_OPTIONS="+strings.TrimSpace(os.Getenv("JAVA_TOOL_OPTIONS")+" -XX:-UsePerfData"))
}

// nativeRunner returns a runner whose nodes share a new, empty working directory. Files therefore
// survive the kill nemesis, but do not carry over to other runs.
func (p *program) nativeRunner() process.Runner {
	c := p.command
	c.Dir = filepath.Join(os.TempDir(), "maelstrom-"+rand.Text()) // the name has the same length in every run
	_ = os.Mkdir(c.Dir, 0o700)                                    // any error is reported when a node fails to start
	if p.realTime != "" {
		return tempDirRunner{process.NewRealTime(c), c.Dir}
	}
	return tempDirRunner{process.NewTraced(c), c.Dir}
}

// tempDirRunner is a process.Runner that removes its working directory when it is closed.
type tempDirRunner struct {
	process.Runner
	dir string
}

func (r tempDirRunner) Close() {
	r.Runner.Close()
	_ = os.RemoveAll(r.dir)
}

func (p *program) close() {
	if p.module != nil {
		p.module.Release()
	}
}
