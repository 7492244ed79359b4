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

// GoTest returns a command line that runs the named test or subtest of the current package. The
// command includes the current build flags, and any package-specific flags that were set. If test
// is empty, the command runs all tests.
func GoTest(test string, arguments ...string) string {
	line := []string{"go", "test"}
	for _, name := range []string{"-C", "-mod", "-modfile", "-ldflags"} { // -C must come first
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
	line = append(line, relativeTo(GoFolder(), TestPackage()))
	if test != "" {
		line = append(line, "-run", pattern(test))
	}
	return SharedLine(slices.Concat(line, arguments, packageFlags(flag.CommandLine, arguments))...)
}

// TestPackage returns the import path of the package under test, or its directory if go test was
// called with file names.
func TestPackage() string {
	if path := strings.TrimSuffix(built().Path, ".test"); path != "command-line-arguments" && path != "" {
		return path
	}
	if dir, err := os.Getwd(); err == nil {
		return dir
	}
	return "."
}

// FlagFile formats a file name as the value of a test's flag. If the file is in the module, the name is
// relative to the package directory, in which go test runs the test, so that it is valid in any clone.
func FlagFile(name string) string {
	dir, _ := os.Getwd()
	return relativeTo(dir, name)
}

// relativeTo returns an absolute path relative to dir if the path is in the module that contains dir. It
// returns any other argument unchanged.
func relativeTo(dir, path string) string {
	inModule, err := filepath.Rel(moduleRoot(dir), path)
	if !filepath.IsAbs(path) || err != nil || !filepath.IsLocal(inModule) {
		return path
	}
	relative, _ := filepath.Rel(dir, path) // both are below the same root
	if relative != "." && filepath.IsLocal(relative) {
		return "./" + filepath.ToSlash(relative) // the go command would take any other form for an import path
	}
	return filepath.ToSlash(relative)
}

// moduleRoot returns the nearest directory at or above dir that contains go.mod, or "" if there is none.
func moduleRoot(dir string) string {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	return ""
}

// packageFlags returns the flags that are defined by the package under test and were set on the
// command line, except for those already in arguments. Reproducing a run may require them, for
// example if a flag enables a planted bug.
func packageFlags(flags *flag.FlagSet, arguments []string) (own []string) {
	flags.Visit(func(f *flag.Flag) {
		ofLab := flags.Lookup("quorumlab." + f.Name)
		boolean, _ := f.Value.(interface{ IsBoolFlag() bool })
		_, isStandard := f.Value.(flag.Getter)
		switch value := f.Value.String(); {
		case strings.Contains(f.Name, "."): // defined by a library, such as -test.run
		case ofLab != nil && ofLab.Value == f.Value: // short alias for one of our flags
		case f.Name == "update": // by convention, rewrites golden files
		case slices.Contains(arguments, "-"+f.Name):
		case value == "" && !isStandard: // flag.Func does not store its value
		case value == "true" && boolean != nil && boolean.IsBoolFlag():
			own = append(own, "-"+f.Name)
		default:
			own = append(own, "-"+f.Name+"="+value)
		}
	})
	return own
}

// pattern returns a -run pattern that matches only the named test.
func pattern(test string) string {
	parts := strings.Split(test, "/")
	for i, part := range parts {
		parts[i] = "^" + regexp.QuoteMeta(part) + "$"
	}
	// Use hex escapes for apostrophes, because there is no portable way to quote a string that
	// contains both an apostrophe and a dollar sign.
	return apostrophe.ReplaceAllStringFunc(strings.Join(parts, "/"), func(mark string) string {
		return fmt.Sprintf(`\x{%x}`, []rune(mark)[0])
	})
}

// GoFlag returns the value of a flag, such as -modfile, on the go test command line, or "" if it is
// unset or unknown. This is needed for flags that are not recorded in the test binary's build info.
func GoFlag(name string) string {
	words, _ := goCommand()
	return flagIn(words, name)
}

// GoFolder returns the working directory of the go test command, or "" if it is unknown. Relative
// paths in the command's flags are relative to this directory.
func GoFolder() string {
	_, dir := goCommand()
	return dir
}

// goCommand returns the arguments and working directory of the parent process if it is the go
// command. It works only on Linux.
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

// flagIn returns the last value of the named flag in a command line.
func flagIn(words []string, name string) (value string) {
	for i, word := range words {
		if strings.HasPrefix(word, "--") {
			word = word[1:]
		}
		switch v, given := strings.CutPrefix(word, name+"="); {
		case word == "-args":
			return value // the remaining arguments belong to the test binary
		case given:
			value = v
		case word == name && i+1 < len(words):
			value = words[i+1]
		}
	}
	return value
}
