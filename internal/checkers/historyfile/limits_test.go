package historyfile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// The test starts the byte counter at the limit, because reading that much data would take minutes.
// Package check tests the other limits.
func TestUncompressedFileSizeLimit(t *testing.T) {
	text := limited{counted{strings.NewReader("ab"), maxPlainBytes}, &counted{bytes: maxPlainBytes}}
	_, err := text.Read(make([]byte, 1))
	assert.NoError(t, err)
	_, err = text.Read(make([]byte, 1))
	assert.ErrorContains(t, err, "larger than 16 GiB")
}
