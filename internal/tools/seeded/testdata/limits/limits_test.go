// Package limits has tests that can't get a verdict.
package limits

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/synctest"
)

var folder = flag.String("folder", "", "has files that the first run removes")

func TestStartsProgram(t *testing.T) {
	if err := exec.Command("go", "version").Run(); err != nil {
		t.Fatal(err)
	}
}

func TestHasBubble(t *testing.T) { synctest.Test(t, func(*testing.T) {}) }

func TestFailsOnlyOnce(t *testing.T) {
	if os.Remove(filepath.Join(*folder, "once")) == nil {
		t.Fatal("it is the first run")
	}
}

func TestPrintsOnlyOnce(t *testing.T) {
	t.Log(os.Remove(filepath.Join(*folder, "printed")) == nil)
}

func TestSpins(t *testing.T) {
	for *folder != "never" {
	}
}
