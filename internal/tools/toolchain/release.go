package toolchain

import (
	"context"
	"errors"
	"fmt"
	"go/version"
	"regexp"
)

// release is the Go release for which the overlay is written.
const release = "1.27"

// fallbackVersion is the toolchain to use if the installed Go is unsuitable.
const fallbackVersion = "go1.27.5"

// Supported returns a toolchain that the overlay supports and that can build a module with the
// given go directive, such as "1.22". It prefers the [Installed] toolchain. Otherwise it selects a
// fallback through GOTOOLCHAIN, which the go command may have to download, and returns a note that
// explains the switch to the user.
func Supported(ctx context.Context, goLine string) (g Go, note string, err error) {
	installed, err := queryGo(ctx)
	if errors.Is(err, errNoGo) {
		return Go{}, "", err
	}
	if err != nil { // the go command may have failed to download the toolchain named in go.mod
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
		reason = fmt.Sprintf("your go.mod requires Go %s, but the go command is %s", goLine, installed.Version)
	default:
		return installed, "", nil
	}
	if !(Go{Version: fallbackVersion}).accepts(goLine) {
		return Go{}, "", fmt.Errorf("your go.mod requires Go %s, but this version of Quorumlab would use %s. In your module, run: go mod edit -go %s -toolchain none",
			goLine, fallbackVersion, release)
	}
	g, err = fetchFallback(ctx)
	if err != nil {
		return Go{}, "", fmt.Errorf("%s, and switching to %s failed: %w\n%s", reason, fallbackVersion, err, adviceToInstall)
	}
	return g, fmt.Sprintf("These runs use %s, selected through GOTOOLCHAIN, because %s.", g.Version, reason), nil
}

// adviceToInstall explains how to install Go manually, because releases before 1.21 do not support
// GOTOOLCHAIN.
const adviceToInstall = "Install " + fallbackVersion + " from https://go.dev/dl, and put its bin directory first in PATH. On Linux and macOS, run:\n" +
	"\texport PATH=/usr/local/go/bin:$PATH"

func fetchFallback(ctx context.Context) (Go, error) {
	g, err := queryGo(ctx, "GOTOOLCHAIN="+fallbackVersion)
	if err == nil && g.number() != fallbackVersion {
		return Go{}, errors.New("the go command ignores GOTOOLCHAIN")
	}
	return g, err
}

// versionNumber matches the version number in strings such as "go1.27.5", "go1.27rc1" and "go1.27.5
// X:nodwarf5".
var versionNumber = regexp.MustCompile(`go\d+\.\d+(\.\d+|rc\d+)?`)

// number returns the toolchain's version in the format that package go/version expects.
func (g Go) number() string { return versionNumber.FindString(g.Version) }

// accepts reports whether the toolchain can build a module with the given go directive, which may
// be empty.
func (g Go) accepts(goLine string) bool { return version.Compare(g.number(), "go"+goLine) >= 0 }

// isSupported reports whether the overlay has been tested with this Go release. An untested release
// may have new sources of nondeterminism, even if all the patches apply cleanly.
func (g Go) isSupported() bool { return version.Lang(g.number()) == "go"+release }

func (g Go) describeUnsupported() string {
	return fmt.Sprintf("this version of Quorumlab supports Go %s, but the go command is %s", release, g.Version)
}

func (g Go) checkRelease() error {
	if g.isSupported() {
		return nil
	}
	return fmt.Errorf("%s. In bash or zsh, prefix your command with GOTOOLCHAIN=%s to download and use that release", g.describeUnsupported(), fallbackVersion)
}
