package comparison

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// A difference counts only if it is larger than this fraction of the larger number,
// and than this many standard errors.
const (
	leastDifference = 0.02
	leastErrors     = 3
)

// contrast is a metric of both protocols in one case.
type contrast struct {
	metric Metric
	values [2]float64
	err    float64 // standard error of the difference
}

func (t *Table) contrast(which, metric string) contrast {
	return contrast{
		metric: t.Aspect.metric(metric),
		values: [2]float64{t.Mean(which, metric, 0), t.Mean(which, metric, 1)},
		err:    math.Sqrt(t.variance(which, metric, 0) + t.variance(which, metric, 1)),
	}
}

// higher returns the protocol with the larger number. ok is false if a number is missing
// or the difference may be due to chance.
func (c contrast) higher() (protocol int, ok bool) {
	a, b := c.values[0], c.values[1]
	difference := math.Abs(b - a)
	if math.IsNaN(difference) || difference <= leastDifference*max(math.Abs(a), math.Abs(b)) || difference <= leastErrors*c.err {
		return 0, false
	}
	if b > a {
		return 1, true
	}
	return 0, true
}

// claim is a sentence to write if a metric differs between the protocols. In its text,
// {P} is the protocol with the larger number and {Q} the other one. {more}, {higher} and {longer}
// say by how much.
type claim struct {
	metric string
	text   string
	// inverse is for a claim that gives a reason: more of this metric makes the effect
	// smaller, not larger.
	inverse bool
}

// inverted returns the claim as a reason for an effect that gets smaller.
func (c claim) inverted() claim {
	c.inverse = true
	return c
}

// compare states a difference and then, in a sentence of its own, the first of the reasons
// that the measurements support. It returns nothing if there is no difference.
func (t *Table) compare(which string, effect claim, reasons ...claim) []string {
	high, ok := t.contrast(which, effect.metric).higher()
	if !ok {
		return nil
	}
	all := []string{sentence(t.Aspect.where(which) + t.state(which, effect, high))}
	for _, r := range reasons {
		more, ok := t.contrast(which, r.metric).higher()
		if ok && (more == high) != r.inverse {
			return append(all, "One reason: "+t.state(which, r, more)+".")
		}
	}
	return all
}

// state fills in the text of a claim and adds both numbers. They have three digits if two would
// suggest another percentage than the text.
func (t *Table) state(which string, c claim, high int) string {
	count := t.contrast(which, c.metric)
	larger, smaller, unit := count.values[high], count.values[1-high], count.metric.Unit
	a, b := amounts(larger, smaller, unit)
	if r := larger / smaller; r < 2 && math.Abs(round(larger, 2)/round(smaller, 2)-r) > 0.01 {
		a, b = amount(larger, 3, unit), amount(smaller, 3, unit)
	}
	return fmt.Sprintf("%s (%s vs. %s)", t.fill(which, c, high), a, b)
}

// fill fills in the text of a claim.
func (t *Table) fill(which string, c claim, high int) string {
	count := t.contrast(which, c.metric)
	larger, smaller := count.values[high], count.values[1-high]
	return strings.NewReplacer(
		"{P}", t.Protocols[high],
		"{Q}", t.Protocols[1-high],
		"{more}", ratio(larger, smaller, "more", "as many"),
		"{higher}", ratio(larger, smaller, "higher", "as high"),
		"{longer}", ratio(larger, smaller, "longer", "as long"),
	).Replace(c.text)
}

// ratio says how much larger a number is: "12 % higher", "3.4 times as high", or just
// "higher" if the other one is zero.
func ratio(larger, smaller float64, comparative, equative string) string {
	switch r := larger / smaller; {
	case math.IsInf(r, 0):
		return comparative
	case r >= 2:
		return rounded(r, 2) + " times " + equative
	default:
		return rounded(100*(r-1), 2) + " % " + comparative
	}
}

// both writes a number of each protocol, or one number if they are equal when rounded.
func (t *Table) both(which, metric string) string {
	c := t.contrast(which, metric)
	high := 0
	if c.values[1] > c.values[0] {
		high = 1
	}
	a, b := amount(c.values[high], 2, c.metric.Unit), amount(c.values[1-high], 2, c.metric.Unit)
	if a == b {
		return a
	}
	return fmt.Sprintf("%s with %s and %s with %s", a, t.Protocols[high], b, t.Protocols[1-high])
}

// has reports whether the metrics of a case were measured for a protocol.
func (t *Table) has(protocol int, which string, metrics ...string) bool {
	for _, m := range metrics {
		if math.IsNaN(t.Mean(which, m, protocol)) {
			return false
		}
	}
	return true
}

// each writes a sentence about each protocol, or one sentence if it is the same for both.
// An empty text gives no sentence.
func (t *Table) each(text func(protocol int) string) (all []string) {
	first, second := text(0), text(1)
	if first == second {
		return nonempty(sentence(first))
	}
	for i, s := range []string{first, second} {
		if s != "" {
			all = append(all, sentence("with "+t.Protocols[i]+", "+s))
		}
	}
	return all
}

func nonempty(s string) []string {
	if s == "" {
		return nil
	}
	return []string{s}
}

// join lists things the way a sentence does.
func join(things []string) string {
	if len(things) < 2 {
		return strings.Join(things, "")
	}
	last := len(things) - 1
	return strings.Join(things[:last], ", ") + " and " + things[last]
}

// sentence adds a capital letter and a full stop.
func sentence(text string) string {
	if text == "" {
		return ""
	}
	return strings.ToUpper(text[:1]) + text[1:] + "."
}

// amounts writes two different numbers with two significant digits, or with three if two
// don't show the difference.
func amounts(a, b float64, unit string) (string, string) {
	first, second := amount(a, 2, unit), amount(b, 2, unit)
	if first == second {
		return amount(a, 3, unit), amount(b, 3, unit)
	}
	return first, second
}

// amount writes a number for a sentence, with its unit. From a second on, milliseconds
// become seconds.
func amount(v float64, digits int, unit string) string {
	unit, _, _ = strings.Cut(unit, " of ") // "% of the time" is known from the sentence
	if unit == "ms" && v >= 1000 {
		v, unit = v/1000, "s"
	}
	return strings.TrimSpace(rounded(v, digits) + " " + unit)
}

// counted writes a number of things, with an s unless it is one.
func counted(v float64, thing string) string {
	number := rounded(v, 2)
	if number != "1" {
		thing += "s"
	}
	return number + " " + thing
}

// rounded writes a number with at most this number of significant digits, and with commas between
// thousands.
func rounded(v float64, digits int) string {
	text := strconv.FormatFloat(round(v, digits), 'f', -1, 64)
	whole, fraction, broken := strings.Cut(text, ".")
	for i := len(whole) - 3; i > 0; i -= 3 {
		whole = whole[:i] + "," + whole[i:]
	}
	if broken {
		return whole + "." + fraction
	}
	return whole
}

func round(v float64, digits int) float64 {
	short, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'g', digits, 64), 64) // always a number
	return short
}

// digits writes a number for a table, with three significant digits and no exponent.
func digits(v float64) string {
	switch {
	case math.IsNaN(v):
		return "-"
	case math.IsInf(v, 0):
		return "infinite"
	case math.Abs(v) >= 100:
		return strconv.FormatFloat(v, 'f', 0, 64)
	case v != 0 && math.Abs(v) < 0.001:
		return "0.00"
	}
	text := strconv.FormatFloat(v, 'g', 3, 64)
	if strings.Contains(text, "e") {
		return strconv.FormatFloat(v, 'f', 3, 64)
	}
	return text
}
