// Package shell builds all command lines that the project prints. Each works when it is
// pasted into bash, zsh or PowerShell, however this program was started.
package shell

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
)

// command is the import path of the command quorumlab.
const command = "quorumlab/cmd/quorumlab"

// Quorumlab returns the command line that runs quorumlab with these arguments.
func Quorumlab(arguments ...string) string {
	if testing.Testing() || built().Path != command { // a page, a test, or another program that uses our packages
		return Line(append([]string{"go", "run", command}, arguments...)...)
	}
	return invocation(append(program(os.Args[0]), arguments...)...)
}

// Self returns the command line that started this program.
func Self() string {
	if testing.Testing() {
		return GoTest("")
	}
	return invocation(append(program(os.Args[0]), os.Args[1:]...)...)
}

// WithoutPath returns a command line for a file that users pass on, such as the caption of a picture. It starts
// this program by its name, because its path means nothing on another machine.
func WithoutPath(line string) string {
	name := filepath.Base(os.Args[0])
	if built().Path == command {
		name = "quorumlab"
	}
	return renamed(line, os.Args[0], name)
}

// renamed replaces the program of a command line.
func renamed(line, old, name string) string {
	arguments, found := strings.CutPrefix(line, invocation(old))
	if !found || arguments != "" && arguments[0] != ' ' {
		return line
	}
	return invocation(name) + arguments
}

// temporary matches the folder of a program built by go run, in $GOTMPDIR or $GOCACHE.
var temporary = regexp.MustCompile(`(/b\d+/exe|/[0-9a-f]{64}-d)$`)

// program returns the words that start a program again, given the name that started it.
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

// setting returns one of the flags with which this program was built.
func setting(key string) string {
	for _, s := range built().Settings {
		if s.Key == key {
			return s.Value
		}
	}
	return ""
}

// Line joins words to a command line.
func Line(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = quote(word)
	}
	return strings.Join(quoted, " ")
}

// invocation is Line for words that begin with the path of a program.
func invocation(words ...string) string {
	if forPowerShell && quote(words[0]) != words[0] {
		return "& " + Line(words...) // PowerShell would take the quoted path for a text
	}
	return Line(words...)
}

// SameWords reports whether two command lines differ only in their quotes. Files keep such lines, and may come
// from another system or release.
func SameWords(a, b string) bool { return quotes.Replace(a) == quotes.Replace(b) }

var quotes = strings.NewReplacer(`\'`, "", `\"`, "", `'`, "", `"`, "")

// File returns a file name as a positional argument.
func File(name string) string {
	if strings.HasPrefix(name, "-") {
		name = "./" + name
	}
	return filepath.ToSlash(name)
}

// forPowerShell decides the few cases in which no text suits all shells. Git Bash sets MSYSTEM.
var forPowerShell = runtime.GOOS == "windows" && os.Getenv("MSYSTEM") == ""

var (
	// plain matches words without special characters. Some are special only at the beginning.
	plain = regexp.MustCompile(`^[\w%+:./-][\w%+:./=@~-]*$`)
	// splitFlag matches flags that PowerShell takes apart, such as -quorumlab.seed.
	splitFlag = regexp.MustCompile(`^-[A-Za-z_].*[.:]`)
	// apostrophe matches what ends single quotes. PowerShell accepts the typographic ones too.
	apostrophe = regexp.MustCompile(`['‘’‚‛]`)
)

// specialInDoubleQuotes has the characters that some shell doesn't leave alone there.
const specialInDoubleQuotes = "\"“”„$`\\!"

// quote quotes a word as one argument, if possible in a way that bash, zsh and PowerShell all understand.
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
