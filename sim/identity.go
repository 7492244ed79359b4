package sim

import (
	"fmt"
	"hash/fnv"
)

// identity returns a hash of a fault's type and fields. It seeds the fault's random stream, so
// changing it would change every run that contains the fault.
func identity(f Fault) uint64 {
	h := fnv.New64a()
	fmt.Fprintf(h, "%T%s", f, hashedText(f))
	return h.Sum64()
}

// hashedText returns the text that identity hashes: the sentence with which the first
// release described the fault. String may say it better.
func hashedText(f Fault) string {
	switch f := f.(type) {
	case CrashPoint: // without the place, so that the run stays the same when that is named
		return fmt.Sprintf("%s of %s for %v, %v", f.By, f.Target, f.Length, f.Span)
	case Downfall:
		how := string(f.By)
		if f.Spared > 0 {
			how += fmt.Sprintf(" from all but %d", f.Spared)
		}
		if f.Direction != BothWays {
			how += " " + string(f.Direction)
		}
		return fmt.Sprintf("%v after a server comes to lead, %s of it for %v, %v", f.After, how, f.Length, f.Span)
	case Echo:
		return fmt.Sprintf("messages on %s come again with probability %g, %v later, %v", f.Target.links(), f.Probability, f.Delay, f.Span)
	case FailedSync:
		return fmt.Sprintf("syncs of %s fail and forget, %v", f.Target, f.Span)
	case SlowDisk:
		return fmt.Sprintf("each sync takes %s %g times as long and %v more, %v", f.Target, f.factor(), f.PerSync, f.Span)
	}
	return f.String()
}
