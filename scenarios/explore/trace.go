package explore

import (
	"fmt"
)

// command translates the step s into a line of the script language in package trace, and must be
// called before the step is executed. It returns "" if System.Exchanges is set, and for steps that
// package trace performs automatically: sync completions and zero-delay timers.
func (w *world) command(s Step) string {
	if w.system.Exchanges {
		return ""
	}
	switch s.kind {
	case delivery, duplicate:
		if int(s.from) > len(w.machines) {
			return fmt.Sprintf("request server=%d", s.machine)
		}
		_, index := w.find(s)
		nth := 1
		for _, l := range w.inFlight[:index] {
			if l.From == s.from && l.To == s.machine {
				nth++
			}
		}
		verb := map[stepKind]string{delivery: "deliver", duplicate: "duplicate"}[s.kind]
		return fmt.Sprintf("%s from=%d to=%d nth=%d", verb, s.from, s.machine, nth)
	case expiry:
		if w.machine(s.machine).Pending(s.timer).NoDelay {
			return ""
		}
		return fmt.Sprintf("fire server=%d timer=%d", s.machine, s.timer)
	case forgetCrash, keepCrash:
		return fmt.Sprintf("stop server=%d", s.machine)
	case restart:
		return fmt.Sprintf("start server=%d", s.machine)
	}
	return ""
}
