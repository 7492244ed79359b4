package main

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

func lessonWithCode(t *testing.T) string {
	text, err := os.ReadFile(filepath.Join(root(t), "docs/course/q5-real-code.md"))
	require.NoError(t, err)
	return string(text)
}

// Every Go code block in the lesson must appear verbatim in examples/course.
func TestLessonQuotesItsPrograms(t *testing.T) {
	names, err := filepath.Glob(filepath.Join(root(t), "examples/course/*.go"))
	require.NoError(t, err)
	var source strings.Builder
	for _, name := range names {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		source.Write(text)
	}
	withoutIndent := strings.NewReplacer("\t", "", "\r", "").Replace
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(withoutIndent(lessonWithCode(t)), -1)
	require.NotEmpty(t, blocks)
	for _, block := range blocks {
		assert.True(t, strings.Contains(withoutIndent(source.String()), block[1]), "examples/course does not contain:\n%s", block[1])
	}
}

// TestLessonProgramsRun follows the lesson's instructions against a real server, and compares
// the output with the lesson.
func TestLessonProgramsRun(t *testing.T) {
	testflags.OnlySlow(t)
	shown := make(map[string]string)
	for _, m := range regexp.MustCompile("(?s)go run ./examples/course (\\w+)\n```\n\n```text\n(.*?)```").FindAllStringSubmatch(lessonWithCode(t), -1) {
		shown[m[1]] = m[2]
	}
	require.Len(t, shown, 4)
	program := filepath.Join(t.TempDir(), "course.exe")
	testflags.NeverCache()
	build := exec.Command("go", "build", "-ldflags=-w", "-o", program, "./examples/course")
	build.Dir = root(t)
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
	check := func(arguments ...string) {
		out, err := exec.Command(program, arguments...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		assert.Equal(t, shown[arguments[0]], string(out))
	}
	check("counter")
	check("channel")

	dir := t.TempDir()
	server := startServe(t, currentProgram(t), "--dir", dir)
	check("produce", "amqp://guest:guest@"+server.address("AMQP"))
	server.stop()

	server = startServe(t, currentProgram(t), "--dir", dir)
	consumer := exec.CommandContext(t.Context(), program, "consume", "amqp://guest:guest@"+server.address("AMQP"))
	output, err := consumer.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, consumer.Start())
	lines := bufio.NewScanner(output)
	for want := range strings.Lines(shown["consume"]) {
		require.True(t, lines.Scan(), "the consumer exited early")
		assert.Equal(t, strings.TrimSpace(want), lines.Text())
	}
	server.stop()
	assert.False(t, lines.Scan(), "the consumer printed an extra line: %q", lines.Text())
	assert.Error(t, consumer.Wait(), "the consumer must exit with an error when its connection closes")
}
