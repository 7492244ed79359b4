package toolchain

import (
	"context"
	"errors"
	"fmt"
	"go/version"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// releases are those that the overlay is tested with, the oldest first. .ci/run tests each of them.
var releases = []string{"1.26", "1.27"}

// fallbackVersion replaces a Go that doesn't work. It is of the newest release, which accepts the most modules.
const fallbackVersion = "go1.27.3"

// minLinuxVersion is the first release in which an overlay can add a package to the standard library. On Linux,
// quorumlab test adds its kernel that way.
const minLinuxVersion = "1.26.5"

// Supported returns a toolchain to which the overlay applies, and which can build a module with the given go
// line, such as "1.22". That is [Installed] if possible. Otherwise the go command gets one through GOTOOLCHAIN,
// which may download it, and the note tells the user so.
func Supported(ctx context.Context, goLine string) (g Go, note string, err error) {
	installed, err := queryGo(ctx)
	if errors.Is(err, errNoGo) {
		return Go{}, "", err
	}
	if err != nil { // it may have failed to get the toolchain that go.mod names
		installed, err = queryGo(ctx, "GOTOOLCHAIN=local")
	}
	if err != nil {
		return Go{}, "", err
	}

	var reason string
	switch {
	case !installed.isSupported():
		reason = installed.describeUnsupported()
	case !installed.accepts(goLine):
		reason = fmt.Sprintf("your go.mod needs Go %s, but the go command is %s", goLine, installed.Version)
	case runtime.GOOS == "linux" && !installed.accepts(minLinuxVersion):
		reason = fmt.Sprintf("on Linux, this needs Go %s or later, but the go command is %s", minLinuxVersion, installed.Version)
	default:
		return installed, "", nil
	}
	if !(Go{Version: fallbackVersion}).accepts(goLine) {
		return Go{}, "", fmt.Errorf("your go.mod needs Go %s, but this version of Quorumlab would use %s. In your module, type: go mod edit -go %s -toolchain none",
			goLine, fallbackVersion, releases[0])
	}
	g, err = fetchFallback(ctx)
	if err != nil {
		return Go{}, "", fmt.Errorf("%s, and it could not switch to %s: %w\n%s", reason, fallbackVersion, err, adviceToInstall)
	}
	return g, fmt.Sprintf("These runs use %s, through GOTOOLCHAIN: %s.", g.Version, reason), nil
}

// adviceToInstall needs no GOTOOLCHAIN, which Go has only had since 1.21.
const adviceToInstall = "Install " + fallbackVersion + " from https://go.dev/dl, and put its bin folder first in PATH. On Linux and macOS, type:\n" +
	"\texport PATH=/usr/local/go/bin:$PATH"

func fetchFallback(ctx context.Context) (Go, error) {
	g, err := queryGo(ctx, "GOTOOLCHAIN="+fallbackVersion)
	if err == nil && g.number() != fallbackVersion {
		return Go{}, errors.New("it ignores GOTOOLCHAIN")
	}
	return g, err
}

// versionNumber matches the number in a version such as go1.26.8, go1.27rc1 or "go1.26.8 X:nodwarf5".
var versionNumber = regexp.MustCompile(`go\d+\.\d+(\.\d+|rc\d+)?`)

// number returns the version as package go/version takes it.
func (g Go) number() string { return versionNumber.FindString(g.Version) }

// accepts reports whether the toolchain builds a module with this go line, which may be empty.
func (g Go) accepts(goLine string) bool { return version.Compare(g.number(), "go"+goLine) >= 0 }

// isSupported reports whether the overlay was tested with this release. Even if all changes apply to another
// one, it may have a new source of randomness.
func (g Go) isSupported() bool {
	release := strings.TrimPrefix(version.Lang(g.number()), "go")
	return slices.Contains(releases, release)
}

func (g Go) describeUnsupported() string {
	return fmt.Sprintf("this version of Quorumlab works with Go %s, but the go command is %s", strings.Join(releases, " and "), g.Version)
}

func (g Go) checkRelease() error {
	if g.isSupported() {
		return nil
	}
	return fmt.Errorf("%s. Put GOTOOLCHAIN=%s before your command in bash or zsh, and Go downloads that release", g.describeUnsupported(), fallbackVersion)
}
