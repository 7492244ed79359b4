package seeded

import (
	"go/version"
	"os"
	"path/filepath"
	"regexp"
)

// newestGoLine returns the newest release of Go that the modules of some packages ask for, or "". It doesn't
// ask the go command, which may be too old to read their go.mod.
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

// goLineOf reads the nearest go.mod. A pattern that is no folder gets that of the folders above it.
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
