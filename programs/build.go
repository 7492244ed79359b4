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

	"quorumlab/internal/system/atomicfile"
	"quorumlab/internal/text/shell"
	"quorumlab/internal/tools/toolchain"
)

// packageDir is the directory of the package under test, which is the initial working directory of
// a test binary.
var packageDir, _ = os.Getwd()

// builds caches the results of this process's builds and package listings. See once.
var builds sync.Map

// once calls f the first time that it sees a key, and returns the cached result on later calls.
func once[T any](key string, f func() (T, error)) (T, error) {
	first, _ := builds.LoadOrStore(key, sync.OnceValues(f))
	return first.(func() (T, error))()
}

// build compiles the test binary and the cluster's commands with the overlay, relying on the go
// command's build cache for speed. It also returns the assertions that the test must reach.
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
	}
	built.path, err = once("test", func() (string, error) { return b.test(ctx) })
	return built, assertions, err
}

// builder runs the go command with the flags of the current go test invocation, plus the flags that
// the simulator requires.
type builder struct {
	toolchain      toolchain.Go
	cache, overlay string
	dir            string // working directory of the go command
	flags, env     []string
	cover          []string // additional build flags for code coverage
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
	if !slices.Contains(flags, "-race") { // the race detector requires cgo
		b.env = append(b.env, "CGO_ENABLED=0")
	}
	if mode := testing.CoverMode(); mode != "" {
		b.cover = []string{"-covermode=" + mode, "-coverpkg=" + cmp.Or(shell.GoFlag("-coverpkg"), packageDir)}
	}
	return b, nil
}

// needsLinux returns an error that explains how to run the test on an operating system other than
// Linux.
func needsLinux(system string) error {
	advice := "Run the following command in the directory that contains your go.mod. If go.mod replaces modules with directories outside it, add a -v flag for each.\n\t" + dockerCommand
	if system == "windows" {
		advice = "Run wsl --install, install Go inside WSL, and run the test there."
	}
	return fmt.Errorf("package programs requires Linux, but the operating system is %s. %s", system, advice)
}

// dockerCommand runs the tests in a Linux container. It keeps Go's caches in volumes, because the
// first build takes minutes.
const dockerCommand = `docker run --rm -v "$PWD:$PWD" -w "$PWD" -v go-modules:/go -v go-cache:/root/.cache golang:1.27 go test ./...`

// run runs a go subcommand and returns its standard output.
func (b builder) run(ctx context.Context, verb string, arguments ...string) (string, error) {
	if verb == "test" || verb == "build" || verb == "list" {
		arguments = slices.Concat(b.flags, arguments)
	}
	command := b.toolchain.Command(ctx, append([]string{verb}, arguments...)...)
	command.WaitDelay = time.Second // after cancellation, do not wait for compilers that are still running
	command.Dir, command.Env = b.dir, append(command.Env, b.env...)
	var stderr strings.Builder
	command.Stderr = &stderr
	out, err := command.Output()
	switch {
	case ctx.Err() != nil:
		return "", errors.New("the first build did not finish before the test timeout; run the test again to resume the build, or add -timeout 1h")
	case err != nil:
		return "", fmt.Errorf("go %s: %w\n%s%s", verb, err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

// output returns the path in the cache directory for a package's binary.
func (b builder) output(pkg string) string {
	key := fmt.Sprint(pkg, packageDir, b.dir, b.overlay, b.flags, b.cover)
	return filepath.Join(b.cache, "tests", fmt.Sprintf("%x", sha256.Sum256([]byte(key)))[:24])
}

// test builds the test binary and returns its path.
func (b builder) test(ctx context.Context) (string, error) {
	path := b.output("")
	if _, err := b.run(ctx, "test", slices.Concat(b.cover, []string{"-c", "-vet=off", "-o", path, "-overlay", b.overlay, packageDir})...); err != nil {
		return "", fmt.Errorf("%w%s", err, b.usingCgo(ctx, "-test", packageDir))
	}
	return path, markUsed(path)
}

// markUsed marks a cached binary as recently used, and removes binaries that have been unused for
// longer than maxUnusedAge.
func markUsed(path string) error {
	now := time.Now()
	return errors.Join(os.Chtimes(path, now, now), removeUnused(filepath.Dir(path), now.Add(-maxUnusedAge)))
}

// overlayInEnvironment returns the value of the -overlay flag in GOFLAGS, or "" if there is none.
func overlayInEnvironment() (path string) {
	for flag := range strings.FieldsSeq(os.Getenv("GOFLAGS")) {
		if value, ok := strings.CutPrefix(strings.TrimLeft(flag, "-"), "overlay="); ok {
			path = value
		}
	}
	return path
}

// mergeOverlays combines the toolchain's overlay with the user's, because the go command accepts
// only one. If the path of the user's overlay is relative, it is resolved against dir. The merged
// overlay is written to the directory to, and its path is returned.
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
	text, _ := json.Marshal(all) // cannot fail: the value contains only strings
	path = filepath.Join(to, fmt.Sprintf("%x.json", sha256.Sum256(text)))
	return path, atomicfile.Write(path, text, 0o644) // another test may be writing the same file
}

// maxUnusedAge is how long a cached binary is kept after its last use. It matches Go's build cache.
const maxUnusedAge = 5 * 24 * time.Hour

// removeUnused removes the files in dir that were last used before the given time. It ignores
// errors from removing a file, because another test may be cleaning up concurrently.
func removeUnused(dir string, before time.Time) error {
	files, err := os.ReadDir(dir)
	for _, f := range files {
		if info, failed := f.Info(); failed == nil && info.ModTime().Before(before) {
			_ = os.Remove(filepath.Join(dir, f.Name()))
		}
	}
	return err
}

// usingCgo returns advice for a failed build if the package depends on packages that use cgo, and
// "" otherwise.
func (b builder) usingCgo(ctx context.Context, pkg ...string) string {
	b.env = append(slices.Clip(b.env), "CGO_ENABLED=1")
	if out, _ := b.run(ctx, "list", append([]string{"-e", "-deps", "-f", "{{if and .CgoFiles (not .Standard)}}{{.ImportPath}}{{end}}"}, pkg...)...); out != "" {
		return fmt.Sprintf("The simulator cannot run C code. Replace these packages, which use cgo: %s", strings.Join(strings.Fields(out), ", "))
	}
	return ""
}

// builtWith returns the build flags and tags of the running test binary that also apply when it is
// rebuilt for the simulator.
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
			// Exclude the simulator itself from race detection. It needs no locks, because only one
			// goroutine runs at a time.
			flags = append(flags, "-race", "-gcflags=quorumlab/programs=-race=false", "-gcflags=syscall=-race=false")
		case s.Key == "-tags" && s.Value != "":
			tags = "," + s.Value
		}
	}
	return flags, tags
}

// runPattern returns a -test.run pattern that matches exactly the named test.
func runPattern(test string) string {
	parts := strings.Split(test, "/")
	for i, p := range parts {
		parts[i] = "^" + regexp.QuoteMeta(p) + "$"
	}
	return strings.Join(parts, "/")
}
