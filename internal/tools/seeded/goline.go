package seeded

import (
	"go/version"
	"os"
	"path/filepath"
	"regexp"
)

// newestGoLine returns the highest go directive among the modules that contain the packages, or ""
// if there is none. It reads go.mod directly, because the installed go command may be too old to
// parse the file.
func newestGoLine(packages []string) string {
	if len(packages) == 0 {
		return goLineOf(".")
	}
	newest := ""
	for _, pattern := range packages {
		line := goLineOf(pattern)
		if version.Compare("go"+line, "go"+newest) > 0 {
			newest = line
		}
	}
	return newest
}

var goDirective = regexp.MustCompile(`(?m)^\s*go\s+(\d[\w.]*)`)

// goLineOf returns the go directive of the nearest go.mod. If the pattern is not a directory, the
// search continues in its parent directories.
func goLineOf(pattern string) string {
	dir, err := filepath.Abs(pattern)
	if err != nil {
		return ""
	}
	for {
		text, err := os.ReadFile(filepath.Join(dir, "go.mod"))
		if found := goDirective.FindSubmatch(text); found != nil {
			return string(found[1])
		}
		parent := filepath.Dir(dir)
		if err == nil || parent == dir {
			return ""
		}
		dir = parent
	}
}
