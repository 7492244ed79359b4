package narrator

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestPreciseDurationsUseNoExponent(t *testing.T) {
	assert.Equal(t, "20 µs", precisely(20*time.Microsecond))
	assert.Equal(t, "1.25 ms", precisely(1250*time.Microsecond))
	assert.Equal(t, "1 s", precisely(999_900*time.Microsecond))
	assert.Equal(t, "1.5 s", precisely(1500*time.Millisecond))
}
