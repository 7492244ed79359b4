package internal_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// fakeSteps replaces the files in .ci/steps. The step named by FAILS fails before its last command,
// the step named by DIES kills its process group, and the step named by BURNS uses one CPU second. The
// runner starts vet in the background, and omits core from the larger tiers.
var fakeSteps = map[string]string{
	"shared": `act() {
		[ "${DIES-}" != "$1" ] || kill -KILL 0
		[ "${BURNS-}" != "$1" ] || (ulimit -t 1; while :; do :; done) || true
		[ "${FAILS-}" != "$1" ]
		echo "$1 ran with slow=$slow_checks seed=${RAPID_SEED-}"
	}`,
	"default": "step_build() { act build; }\nstep_core() { act core; }\nstep_vet() { act vet; }\n",
	"release": "step_archive() { act archive; }\n",
	"all":     "step_stress() { act stress; }\n",
}

var resultRow = regexp.MustCompile(`(?m)^(\w+) +\d+:\d\d  (\w+)`)

// runCI runs a copy of .ci/run with fake steps, and returns its output and exit code.
func runCI(t *testing.T, environment, arguments string) (string, int) {
	ci := filepath.Join(t.TempDir(), ".ci")
	require.NoError(t, os.MkdirAll(filepath.Join(ci, "steps"), 0o755))
	runner, err := os.ReadFile(filepath.Join(root, ".ci", "run"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(ci, "run"), runner, 0o644))
	for name, content := range fakeSteps {
		require.NoError(t, os.WriteFile(filepath.Join(ci, "steps", name+".sh"), []byte(content), 0o644))
	}
	command := exec.Command("bash", filepath.Join(ci, "run"))
	command.Args = append(command.Args, strings.Fields(arguments)...)
	command.Env = append(os.Environ(), strings.Fields("QUORUMLAB_SLOW= RAPID_SEED= "+environment)...)
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that the DIES step cannot kill this process
	output, err := command.CombinedOutput()
	require.NotNil(t, command.ProcessState, err)
	return string(output), command.ProcessState.ExitCode()
}

func TestCITableShowsCPUTime(t *testing.T) {
	testflags.OnlySlow(t)
	output, _ := runCI(t, "BURNS=vet", "")
	const nonZero = ` +\d+:\d\d  ok +CPU +0:0[1-9]`
	assert.Regexp(t, `(?m)^vet`+nonZero, output)
	assert.Regexp(t, `(?m)^total`+nonZero, output)
}

func TestCIRunner(t *testing.T) {
	testflags.OnlySlow(t)
	for _, c := range []struct {
		environment, arguments string
		code                   int
		table, output          string
	}{
		{"", "", 0, "build=ok core=ok vet=ok total=ok", "vet ran with slow=1 seed=1"},
		{"", "--release", 0, "build=ok archive=ok vet=ok total=ok", "\ncommit "},
		{"", "--all", 0, "build=ok archive=ok stress=ok vet=ok total=ok", "build ran with slow=all seed=\n"},
		{"", "stress vet", 0, "stress=ok vet=ok total=ok", "stress ran with slow=1"},
		{"", "--release core", 0, "core=ok total=ok", "core ran"},
		{"", "--all build", 0, "build=ok total=ok", "build ran with slow=all"},
		{"QUORUMLAB_SLOW=all RAPID_SEED=7", "--release archive", 0, "archive=ok total=ok", "slow=1 seed=1"},
		{"FAILS=build", "--release", 1, "build=FAILED archive=ok vet=ok total=FAILED", "archive ran"},
		{"FAILS=archive", "--release", 1, "build=ok archive=FAILED vet=ok total=FAILED", "vet ran"},
		{"FAILS=vet", "", 1, "build=ok core=ok vet=FAILED total=FAILED", "build ran"},
		{"DIES=vet", "", 1, "build=ok core=ok vet=FAILED total=FAILED", "FAILED to finish"},
		{"", "build --relase", 2, "", `The flag "--relase" is unknown`},
		{"", "build biuld", 2, "", `There is no step "biuld"`},
		{"", "build build", 0, "build=ok total=ok", "build ran"},
	} {
		t.Run(c.environment+" run "+c.arguments, func(t *testing.T) {
			output, code := runCI(t, c.environment, c.arguments)
			var table []string
			for _, row := range resultRow.FindAllStringSubmatch(output, -1) {
				table = append(table, row[1]+"="+row[2])
			}
			assert.Equal(t, c.code, code, output)
			assert.Equal(t, c.table, strings.Join(table, " "))
			assert.Contains(t, output, c.output)
		})
	}
}
