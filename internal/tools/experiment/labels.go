package experiment

import "strings"

// metricLabels maps metric names to the labels that tables display. The names themselves must not
// change, because scripts look them up in the JSON and CSV output.
var metricLabels = map[string]string{
	"answers per command":          "responses per command",
	"further messages per command": "other messages per command",

	"runs that the judges object to":                "runs with a violation",
	"runs that lose something, or do not come back": "runs that lost data or did not recover",
	"places damaged":                                "corruptions injected",

	"something is chosen":                              "fraction of runs that chose a value",
	"ballots overtaken per election":                   "ballots preempted per election",
	"change before an own entry is committed: refused": "change rejected before the leader's first commit",
	"change after: done":                               "change accepted after the leader's first commit",
	"down-time (election timeouts)":                    "downtime (election timeouts)",
	"term changes after the end":                       "term changes after the partition heals",
	"L, beside λW":                                     "L, compared with λW",

	missingAtEndMetric:                 "acknowledged but missing from the final log",
	"refused, too few in sync":         "rejected (too few in-sync replicas)",
	"neither acknowledged nor refused": "neither acknowledged nor rejected",

	"messages per delivery, publisher to broker":           "packets per message, publisher to broker",
	"messages per delivery, broker to subscriber":          "packets per message, broker to subscriber",
	"messages per message published, publisher to broker":  "packets per message, publisher to broker",
	"messages per message published, broker to subscriber": "packets per message, broker to subscriber",

	"deliveries, each returned":                               "deliveries if the message is returned",
	"deliveries, each lease run out":                          "deliveries if the lease expires",
	"redelivered mark of a first delivery":                    "redelivered flag on first delivery",
	"delivered next after the return":                         "next message after the return",
	"its redelivered mark":                                    "redelivered flag after the return",
	"its delivery count":                                      "delivery count after the return",
	"delivered next after the leases ran out":                 "next message after lease expiry",
	"its redelivered mark, then":                              "redelivered flag after lease expiry",
	"messages out of order then":                              "messages out of order after lease expiry",
	"first acknowledgement is taken":                          "first acknowledgement is accepted",
	"second is refused":                                       "second acknowledgement is rejected",
	"because the message is settled":                          "rejected as already settled",
	"acknowledgement of a delivery that never was is refused": "acknowledging an undelivered message is rejected",

	"largest timeout of a queue (s)":              "maximum queue timeout (s)",
	"largest timeout that a receive asks for (s)": "maximum timeout in a receive (s)",
	"largest change right after the receive (s)":  "maximum new timeout just after a receive (s)",
	"largest change an hour later (s)":            "maximum new timeout an hour later (s)",
	"smallest change (s)":                         "minimum new timeout (s)",
}

// metricLabel returns the display label for a metric, preserving any ", at least" suffix.
func metricLabel(metric string) string {
	name := strings.TrimSuffix(metric, ", at least")
	if label, ok := metricLabels[name]; ok {
		return label + metric[len(name):]
	}
	return metric
}
