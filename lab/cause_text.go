package lab

import (
	"fmt"
	"strings"
	"time"
)

// When says when the run went wrong, and what happened then.
func (c *Cause) When() string {
	switch c.Finding {
	case FailsAnyway:
		return "at no particular moment: most runs fail, whatever happens"
	case NoJump:
		return "at no particular moment: the failure rate rises slowly, fastest " + c.moment()
	case HardlyAgain:
		return "only at the very end, " + c.moment()
	}
	if c.Also != nil {
		return fmt.Sprintf("%s. The failure rate also jumps, from %.0f %% to %.0f %%, %s", c.moment(), c.Also.Before.percent(), c.Also.After.percent(), c.Also.moment())
	}
	return c.moment()
}

func (j CauseJump) moment() string {
	at := fmt.Sprintf("at %v", j.Position())
	if j.Until > j.At {
		at = fmt.Sprintf("between %v and %v", j.Position(), roundedUp(j.Until))
	}
	return at + ": " + strings.Join(j.What, "; ")
}

// Position is the moment as the player takes it: it includes what happened then.
func (j CauseJump) Position() time.Duration { return roundedUp(j.At) }

func roundedUp(at time.Duration) time.Duration {
	return (at + time.Microsecond - 1).Truncate(time.Microsecond)
}

// Rates compares the failure rates before and after the moment.
func (c *Cause) Rates() string {
	if c.Finding == FailsAnyway {
		return fmt.Sprintf("%s, even with other random numbers from the beginning on, and as few faults as possible", c.Before.share())
	}
	text := fmt.Sprintf("%s just before this moment, ", c.Before.share())
	if c.After.Runs == 0 {
		return text + "100 % after it"
	}
	return text + c.After.share() + " just after it"
}

// section is the part of a failure report about the cause. It is empty if there is none.
func (c *Cause) section() string {
	if c == nil {
		return ""
	}
	return fmt.Sprintf("\nWhen it went wrong:\n%s\n  failure rate: %s\n", indent(c.When()), c.Rates())
}

// share returns the rate with its limits.
func (r Rate) share() string {
	return fmt.Sprintf("%.0f %% (%v)", r.percent(), r)
}

// percent returns the rate. Once the failure has happened, no run is needed to know it.
func (r Rate) percent() float64 {
	if r.Runs == 0 {
		return 100 * r.Low
	}
	return 100 * float64(r.Times) / float64(r.Runs)
}
