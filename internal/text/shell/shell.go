// Package shell builds the command lines that Quorumlab prints. They can be pasted into bash, zsh
// or PowerShell, and work regardless of how the current program was started.
package shell

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

const (
	module  = "quorumlab"
	command = module + "/cmd/quorumlab" // import path of the quorumlab command
)

// Quorumlab returns the command line that runs quorumlab with these arguments. In a user's module,
// the line first adds the command, whose libraries are not part of the installation.
func Quorumlab(arguments ...string) string {
	if !testing.Testing() && built().Path == command {
		return invocation(append(program(os.Args[0]), arguments...)...)
	}
	// running in a browser, a test, or another program that imports our packages
	line := SharedLine(append([]string{"go", "run", command}, arguments...)...)
	if isDependency(built()) {
		return Line("go", "get", "-tool", command) + "; " + line // older versions of PowerShell have no &&
	}
	return line
}

// IsQuorumlab reports whether line runs quorumlab in the way that [Quorumlab] does.
func IsQuorumlab(line string) bool { return strings.HasPrefix(line, Quorumlab()+" ") }

// isDependency reports whether a program obtained Quorumlab through a replace directive, as opposed
// to being built in a clone, or in a workspace that includes a clone.
func isDependency(program *debug.BuildInfo) bool {
	return slices.ContainsFunc(program.Deps, func(m *debug.Module) bool { return m.Path == module && m.Replace != nil })
}

// Self returns the command line that started this program.
func Self() string {
	if testing.Testing() {
		return GoTest("")
	}
	return invocation(append(program(os.Args[0]), os.Args[1:]...)...)
}

// WithoutPath replaces the program's path at the start of line with its base name. Use it for
// output that users share, such as figure captions, because the path is meaningless on other
// machines.
func WithoutPath(line string) string {
	name := filepath.Base(os.Args[0])
	if built().Path == command {
		name = "quorumlab"
	}
	return WithoutHome(renamed(line, os.Args[0], name))
}

// renamed returns line with the program old replaced by name. A line that runs a different program
// is returned unchanged.
func renamed(line, old, name string) string {
	arguments, found := strings.CutPrefix(line, invocation(old))
	if !found || arguments != "" && arguments[0] != ' ' {
		return line
	}
	return invocation(name) + arguments
}

// temporary matches the directory in $GOTMPDIR or $GOCACHE where go run places the binary.
var temporary = regexp.MustCompile(`(/b\d+/exe|/[0-9a-f]{64}-d)$`)

// program returns the command that reruns the current program, given its os.Args[0].
func program(name string) []string {
	if !temporary.MatchString(filepath.ToSlash(filepath.Dir(name))) {
		return []string{name}
	}
	main := built().Path
	if main == "command-line-arguments" { // go run was called with file names
		main = command
	}
	return []string{"go", "run", main}
}

func built() *debug.BuildInfo {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info
	}
	return new(debug.BuildInfo)
}

// setting returns the value of a build setting of the current program, or "" if it is not set.
func setting(key string) string {
	for _, s := range built().Settings {
		if s.Key == key {
			return s.Value
		}
	}
	return ""
}

// Line quotes each word as necessary and joins the words into a command line.
func Line(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = quote(word)
	}
	return strings.Join(quoted, " ")
}

// invocation is like SharedLine, but treats the first word as the path of a program.
func invocation(words ...string) string {
	if forPowerShell && quoteShared(words[0]) != words[0] {
		return "& " + SharedLine(words...) // without &, PowerShell treats a quoted path as a string
	}
	return SharedLine(words...)
}

// SameWords reports whether two command lines are equal apart from quoting. Command lines in saved
// files may be quoted differently if they come from another platform or release.
func SameWords(a, b string) bool { return quotes.Replace(a) == quotes.Replace(b) }

var quotes = strings.NewReplacer(`\'`, "", `\"`, "", `'`, "", `"`, "")

// File formats a file name for use as a positional argument, so that it cannot be mistaken for a
// flag.
func File(name string) string {
	if strings.HasPrefix(name, "-") {
		name = "./" + name
	}
	return filepath.ToSlash(name)
}

// forPowerShell selects PowerShell syntax in the few cases where no syntax works in every shell.
// Git Bash on Windows is recognised by the MSYSTEM variable.
var forPowerShell = runtime.GOOS == "windows" && os.Getenv("MSYSTEM") == ""

var (
	// plain matches words that contain no special shell characters. Some characters are special
	// only at the start of a word.
	plain = regexp.MustCompile(`^[\w%+:./-][\w%+:./=@~-]*$`)
	// splitFlag matches flags that PowerShell would split into two arguments, such as
	// -quorumlab.seed.
	splitFlag = regexp.MustCompile(`^-[A-Za-z_].*[.:]`)
	// apostrophe matches the characters that terminate a single-quoted string. In PowerShell, these
	// include typographic quotes.
	apostrophe = regexp.MustCompile(`['‘’‚‛]`)
)

// specialInDoubleQuotes lists the characters that at least one shell interprets inside double
// quotes.
const specialInDoubleQuotes = "\"“”„$`\\!"

// quote quotes word as a single argument. Where possible, the result works in bash, zsh and
// PowerShell.
func quote(word string) string {
	switch {
	case needsNoQuotes(word):
		return word
	case !apostrophe.MatchString(word):
		return "'" + word + "'"
	case !strings.ContainsAny(word, specialInDoubleQuotes):
		return `"` + word + `"`
	case forPowerShell:
		return "'" + apostrophe.ReplaceAllString(word, "$0$0") + "'"
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

func needsNoQuotes(word string) bool {
	if forPowerShell {
		word = strings.ReplaceAll(word, `\`, "/")
	}
	return plain.MatchString(word) && !splitFlag.MatchString(word)
}
