package sim

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// TestEscape: published links contain these texts.
func TestEscape(t *testing.T) {
	for value, want := range map[string]string{
		"S1+S2":              "S1+S2",
		"a:b*c/d_e.f-g":      "a:b*c/d_e.f-g",
		"lognormal(2ms,0.5)": "lognormal(2ms,0.5)",
		"a,b (c) d":          "a%2Cb%20%28c%29%20d",
		"~vs~;&#=%2B":        "%7Evs%7E%3B%26%23%3D%252B",
		"5µs":                "5%C2%B5s",
	} {
		assert.Equal(t, want, escape(value))
	}
}
