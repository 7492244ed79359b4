package main

import (
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// link matches a relative Markdown link, and captures its target without the anchor.
var link = regexp.MustCompile(`\]\(([^)#:\s]+)[)#]`)

// linkedFiles returns the files that a reader can reach by following links from the manual, except
// for those that the patterns already embed. The site publishes these files with the manual.
func linkedFiles(module fs.FS, patterns []string) []string {
	reached := make(map[string]bool)
	for _, name := range patterns {
		if strings.HasPrefix(name, "docs/") && path.Ext(name) == ".md" {
			follow(module, name, reached)
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(reached)), func(name string) bool {
		return slices.Contains(patterns, patternOf(name))
	})
}

// follow adds a link's target to reached, along with everything that the target links to. As on the
// site, a directory stands for its README, or else for its contents.
func follow(module fs.FS, name string, reached map[string]bool) {
	info, err := fs.Stat(module, name)
	if err != nil || reached[name] || !canEmbed(module, name) { // the manual's tests report broken links
		return
	}
	if info.IsDir() {
		followDir(module, name, reached)
		return
	}
	reached[name] = true
	if path.Ext(name) != ".md" {
		return
	}
	text, _ := fs.ReadFile(module, name) // if the file is unreadable, the compiler reports it
	for _, m := range link.FindAllSubmatch(text, -1) {
		follow(module, path.Join(path.Dir(name), string(m[1])), reached)
	}
}

func followDir(module fs.FS, dir string, reached map[string]bool) {
	if readme := path.Join(dir, "README.md"); exists(module, readme) {
		follow(module, readme, reached)
		return
	}
	entries, _ := fs.ReadDir(module, dir) // an unreadable directory has no files to publish
	for _, entry := range entries {
		name := path.Join(dir, entry.Name())
		isSubdir := entry.IsDir() && !slices.Contains(skippedDirs, entry.Name())
		if isSubdir || path.Ext(name) == ".go" {
			follow(module, name, reached)
		}
	}
}

// canEmbed reports whether a file belongs to the module itself. The go command cannot embed the files
// of a nested module, and the build must not depend on hidden directories such as .github.
func canEmbed(module fs.FS, name string) bool {
	for ; name != "."; name = path.Dir(name) {
		if !plainName.MatchString(path.Base(name)) || exists(module, path.Join(name, "go.mod")) {
			return false
		}
	}
	return true
}

func exists(module fs.FS, name string) bool {
	_, err := fs.Stat(module, name)
	return err == nil
}
