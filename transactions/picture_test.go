package transactions

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTruncateUsesDisplayWidth(t *testing.T) {
	for text, want := range map[string]string{"12345678": "12345678", "123456789": "12345...", "订单已付": "订单已付", "订单已付款": "订单..."} {
		assert.Equal(t, want, truncate(text, 8))
	}
}
