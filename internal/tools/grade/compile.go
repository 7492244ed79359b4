package grade

import (
	"fmt"
	"regexp"
	"strings"
)

// compilerLine matches a compiler error, capturing the file name, position and message.
var compilerLine = regexp.MustCompile(`^(?:.*[/\\])?([^/\\:]+\.go):([\d:]+): (.*)$`)

// compileErrors rewrites the go command's output so that it makes sense to a student who cannot see
// the grader's files.
func (s solution) compileErrors(output string) string {
	var about, missing []string
	for line := range strings.Lines(output) {
		m := compilerLine.FindStringSubmatch(strings.TrimSpace(line))
		if m == nil {
			continue
		}
		file, position, text := m[1], m[2], m[3]
		if name, _, other := strings.Cut(text, "; to add it:"); other {
			text = strings.Replace(name, "no required module provides package", "use only the standard library and quorumlab, not", 1)
		}
		if _, own := s.files[file]; own {
			about = append(about, fmt.Sprintf("%s:%s: %s", file, position, text))
		} else {
			missing = append(missing, "your code does not match what the grader expects: "+text+"; do not change the exercise's names or types")
		}
	}
	if len(about) == 0 {
		about = missing
	}
	if len(about) == 0 {
		return output
	}
	if len(s.others) > 0 {
		about = append(about, fmt.Sprintf("These files were ignored because they are not in package %s: %s", s.exercise, strings.Join(s.others, ", ")))
	}
	return s.renameFile(strings.Join(about, "\n"))
}

// renameFile replaces the exercise's standard file name in text with the name that the student
// used. It applies only to single-file submissions, which are renamed before they are compiled.
func (s solution) renameFile(text string) string {
	if s.name == "" {
		return text
	}
	return strings.ReplaceAll(text, s.exercise+".go:", s.name+":")
}
