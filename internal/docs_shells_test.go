package internal_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/docs"
	"quorumlab/internal/testing/testflags"
)

// commandLine distinguishes commands from other code and from output.
var commandLine = regexp.MustCompile(`^([A-Z_]+=\S+ )*(go (-C|build|doc|generate|get|install|mod|run|test|tool|vet)|git|quorumlab|\./\S+|bash|cd|cp|mv|rm|mkdir|echo|curl|docker|openssl|kcat|mosquitto_\w+) `)

// commandsForAllShells returns the manual's commands, except those that are marked as being for bash or zsh.
func commandsForAllShells(t *testing.T) (all []docs.Command) {
	for _, p := range pages(t) {
		for _, c := range p.Commands("") {
			if commandLine.MatchString(c.Text) && !namesShell(p, c.Line) {
				all = append(all, c)
			}
		}
	}
	require.NotEmpty(t, all)
	return all
}

// namesShell reports whether the text above a line marks its section or page as being for bash or zsh.
func namesShell(p docs.Page, line int) bool {
	above := strings.Join(p.Lines[:line], "\n")
	section := above[strings.LastIndex(above, "\n## ")+1:]
	return strings.Contains(section, "bash or zsh") || strings.Contains(above, "on this page are for bash or zsh")
}

func TestCommandsArePortable(t *testing.T) {
	for _, c := range commandsForAllShells(t) {
		if !docs.IsPortable(c.Text) {
			t.Errorf(`%s:%d: %s: use single quotes and no comment, or write above it that it is for "bash or zsh"`, c.Page, c.Line, c.Text)
		}
	}
	for _, line := range []string{"go test # all", "A=1 go test", "go test -test.run X", "play a?v=8", `go test "$X"`, `x '{"a":1}'`, "a && b"} {
		assert.False(t, docs.IsPortable(line), line)
	}
}

func TestManualInShells(t *testing.T) {
	testflags.OnlySlow(t)
	commands := slices.DeleteFunc(commandsForAllShells(t), func(c docs.Command) bool {
		return !docs.IsPortable(c.Text) || slices.Contains(c.Words, "|") || slices.Contains(c.Words, ">") // a pipe or redirection might run a real program
	})
	for _, shell := range []string{"bash", "zsh", "pwsh"} {
		t.Run(shell, func(t *testing.T) {
			dir := t.TempDir()
			var lines []string
			for _, c := range commands {
				lines = append(lines, c.Text)
				for _, word := range c.Words {
					if strings.HasSuffix(word, "*.jsonl") { // create a file with this name, so that the glob expands to itself
						_ = os.WriteFile(filepath.Join(dir, word), nil, 0o644)
					}
				}
			}
			got := docs.Paste(t, shell, dir, lines)
			for i, c := range commands {
				require.Greater(t, len(got), i, "%s:%d", c.Page, c.Line)
				require.Equal(t, c.Words, got[i], "%s:%d", c.Page, c.Line)
			}
			t.Logf("%d commands", len(commands))
		})
	}
}
