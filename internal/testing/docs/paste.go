package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

var (
	quoted = regexp.MustCompile("'[^'\"]*'|\"[^\"$`\\\\!]*\"")
	// unportable matches special shell characters, a variable assignment before a command, and
	// flags that PowerShell would split.
	unportable = regexp.MustCompile("[#$`\\\\&;<(){}\\[\\]?!^'\"]|^\\w+=| [=@~]| -\\w\\S*[.,]")
)

// IsPortable reports whether a command line has the same meaning in bash, interactive zsh and
// PowerShell.
func IsPortable(line string) bool {
	return !unportable.MatchString(quoted.ReplaceAllString(line, "word"))
}

// shellFlags lists the flags that make each shell parse its input as if it were typed
// interactively, without loading the user's configuration.
var shellFlags = map[string][]string{
	"sh":   nil,
	"bash": {"--norc", "-H", "-o", "history"},
	"zsh":  {"-f", "-i", "+Z", "+m"},
	"pwsh": {"-NoProfile", "-NonInteractive", "-Command", "$input | ForEach-Object { Invoke-Expression $_ }"},
}

// recorder is a shell script that saves its arguments to a file. A shell function would not do,
// because PowerShell passes arguments differently to functions and to external programs.
const recorder = "{ printf '%s\\001' \"$@\"; printf '\\002'; } >>.arguments\n"

// Paste feeds lines to a real shell running in dir, and returns the arguments into which the shell
// split each line. The commands are not executed: each line is passed to a script that only records
// its arguments. Paste skips the test if the shell is not installed.
func Paste(t testing.TB, shell, dir string, lines []string) (arguments [][]string) {
	t.Helper()
	if _, err := exec.LookPath(shell); err != nil || runtime.GOOS == "windows" {
		t.Skipf("requires %s on Linux or macOS", shell)
	}
	if err := os.WriteFile(filepath.Join(dir, "recorder"), []byte(recorder), 0o644); err != nil {
		t.Fatal(err)
	}
	c := exec.Command(shell, shellFlags[shell]...)
	c.Dir = dir
	c.Env = append(os.Environ(), "HOME="+dir, "HISTFILE=", "POWERSHELL_TELEMETRY_OPTOUT=1", "POWERSHELL_UPDATECHECK=Off")
	c.Stdin = strings.NewReader("sh recorder " + strings.Join(lines, "\nsh recorder ") + "\n")
	if out, err := c.CombinedOutput(); err != nil {
		t.Errorf("%s: %v\n%s", shell, err, out)
	}
	recorded, err := os.ReadFile(filepath.Join(dir, ".arguments"))
	if err != nil {
		t.Fatal(err)
	}
	for call := range strings.SplitSeq(strings.TrimSuffix(string(recorded), "\x01\x02"), "\x01\x02") {
		arguments = append(arguments, strings.Split(call, "\x01"))
	}
	return arguments
}
