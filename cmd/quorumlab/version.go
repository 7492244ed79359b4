package main

import (
	"cmp"
	"fmt"
	"runtime/debug"
)

// version describes this program: the version of the module, the commit if it is known, and the
// Go release.
func version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "(unknown build)"
	}
	return describeBuild(info)
}

func describeBuild(info *debug.BuildInfo) string {
	set := make(map[string]string)
	for _, s := range info.Settings {
		set[s.Key] = s.Value
	}
	text := cmp.Or(info.Main.Version, "(devel)")
	if revision := set["vcs.revision"]; revision != "" {
		text += fmt.Sprintf(", commit %.12s of %s", revision, cmp.Or(set["vcs.time"], "unknown time"))
		if set["vcs.modified"] == "true" {
			text += " with changes"
		}
	}
	if plantedBug != "" {
		text += ", with the bug " + plantedBug
	}
	return text + ", built with " + info.GoVersion
}
