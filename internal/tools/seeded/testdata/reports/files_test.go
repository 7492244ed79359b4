package reports

import (
	"flag"
	"fmt"
	"math/rand"
	"os"
	"testing"
)

var shared = flag.String("shared", "", "is a folder that all runs see, with the file old")

func check(t *testing.T, err error) {
	if err != nil {
		t.Fatal(err)
	}
}

func TestFilesOfFailure(t *testing.T) {
	page := t.TempDir() + "/page"
	check(t, os.WriteFile(page, []byte("history"), 0o644))
	check(t, os.WriteFile(*shared+"/log", []byte("lines"), 0o644))
	t.Fatal("see", page)
}

func TestFilesLeftBehind(t *testing.T) {
	check(t, os.Chdir(*shared))
	check(t, os.Mkdir("fixed", 0o755))
	check(t, os.MkdirAll("fixed/a/b", 0o755))
	check(t, os.WriteFile("fixed/a/b/state", nil, 0o644))
	check(t, os.Rename("fixed/a", fmt.Sprint(rand.Int())))
	check(t, os.Symlink("old", "link"))
	check(t, os.WriteFile("next", []byte("replaced"), 0o644))
	check(t, os.Rename("next", "old"))
}

func TestFilesOfProcess(t *testing.T) {
	f, err := os.OpenFile(*shared+"/pids", os.O_WRONLY|os.O_APPEND, 0)
	check(t, err)
	fmt.Fprintln(f, os.Getpid())
}

func TestFilesOnlyOutput(t *testing.T) {
	check(t, os.Mkdir(*shared+"/output", 0o755))
	check(t, os.WriteFile(*shared+"/output/log", fmt.Append(nil, rand.Int()), 0o644))
}
