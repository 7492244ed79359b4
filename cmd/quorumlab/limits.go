package main

import (
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Upper limits for all numeric and duration flags. Most of these flags are budgets, so the limits
// are high enough to allow a value that is effectively unlimited. Each command checks its own lower
// limits.
const (
	maxNumber   = 1_000_000_000
	maxDuration = 365 * 24 * time.Hour
)

// stricterLimits overrides maxNumber for flags whose memory or time cost grows with their value.
// Flags that are range-checked by their own command are not listed.
var stricterLimits = map[string]float64{
	"explore --depth":   1_000_000,
	"explore --states":  100_000_000,
	"explore --changes": 1_000_000,
	"grade --seeds":     10_000_000,
	"when --runs":       10_000_000,
}

// checkLimits returns an error if a flag exceeds its upper limit. It runs before every command.
func checkLimits(c *cobra.Command, _ []string) (err error) {
	c.Flags().Visit(func(f *pflag.Flag) {
		limit, stricter := stricterLimits[c.Name()+" --"+f.Name]
		if !stricter {
			limit = maxNumber
		}
		switch text := f.Value.String(); f.Value.Type() {
		case "int", "int64", "uint", "uint64", "float64":
			if n, _ := strconv.ParseFloat(text, 64); n > limit {
				err = fmt.Errorf("--%s: %s exceeds the maximum of %.0f", f.Name, text, limit)
			}
		case "duration":
			if d, _ := time.ParseDuration(text); d > maxDuration {
				err = fmt.Errorf("--%s: %s exceeds the maximum of one year", f.Name, text)
			}
		}
	})
	return err
}
