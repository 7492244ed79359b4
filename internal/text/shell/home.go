package shell

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// Reports are shared with colleagues, to whom the author's home directory is useless, and it usually
// contains the author's name.

// home is the user's home directory, or "" if it is unknown. It is read when the program starts,
// because a test may change the environment.
var home = findHome()

func findHome() string {
	dir, _ := os.UserHomeDir()
	dir = filepath.Clean(dir)
	if !filepath.IsAbs(dir) || dir == filepath.Dir(dir) {
		return ""
	}
	return dir
}

// WithoutHome returns text with the user's home directory replaced by ~.
func WithoutHome(text string) string {
	if home == "" {
		return text
	}
	text = abbreviate(text, home)
	return abbreviate(text, filepath.ToSlash(home)) // stack traces have slashes on Windows too
}

// abbreviate replaces each occurrence of dir that is not part of a longer name with ~.
func abbreviate(text, dir string) string {
	if !strings.Contains(text, dir) {
		return text
	}
	following := `[^\pL\pN_-]|$`
	if strings.Count(dir, "/") == 1 {
		// A name such as /root could also start one of the user's keys, which must stay as it is.
		following = `/\S*\.go:\d`
	}
	// A path in JSON or in a quoted string may follow an escaped newline or tab.
	pattern := regexp.MustCompile(`(^|\W|\\[nt])` + regexp.QuoteMeta(dir) + `(` + following + `)`)
	for pattern.MatchString(text) { // adjacent matches share a separator, so one pass can miss some
		text = pattern.ReplaceAllString(text, "$1~$2")
	}
	return text
}

// SharedLine is like [Line], for a command that other users may run. It writes the paths in the
// user's home directory with $HOME, because PowerShell does not expand ~ for every program.
func SharedLine(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = quoteShared(word)
	}
	return strings.Join(quoted, " ")
}

// flagPrefix matches the name of a flag that is joined to its value.
var flagPrefix = regexp.MustCompile(`^-[\w.-]+=`)

func quoteShared(word string) string {
	flag := flagPrefix.FindString(word)
	below, found := strings.CutPrefix(filepath.ToSlash(word[len(flag):]), filepath.ToSlash(home))
	isSibling := below != "" && below[0] != '/'
	switch {
	case home == "" || !found || isSibling:
		return quote(word)
	case !strings.ContainsAny(below, specialInDoubleQuotes):
		return `"` + flag + "$HOME" + below + `"`
	case forPowerShell:
		return `"` + flag + "$HOME" + specialInPowerShell.ReplaceAllString(below, "`$0") + `"`
	}
	return `"` + flag + `$HOME"` + quote(below)
}

// specialInPowerShell matches the characters that need a backtick inside double quotes.
var specialInPowerShell = regexp.MustCompile("[\"“”„$`]")
