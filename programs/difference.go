package programs

import (
	"fmt"
	"strings"
	"time"
)

// difference describes the first divergence between two runs that should be identical.
type difference struct {
	at      [2]time.Duration
	records [2]record // Kind is 0 if that run had no corresponding action
}

func (d *difference) Error() string { return "the programs are not deterministic" }

// differenceAdvice names no culprit, because an action shows only where the runs first differed in
// a visible way.
const differenceAdvice = "The cause may be in this code or in code that ran earlier, including libraries. " +
	"The seed does not control files outside the simulator, or memory addresses that are compared, hashed or stored as numbers."

// describeDifference explains which action each run took, and which code performed it.
func (r *run) describeDifference(d *difference) string {
	text := d.Error() + ". Two runs with the same seed diverged:"
	skipped := sharedPrefix(d.records[0].Data, d.records[1].Data)
	for i, action := range d.records {
		which := [...]string{"one", "the other"}[i]
		if action.Kind == 0 {
			text += fmt.Sprintf("\n  %s run takes no further action at %v", which, d.at[i])
			continue
		}
		text += fmt.Sprintf("\n  in %s run, %s %s at %v", which, r.name(r.machineOf(action.Life)), r.describeAction(action, skipped), d.at[i])
		text += fmt.Sprintf("\n    in goroutine %d", action.Goroutine)
		for line := range strings.Lines(action.Caller) {
			text += "\n    called from " + strings.TrimSpace(line)
		}
	}
	return text + "\n" + differenceAdvice
}

// sharedPrefix returns the number of bytes to omit from a and b, so that their first difference
// appears near the start.
func sharedPrefix(a, b []byte) int {
	const kept = 60
	same := 0
	for same < min(len(a), len(b)) && a[same] == b[same] {
		same++
	}
	return max(same-kept, 0)
}

// describeAction returns a verb phrase for a program's action. It omits the given number of bytes
// from the start of the action's data.
func (r *run) describeAction(action record, skipped int) string {
	data := fmt.Sprintf("%.200q", action.Data[skipped:])
	if skipped > 0 {
		data = "…" + data
	}
	switch action.Kind {
	case listen:
		return fmt.Sprintf("listens on port %d", action.Number)
	case unlisten:
		return fmt.Sprintf("stops listening on port %d", action.Number)
	case dial:
		to, _ := unpackAddress(action.Data)
		return fmt.Sprintf("connects to %v from port %d", to, action.Number)
	case send:
		return fmt.Sprintf("sends %s on %s", data, r.describeConnection(action))
	case shutdown:
		return fmt.Sprintf("shuts down %s for writing", r.describeConnection(action))
	case hangUp:
		return "closes " + r.describeConnection(action)
	case abort:
		return "resets " + r.describeConnection(action)
	case congested:
		return "updates the receive window of " + r.describeConnection(action)
	case transmit:
		to, payload := unpackAddress(action.Data)
		header := len(action.Data) - len(payload)
		return fmt.Sprintf("sends the datagram %.200q to %v from port %d", payload[max(skipped-header, 0):], to, action.Number)
	case syncing:
		return "starts a disk sync"
	case response:
		return fmt.Sprintf("finishes operation %d with %s", action.ID, data)
	case exit:
		return "exits with " + data
	case leads:
		return fmt.Sprintf("reports its role in term %d", action.ID)
	case output:
		return "prints " + data
	case trapped:
		return "reaches the crash point " + data
	case failed:
		return "fails with " + data
	case reached:
		return fmt.Sprintf("evaluates the assertion %s as %v", data, action.Number == 1)
	case published:
		return "publishes " + data
	case checked:
		return "returns from Check"
	}
	return fmt.Sprintf("performs action %d with %s", action.Kind, data)
}

// describeConnection identifies the connection that an action uses, and its peer if known.
func (r *run) describeConnection(action record) string {
	text := fmt.Sprint("connection ", action.ID/2) // the two endpoints have consecutive IDs
	if int(action.Life) < len(r.incarnations) && r.incarnations[action.Life] != nil {
		if e := r.incarnations[action.Life].conns.byID[action.ID]; e != nil {
			text += " to " + r.name(e.peer)
		}
	}
	return text
}
