package stats

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// The expected values are from standard tables of Student's t-distribution.
func TestStudentT(t *testing.T) {
	for degrees, want := range map[int]float64{1: 12.706, 2: 4.303, 3: 3.182, 4: 2.776, 9: 2.262, 19: 2.093, 120: 1.980} {
		assert.InDelta(t, want, StudentT(0.95, degrees), 0.001, "%d degrees", degrees)
	}
	assert.InDelta(t, 4.781, StudentT(0.999, 9), 0.001)
}
