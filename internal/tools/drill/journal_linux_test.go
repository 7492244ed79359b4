package drill

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/drill/machine"
)

// unchanged lists the durable files that exist before each script in nameChanges runs.
const unchanged = "d/ d/b=B e/ f=old"

// nameChanges maps shell-like scripts to the files that must remain if the power fails after the script.
var nameChanges = map[string]string{
	"write g; sync g; rename g f":                             unchanged + " g=new",
	"write g; sync g; rename g f; sync .":                     "d/ d/b=B e/ f=new",
	"write g; sync g; rename g f; sync f":                     "d/ d/b=B e/ f=new",
	"write g; sync g; rename g f; sync d/b":                   unchanged + " g=new",
	"write g; sync g; rename g f; write d/b; sync d/b":        "d/ d/b=new e/ f=new",
	"write g; rename g f":                                     unchanged,
	"write g; rename g f; sync .":                             "d/ d/b=B e/ f=new",
	"write g; sync .":                                         unchanged + " g=",
	"write g; sync g; rename g f; write g; rename g f":        unchanged + " g=new",
	"remove f; write f":                                       unchanged,
	"write f; remove f":                                       unchanged,
	"remove f; sync e":                                        "d/ d/b=B e/",
	"rename d x; remove x/b; remove x; mkdir d; rename f d/f": unchanged,
	"rename d e; link f g; symlink f h; exchange f e":         unchanged,
}

func init() {
	roles["script"] = func(script []string) {
		for command := range strings.SplitSeq(script[0], "; ") {
			runFileCommand(strings.Fields(command))
		}
	}
}

func runFileCommand(words []string) {
	switch path := words[1]; words[0] {
	case "write":
		must(0, os.WriteFile(path, []byte("new"), 0o600))
	case "sync":
		syncPath(path)
	case "mkdir":
		must(0, os.Mkdir(path, 0o700))
	case "remove":
		must(0, os.Remove(path))
	case "rename":
		must(0, unix.Rename(path, words[2]))
	case "link":
		must(0, os.Link(path, words[2]))
	case "symlink":
		must(0, os.Symlink(path, words[2]))
	case "exchange":
		must(0, unix.Renameat2(unix.AT_FDCWD, path, unix.AT_FDCWD, words[2], unix.RENAME_EXCHANGE))
	}
}

// scriptMachine returns a machine that runs script, and the directory that backs its disk. The disk
// initially contains the files that the unchanged constant lists.
func scriptMachine(t *testing.T, isolation machine.Isolation, script string) (m *machine.Machine, dir string) {
	command := []string{must(os.Executable()), "script", script}
	m, err := machine.New(machine.Config{Root: t.TempDir(), Name: "S1", KeepFiles: true, Isolation: isolation, Forgetful: true, Command: command})
	require.NoError(t, err)
	t.Cleanup(m.Close)
	dir = m.Data() + "-disk"
	require.NoError(t, os.Mkdir(dir+"/d", 0o700))
	require.NoError(t, os.Mkdir(dir+"/e", 0o700))
	require.NoError(t, os.WriteFile(dir+"/d/b", []byte("B"), 0o600))
	require.NoError(t, os.WriteFile(dir+"/f", []byte("old"), 0o600))
	return m, dir
}

func listFiles(dir string) string {
	var files []string
	must(0, fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if !e.IsDir() {
			files = append(files, path+"="+string(must(os.ReadFile(filepath.Join(dir, path)))))
		} else if path != "." {
			files = append(files, path+"/")
		}
		return err
	}))
	return strings.Join(files, " ")
}

func TestPowerFailureDropsUnsyncedDirectoryEntries(t *testing.T) {
	testflags.OnlySlow(t)
	can := machine.Probe()
	if can.Power != nil {
		t.Skipf("this system does not support power faults: %v", can.Power)
	}
	for script, want := range nameChanges {
		for {
			m, dir := scriptMachine(t, can.Isolation, script)
			began := time.Now()
			must(m.Do(machine.Start))
			require.Eventually(t, func() bool { return must(m.Do(machine.Report)).Ended != "" }, patience, 10*time.Millisecond)
			require.Empty(t, string(output(m)), script)
			must(m.Do(machine.CutPower))
			if time.Since(began) < 5*time.Second { // after 5 s, the file system's periodic journal commit may have made the changes durable
				assert.Equal(t, want, listFiles(dir), script)
				break
			}
		}
	}
}

func TestStalledDiskSyncsNothing(t *testing.T) {
	testflags.OnlySlow(t)
	can := machine.Probe()
	if can.Power != nil {
		t.Skipf("this system does not support power faults: %v", can.Power)
	}
	m, dir := scriptMachine(t, can.Isolation, "write g; sync g")
	must(m.Do(machine.Stall))
	must(m.Do(machine.Start))
	require.Eventually(t, func() bool { return listFiles(dir) == unchanged+" g=new" }, patience, 10*time.Millisecond)
	time.Sleep(100 * time.Millisecond) // long enough for an unstalled sync to return
	status := must(m.Do(machine.CutPower))
	assert.Empty(t, status.Ended)
	assert.Equal(t, machine.Forgotten{Writes: 1, Names: 1}, status.Forgotten)
	assert.Equal(t, unchanged, listFiles(dir))
}
