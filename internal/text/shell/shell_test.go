package shell

import (
	"slices"
	"strings"
	"testing"

	"quorumlab/internal/testing/docs"
	"quorumlab/internal/testing/testflags"

	"github.com/stretchr/testify/assert"
)

// words are arguments that a shell would change if they were not quoted.
var words = []string{
	"", "plain", "--set=crash=1s/200ms", "two words", "f(1).json", "it's", `"quoted"`, "$HOME", "`id`", "a;b", "a&b", "a|b", "a>b", "*", "?", "[a]",
	"{a,b}", "~", "~/x", "a~b", "#a", "!a", "=ls", "a=b", "@a", "%1", "^a$/^b$", `back\slash`, `C:\x y`, "tab\there", "größe.json", "-x",
	"-quorumlab.seed", "-a=b.c", "--a=b.c", "-a:", "-a=1,2", "a,b", "1kb", "007", "-1.50", "--", `{"a":"\"b\""}`, "Ada’s", "“a”",
}

// hardWords lists arguments for which no single quoted form works in every shell.
var hardWords = []string{`it's "$5"`, `it's!`, `C:\O'Neil`, `Ada’s $5`}

// quoteFor selects PowerShell or POSIX quoting for the rest of the test.
func quoteFor(t *testing.T, powerShell bool) {
	before := forPowerShell
	t.Cleanup(func() { forPowerShell = before })
	forPowerShell = powerShell
}

func TestLineInShells(t *testing.T) {
	for _, shell := range []string{"sh", "bash", "zsh", "pwsh"} {
		t.Run(shell, func(t *testing.T) {
			all := slices.Concat(words, hardWords)
			if shell == "pwsh" || shell == "zsh" {
				testflags.OnlySlow(t) // pwsh starts slowly, and zsh uses the terminal
			}
			if shell != "pwsh" { // pwsh reads its input line by line, so it cannot receive an argument that contains a newline
				all = append(all, "line\nline")
			}
			quoteFor(t, false)
			forAll := Line(words...)
			quoteFor(t, shell == "pwsh")
			assert.Equal(t, [][]string{words, all}, docs.Paste(t, shell, t.TempDir(), []string{forAll, Line(all...)}))
		})
	}
}

func TestQuote(t *testing.T) {
	for _, c := range []struct{ word, posix, windows string }{
		{"out/a.json", "out/a.json", "out/a.json"},
		{`out\a.json`, `'out\a.json'`, `out\a.json`},
		{"my runs/a(1).json", "'my runs/a(1).json'", "'my runs/a(1).json'"},
		{"-quorumlab.seed", "'-quorumlab.seed'", "'-quorumlab.seed'"},
		{"it's", `"it's"`, `"it's"`},
		{"it's $5", `'it'\''s $5'`, "'it''s $5'"},
	} {
		quoteFor(t, false)
		assert.Equal(t, c.posix, quote(c.word))
		quoteFor(t, true)
		assert.Equal(t, c.windows, quote(c.word))
		assert.True(t, SameWords(c.posix, c.windows), c.word)
	}
	assert.Equal(t, `& 'C:\my tools\ql.exe' list`, invocation(`C:\my tools\ql.exe`, "list"))
	assert.True(t, SameWords(`--set "a=b(1,2)"`, Line("--set", "a=b(1,2)")), "release 0.5 wrote this on Windows")
	assert.False(t, SameWords("--set a=1", "--set a=2"))
}

func TestFile(t *testing.T) {
	assert.Equal(t, "./-x.json", File("-x.json"))
	assert.Equal(t, "x.json", File("x.json"))
}

// A binary built by go run is unsuitable for a printed command, because it is either deleted afterwards
// or has a very long path.
func TestProgram(t *testing.T) {
	path := built().Path
	for name, want := range map[string][]string{
		"quorumlab":                    {"quorumlab"},
		"./ql":                         {"./ql"},
		"/opt/my tools/bin/quorumlab":  {"/opt/my tools/bin/quorumlab"},
		"/tmp/go-build12/b001/exe/lab": {"go", "run", path},
		"/home/me/.cache/go-build/b7/" + strings.Repeat("b7", 32) + "-d/quorumlab": {"go", "run", path},
	} {
		assert.Equal(t, want, program(name))
	}
	assert.Equal(t, "go run quorumlab/cmd/quorumlab run 'a b'", Quorumlab("run", "a b"))
}

func TestRenamedProgram(t *testing.T) {
	const path = "/home/a b/ql"
	for line, want := range map[string]string{
		invocation(path, "run", "steady"): "quorumlab run steady",
		invocation(path):                  "quorumlab",
		"go run quorumlab":                "go run quorumlab",
	} {
		if got := renamed(line, path, "quorumlab"); got != want {
			t.Errorf("%s became %s; want %s", line, got, want)
		}
	}
}
