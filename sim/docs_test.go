package sim

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestFaultsPage checks that the schedules in docs/reference/faults.md are valid and that
// together they contain every kind of fault. Links have the same faults.
func TestFaultsPage(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/faults.md")
	require.NoError(t, err)
	shown := map[string]bool{}
	for _, block := range regexp.MustCompile("(?s)```json\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		schedule, err := ReadSchedule(strings.NewReader(block[1]))
		require.NoError(t, err)
		for _, f := range schedule {
			shown[f.Kind()] = true
			linked, err := ParseFault(FaultText(f))
			require.NoError(t, err)
			require.Equal(t, f, linked)
		}
	}
	for _, kind := range faultKinds() {
		require.True(t, shown[kind], "docs/reference/faults.md does not show %s", kind)
	}
}
