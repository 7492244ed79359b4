package programs

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/renameio/v2/maybe"

	"quorumlab/internal/text/shell"
	"quorumlab/programs/toolchain"
)

// packageDir is the folder of the package under test. Tests begin there.
var packageDir, _ = os.Getwd()

// builds keeps what this process has built or listed, by a key.
var builds sync.Map

// once returns the same result for each call with a key.
func once[T any](key string, f func() (T, error)) (T, error) {
	first, _ := builds.LoadOrStore(key, sync.OnceValues(f))
	return first.(func() (T, error))()
}

// build builds the test binary of this package and the commands of a cluster, with the overlay. The go
// command caches the parts. It also returns the assertions that the test has to reach.
func (c Cluster) build(t *testing.T) (built *testBinary, assertions []assertion, err error) {
	ctx := t.Context()
	if end, limited := t.Deadline(); limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, end.Add(-2*time.Second))
		defer cancel()
	}
	defer showProgress(terminal{}, t.Name())()
	b, err := once("builder", newBuilder)
	if err != nil {
		return nil, nil, err
	}
	built = &testBinary{cluster: c, options: options{Binaries: make(map[string]string), Date: c.Date, Cover: coverTarget() != ""}}
	for _, v := range c.versions() {
		var one builtCommand
		if v.main != nil {
			pkg, testFile := sourceOf(v.main)
			one.assertions, err = once("assertions "+pkg, func() ([]assertion, error) { return b.assertions(ctx, pkg) })
			assertions = append(assertions, assertionsIn(testFile)...)
		} else if one, err = once("command "+v.pkg, func() (builtCommand, error) { return b.command(ctx, v.pkg) }); err != nil {
			err = fmt.Errorf("programs.Command(%q): %w", v.pkg, err)
		} else {
			built.options.Binaries[v.pkg] = one.path
			built.options.KernelPackages, err = once("kernel", func() (string, error) { return b.kernelPackages(ctx) })
		}
		if err != nil {
			return nil, nil, err
		}
		assertions = append(assertions, one.assertions...)
		if one.oldTimers && !slices.Contains(built.oldTimers, v.pkg) {
			built.oldTimers = append(built.oldTimers, v.pkg)
		}
	}
	built.path, err = once("test", func() (string, error) { return b.test(ctx) })
	return built, assertions, err
}

// builder runs the go command as go test was run, but for the simulator.
type builder struct {
	toolchain      toolchain.Go
	cache, overlay string
	dir            string // in which the go command runs
	flags, env     []string
	cover          []string // more flags for what is compiled
}

func newBuilder() (b builder, err error) {
	if runtime.GOOS != "linux" {
		return b, needsLinux(runtime.GOOS)
	}
	installed, err := toolchain.Installed()
	if err != nil {
		return b, err
	}
	if b.cache, err = os.UserCacheDir(); err != nil {
		return b, err
	}
	b.cache = filepath.Join(b.cache, "quorumlab")
	if b.toolchain, err = installed.OutsideModuleCache(b.cache); err != nil {
		return b, err
	}
	if b.overlay, err = b.toolchain.Overlay(b.cache); err != nil {
		return b, err
	}
	b.dir = cmp.Or(shell.GoFolder(), packageDir)
	if own := cmp.Or(shell.GoFlag("-overlay"), overlayInEnvironment()); own != "" {
		if b.overlay, err = mergeOverlays(b.overlay, own, b.dir, filepath.Dir(b.overlay)); err != nil {
			return b, fmt.Errorf("-overlay: %w", err)
		}
	}
	flags, tags := builtWith()
	b.flags = append(flags, "-tags", toolchain.Tag+tags)
	if !slices.Contains(flags, "-race") { // it needs cgo
		b.env = append(b.env, "CGO_ENABLED=0")
	}
	if mode := testing.CoverMode(); mode != "" {
		b.cover = []string{"-covermode=" + mode, "-coverpkg=" + cmp.Or(shell.GoFlag("-coverpkg"), packageDir)}
	}
	return b, nil
}

// needsLinux says how to run a test on another system.
func needsLinux(system string) error {
	advice := "In the folder of your go.mod, type this. If go.mod replaces modules by folders outside of it, add a -v for each.\n\t" + dockerCommand
	if system == "windows" {
		advice = "Type wsl --install, install Go in that Linux, and run the test there."
	}
	return fmt.Errorf("package programs needs Linux, and this is %s. %s", system, advice)
}

// dockerCommand keeps the caches, because the first build takes minutes.
const dockerCommand = `docker run --rm -v "$PWD:$PWD" -w "$PWD" -v go-modules:/go -v go-cache:/root/.cache golang:1.26 go test ./...`

