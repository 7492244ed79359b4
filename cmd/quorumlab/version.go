package main

import (
	"cmp"
	"fmt"
	"runtime/debug"
)

// release is the version number. A "-dev" suffix marks a development build of the upcoming release.
// Past releases are listed in docs/development/releasing.md.
const release = "0.19-dev"

// version returns the output of --version: the release number, the commit or module version if
// known, and the Go version.
func version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return release
	}
	return describeBuild(info)
}

func describeBuild(info *debug.BuildInfo) string {
	set := make(map[string]string)
	for _, s := range info.Settings {
		set[s.Key] = s.Value
	}
	text := release
	if revision := set["vcs.revision"]; revision != "" {
		text += fmt.Sprintf(", commit %.12s of %s", revision, cmp.Or(set["vcs.time"], "unknown time"))
		if set["vcs.modified"] == "true" {
			text += " with uncommitted changes"
		}
	} else if module := info.Main.Version; module != "" && module != "(devel)" {
		text += ", module " + module
	}
	if plantedBug != "" {
		text += ", with planted bug " + plantedBug
	}
	return text + ", built with " + info.GoVersion
}
