package critical

import (
	"cmp"
	"strings"
)

// Step details are identifiers, because results files store them as JSON keys and values. They must
// not be reworded; change the label that DetailLabel returns instead.

// Details of failed elections.
const (
	timedOut        = "ones that timed out before their votes arrived"
	noMajority      = "ones that reached no majority"
	singleCandidate = "ones of a single candidate"
	withMark        = "with the mark " // followed by a quoted coverage point
)

// detailLabels contains the label of each detail that is not displayed verbatim.
var detailLabels = map[string]string{
	timedOut:           "timeouts before the votes arrived",
	noMajority:         "candidates that could not reach a majority",
	singleCandidate:    "elections with a single candidate",
	untilClientTimeout: "until the client retries",
	forProcessor:       "for a CPU",
	forLink:            "for a network link",
	forWindow:          "for space in the window",
	onFollower:         "on a non-leader",
}

// partDetails contains the detail that identifies a component within a phase of an outage, if that
// detail differs from the component's phrase.
var partDetails = map[Part]string{
	Network:        "messages in the network",
	Disk:           "syncs of a disk",
	Processor:      "work of a processor",
	ClientTimeouts: "the client's own timeouts",
	CutOff:         "waiting while the client can't reach the server",
	NoQuorum:       "waiting for enough servers",
	Noticing:       "noticing the failure",
	FirstTimeout:   "waiting for the first timeout",
	Finding:        "clients finding the new leader",
	FirstWork:      "the new leader's first work",
	Blocked:        "waiting for room in a full queue",
	Replication:    "replication and the network",
	Redelivery:     "deliveries that had to be repeated",
	InPrefetch:     "waiting in a consumer's prefetch",
	Work:           "a consumer's work",
}

// detail returns the Step.Detail that identifies p within a phase of an outage.
func (p Part) detail() string { return cmp.Or(partDetails[p], p.Phrase()) }

// DetailLabel returns the text to display for a Step.Detail.
func DetailLabel(detail string) string {
	if point, ok := strings.CutPrefix(detail, withMark); ok {
		return "at coverage point " + point
	}
	for part, partDetail := range partDetails {
		if partDetail == detail {
			return part.Phrase()
		}
	}
	return cmp.Or(detailLabels[detail], detail)
}
