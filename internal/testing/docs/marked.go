package docs

import (
	"fmt"
	"regexp"
	"strings"
)

// MarkedBlock is a fenced code block preceded by an HTML comment that tells tests how to use it,
// such as <!-- output --> or <!-- file: faults.json -->.
type MarkedBlock struct {
	Block
	Argument string // text after the colon, if any
}

var mark = regexp.MustCompile(`^<!-- (\w+)(?:: (.+))? -->$`)

// Marked returns the code blocks whose marker comment starts with the given word.
func (p Page) Marked(word string) (all []MarkedBlock) {
	for i := 1; i < len(p.Lines); i++ {
		m := mark.FindStringSubmatch(p.Lines[i-1])
		if m == nil || m[1] != word || !strings.HasPrefix(p.Lines[i], "```") {
			continue
		}
		block := MarkedBlock{Block: Block{Line: i + 2}, Argument: m[2]}
		for _, line := range p.Lines[i+1:] {
			if line == "```" {
				break
			}
			block.Text += line + "\n"
		}
		all = append(all, block)
	}
	return all
}

// CommandsAbove returns the commands in the nearest code block above the given line that has no
// language tag.
func (p Page) CommandsAbove(line int) (all []Command) {
	var last Block
	for _, block := range p.Code("") {
		if block.Line < line {
			last = block
		}
	}
	end := last.Line + strings.Count(last.Text, "\n")
	for _, c := range p.Commands("") {
		if last.Line <= c.Line && c.Line < end && len(c.Words) > 0 {
			all = append(all, c)
		}
	}
	return all
}

// Excerpt returns an updated version of the sample output shown in a page, given the output that
// the program actually printed. In shown, a line that contains only … stands for omitted lines. If
// there is no such line, Excerpt returns the full output. Otherwise, it returns the same lines as
// shown, with their numbers updated.
func Excerpt(shown, printed string) (string, error) {
	var rest []string
	for line := range strings.Lines(strings.TrimRight(printed, "\n")) {
		rest = append(rest, strings.TrimRight(line, " \n"))
	}
	if !ellipsis.MatchString(shown) {
		return strings.Join(rest, "\n") + "\n", nil
	}
	var excerpt strings.Builder
	skipping := false
	for line := range strings.Lines(shown) {
		if ellipsis.MatchString(line) {
			excerpt.WriteString(line)
			skipping = true
			continue
		}
		for skipping && len(rest) > 0 && shape(rest[0]) != shape(line) {
			rest = rest[1:]
		}
		if len(rest) == 0 || shape(rest[0]) != shape(line) {
			return "", fmt.Errorf("the output has no line matching %q at this position", line)
		}
		excerpt.WriteString(rest[0] + "\n")
		rest = rest[1:]
		skipping = false
	}
	if !skipping && len(rest) > 0 {
		return "", fmt.Errorf("the output continues with %q; include that line, or end the excerpt with …", rest[0])
	}
	return excerpt.String(), nil
}

var (
	ellipsis = regexp.MustCompile(`(?m)^ *…$`)
	number   = regexp.MustCompile(`\d+(\.\d+)?`)
)

// shape normalises the numbers and white space in a line, so that lines that differ only in those
// compare equal.
func shape(line string) string {
	return strings.Join(strings.Fields(number.ReplaceAllString(line, "0")), " ")
}
