package quorumlab

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/subprocess"
)

// TestMain detects the mistaken command go test -grade PACKAGE. The go command ignores any package after
// an unknown flag and tests the current directory instead, which would otherwise pass.
func TestMain(m *testing.M) {
	i := slices.IndexFunc(os.Args, func(word string) bool {
		return strings.HasPrefix(word, "-") && !strings.HasPrefix(word, "-test.")
	})
	if i >= 0 {
		fmt.Printf("Nothing was tested. The package comes first, before %s, as in: go test ./docs/exercises/commit -grade\n", os.Args[i])
		os.Exit(2)
	}
	m.Run()
}

func TestFlagBeforePackage(t *testing.T) {
	out, err := subprocess.Test{Name: "NoTest", Flags: []string{"-grade", "./docs/exercises/commit"}}.Run(t)
	assert.Error(t, err)
	assert.Contains(t, out, "The package comes first")
}
