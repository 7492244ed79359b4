package figure

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/study"
)

func TestAxisWithClippedPeaksHasNoHeadroom(t *testing.T) {
	y := study.Axis{Max: 400}
	charts := Lines([]study.Panel{{Y: y, CutsPeaks: true}, {Y: y}})
	assert.True(t, charts[0].CutPeaks)
	assert.Equal(t, 400.0, charts[0].Y.Max)
	assert.False(t, charts[1].CutPeaks)
	assert.Greater(t, charts[1].Y.Max, 400.0)
}
