package shell

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// GoTest returns the command line that runs a test or subtest of the package under test, built with
// the same flags, and with the flags that the package has defined. An empty name runs all tests.
func GoTest(test string, arguments ...string) string {
	line := []string{"go", "test"}
	for _, name := range []string{"-C", "-mod", "-modfile", "-ldflags"} { // -C has to be the first one
		if value := GoFlag(name); value != "" {
			line = append(line, name, value)
		}
	}
	if setting("-race") == "true" {
		line = append(line, "-race")
	}
	if tags := setting("-tags"); tags != "" {
		line = append(line, "-tags", tags)
	}
	if path := strings.TrimSuffix(built().Path, ".test"); path != "command-line-arguments" && path != "" {
		line = append(line, path)
	} else if dir, err := os.Getwd(); err == nil { // go test was called with file names
		line = append(line, dir)
	}
	if test != "" {
		line = append(line, "-run", pattern(test))
	}
	return Line(slices.Concat(line, arguments, packageFlags(flag.CommandLine, arguments))...)
}

// packageFlags returns the flags of the package under test that were given, unless they are among some
// arguments. The run may depend on them, as on a flag that switches a bug on.
func packageFlags(flags *flag.FlagSet, arguments []string) (own []string) {
	flags.Visit(func(f *flag.Flag) {
		ofLab := flags.Lookup("quorumlab." + f.Name)
		boolean, _ := f.Value.(interface{ IsBoolFlag() bool })
		_, isStandard := f.Value.(flag.Getter)
		switch value := f.Value.String(); {
		case strings.Contains(f.Name, "."): // of a library, as in -test.run
		case ofLab != nil && ofLab.Value == f.Value: // a short name
		case f.Name == "update": // by custom, it rewrites golden files
		case slices.Contains(arguments, "-"+f.Name):
		case value == "" && !isStandard: // flag.Func doesn't keep its value
		case value == "true" && boolean != nil && boolean.IsBoolFlag():
			own = append(own, "-"+f.Name)
		default:
			own = append(own, "-"+f.Name+"="+value)
		}
	})
	return own
}

// pattern returns the argument of -run that selects only the test with that name.
func pattern(test string) string {
	parts := strings.Split(test, "/")
	for i, part := range parts {
		parts[i] = "^" + regexp.QuoteMeta(part) + "$"
	}
	// Shells disagree on how to quote an apostrophe beside a dollar sign.
	return apostrophe.ReplaceAllStringFunc(strings.Join(parts, "/"), func(mark string) string {
		return fmt.Sprintf(`\x{%x}`, []rune(mark)[0])
	})
}

// GoFlag returns the value of a flag on the command line of go test, such as -modfile, or "". Test
// binaries don't contain all flags.
func GoFlag(name string) string {
	words, _ := goCommand()
	return flagIn(words, name)
}

// GoFolder returns the folder in which go test works, or "". Relative names in its flags begin there.
func GoFolder() string {
	_, dir := goCommand()
	return dir
}

// goCommand looks at the go command that has started this process. Only Linux allows that.
func goCommand() (words []string, dir string) {
	parent := "/proc/" + strconv.Itoa(os.Getppid())
	text, _ := os.ReadFile(parent + "/cmdline")
	words = strings.Split(string(text), "\x00")
	if filepath.Base(words[0]) != "go" {
		return nil, ""
	}
	dir, _ = os.Readlink(parent + "/cwd")
	return words, dir
}

// flagIn returns the last value of a flag on a command line.
func flagIn(words []string, name string) (value string) {
	for i, word := range words {
		if strings.HasPrefix(word, "--") {
			word = word[1:]
		}
		switch v, given := strings.CutPrefix(word, name+"="); {
		case word == "-args":
			return value // the rest is for the test
		case given:
			value = v
		case word == name && i+1 < len(words):
			value = words[i+1]
		}
	}
	return value
}