// run runs a verb of the go command, and returns what it has printed.
func (b builder) run(ctx context.Context, verb string, arguments ...string) (string, error) {
	if verb == "test" || verb == "build" || verb == "list" {
		arguments = slices.Concat(b.flags, arguments)
	}
	command := b.toolchain.Command(ctx, append([]string{verb}, arguments...)...)
	command.WaitDelay = time.Second // compilers go on
	command.Dir, command.Env = b.dir, append(command.Env, b.env...)
	var stderr strings.Builder
	command.Stderr = &stderr
	out, err := command.Output()
	switch {
	case ctx.Err() != nil:
		return "", errors.New("the first build takes longer than this test may. Run it again: the build goes on from there. Or add -timeout 1h")
	case err != nil:
		return "", fmt.Errorf("go %s: %w\n%s%s", verb, err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

// output returns the path for the binary of a package.
func (b builder) output(pkg string) string {
	key := fmt.Sprint(pkg, packageDir, b.dir, b.overlay, b.flags, b.cover)
	return filepath.Join(b.cache, "tests", fmt.Sprintf("%x", sha256.Sum256([]byte(key)))[:24])
}

// test builds the test binary, and returns its path.
func (b builder) test(ctx context.Context) (string, error) {
	path := b.output("")
	if _, err := b.run(ctx, "test", slices.Concat(b.cover, []string{"-c", "-vet=off", "-o", path, "-overlay", b.overlay, packageDir})...); err != nil {
		return "", fmt.Errorf("%w%s", err, b.usingCgo(ctx, "-test", packageDir))
	}
	return path, keep(path)
}

// keep marks a binary as used, and removes those that no longer are.
func keep(path string) error {
	now := time.Now()
	return errors.Join(os.Chtimes(path, now, now), removeUnused(filepath.Dir(path), now.Add(-maxUnusedAge)))
}

// overlayInEnvironment returns the value of -overlay in GOFLAGS.
func overlayInEnvironment() (path string) {
	for flag := range strings.FieldsSeq(os.Getenv("GOFLAGS")) {
		if value, ok := strings.CutPrefix(strings.TrimLeft(flag, "-"), "overlay="); ok {
			path = value
		}
	}
	return path
}

// mergeOverlays returns an overlay with the files of the toolchain's and the user's, because the go
// command takes only one. A relative path of the user's begins in a folder. The result is in another.
func mergeOverlays(toolchains, users, dir, to string) (path string, err error) {
	if !filepath.IsAbs(users) {
		users = filepath.Join(dir, users)
	}
	var all struct{ Replace map[string]string }
	for _, path := range []string{users, toolchains} {
		text, err := os.ReadFile(path)
		if err == nil {
			err = json.Unmarshal(text, &all)
		}
		if err != nil {
			return "", err
		}
	}
	text, _ := json.Marshal(all) // it has only strings
	path = filepath.Join(to, fmt.Sprintf("%x.json", sha256.Sum256(text)))
	return path, maybe.WriteFile(path, text, 0o644) // another test may write it too
}

// maxUnusedAge is how long a test binary stays after its last use, as in Go's build cache.
const maxUnusedAge = 5 * 24 * time.Hour

// removeUnused removes the files of a folder that were last used before a time. Another test may do so too.
func removeUnused(dir string, before time.Time) error {
	files, err := os.ReadDir(dir)
	for _, f := range files {
		if info, failed := f.Info(); failed == nil && info.ModTime().Before(before) {
			_ = os.Remove(filepath.Join(dir, f.Name()))
		}
	}
	return err
}

// usingCgo explains a failed build, if a package needs packages with C code.
func (b builder) usingCgo(ctx context.Context, pkg ...string) string {
	b.env = append(slices.Clip(b.env), "CGO_ENABLED=1")
	if out, _ := b.run(ctx, "list", append([]string{"-e", "-deps", "-f", "{{if and .CgoFiles (not .Standard)}}{{.ImportPath}}{{end}}"}, pkg...)...); out != "" {
		return fmt.Sprintf("The simulator can't run C code. Replace these packages, which use cgo: %s", strings.Join(strings.Fields(out), ", "))
	}
	return ""
}

// builtWith returns the build flags of this test binary that matter to the other one.
func builtWith() (flags []string, tags string) {
	for _, name := range []string{"-mod", "-modfile", "-ldflags", "-gcflags"} {
		if value := shell.GoFlag(name); value != "" {
			flags = append(flags, name+"="+value)
		}
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return flags, ""
	}
	for _, s := range info.Settings {
		switch {
		case s.Key == "-race" && s.Value == "true":
			// The simulator itself needs no locks, because goroutines take turns.
			flags = append(flags, "-race", "-gcflags=quorumlab/programs=-race=false", "-gcflags=syscall=-race=false")
		case s.Key == "-tags" && s.Value != "":
			tags = "," + s.Value
		}
	}
	return flags, tags
}

// runPattern is a pattern for -test.run that selects one test.
func runPattern(test string) string {
	parts := strings.Split(test, "/")
	for i, p := range parts {
		parts[i] = "^" + regexp.QuoteMeta(p) + "$"
	}
	return strings.Join(parts, "/")
}
