package main

import (
	"cmp"
	"fmt"
	"runtime/debug"
)

// release is the number of the next release, or of this one without -dev. docs/development/releasing.md lists them.
const release = "0.8-dev"

// version describes this program: its release, the commit or the version of the module if one is
// known, and the Go release.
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
			text += " with changes"
		}
	} else if module := info.Main.Version; module != "" && module != "(devel)" {
		text += ", module " + module
	}
	if plantedBug != "" {
		text += ", with the bug " + plantedBug
	}
	return text + ", built with " + info.GoVersion
}
