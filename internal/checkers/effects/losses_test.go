package effects

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// database records the accesses of jobs to their shared rows.
type database struct {
	recorder
	rows map[string]string
}

func newDatabase() *database {
	return &database{recorder{Journal: make(Journal)}, make(map[string]string)}
}

func (d *database) read(job int, key string) {
	d.add(job, Step{Text: "read " + key, Key: key, Access: Read})
}

// write records a write, and returns its line of the timeline. The texts of all writes differ only in
// their numbers, so that they can be mistaken for repetitions.
func (d *database) write(job int, key, value string, access Access) (line string) {
	message, text := fmt.Sprint("C1-", job), fmt.Sprintf("wrote %s in step %d", key, d.steps+1)
	d.rows[key] = value
	d.Journal[message] = d.Of(message)
	d.Journal[message].RecordWrite(key, value)
	d.add(job, Step{Text: text, Key: key, Access: access})
	return text + "."
}

func (d *database) append(job int, key, item string) (line string) {
	d.read(job, key)
	return d.write(job, key, d.rows[key]+item, Write)
}

// letters returns a text without digits that is unique to n.
func letters(n int) string {
	return strings.Map(func(digit rune) rune { return digit - '0' + 'a' }, fmt.Sprint(n))
}

func TestTimelineShowsWriteThatLostMessage(t *testing.T) {
	const lost, loser = 1, 2 // the text of the lost message is a prefix of those of jobs 10 and above
	items := map[string]func(job int) string{
		"text":         func(job int) string { return fmt.Sprintf(" C1-%d", job) },
		"no separator": func(job int) string { return fmt.Sprintf("C1-%d", job) },
		"derived":      func(job int) string { return fmt.Sprintf(`{"order":%d},`, job) },
	}
	losses := map[string]func(d *database, item string) (line string){
		"deletion": func(d *database, _ string) string { return d.write(loser, "buffer", "", Write) },
		"stale":    func(d *database, _ string) string { return d.write(loser, "buffer", "old", StaleWrite) },
		"trim": func(d *database, item string) string {
			_, rest, _ := strings.Cut(d.rows["buffer"], item)
			return d.write(loser, "buffer", rest, Write)
		},
	}
	for format, item := range items {
		for kind, lose := range losses {
			for combination := range 1 << 6 {
				count := func(bit, n int) int { return n * (combination >> bit & 1) }
				before, between, after := count(0, 40), count(1, 40), count(2, 40)
				ownSteps, hasFault, repeats := 3+count(3, 80), count(4, 1) > 0, count(5, 1) > 0
				d, job := newDatabase(), 10
				appendOthers := func(n int) {
					for range n {
						job++
						d.append(job, "buffer", item(job))
					}
				}
				var own []string
				addOwn := func() {
					for range ownSteps {
						own = append(own, "took step "+letters(d.steps)+".")
						d.add(lost, Step{Text: strings.TrimSuffix(own[len(own)-1], ".")})
					}
				}
				for i := range before { // a related job with a long timeline
					if repeats {
						i = 0
					}
					d.add(loser, Step{Text: "polled " + letters(i), Key: "buffer", Access: Read})
					d.add(loser, Step{Text: "paused " + letters(i), Kind: Injected})
				}
				appendOthers(before)
				d.read(loser, "buffer")
				addOwn()
				if hasFault {
					d.add(lost, Step{Text: "paused", Kind: Fault})
				}
				stored := d.append(lost, "buffer", item(lost))
				addOwn()
				appendOthers(between)
				losing := lose(d, item(lost))
				appendOthers(after)

				story, name := d.Story("C1-1"), fmt.Sprintf("%s, %s, combination %06b", format, kind, combination)
				if len(own) > maxLines {
					own = []string{own[0], own[len(own)-1]}
				}
				for _, want := range slices.Concat(own, []string{stored, losing}) {
					assert.Contains(t, story, want, name)
				}
				assert.LessOrEqual(t, strings.Count(story, "\n"), 50, name)
				if t.Failed() {
					return
				}
			}
		}
	}
}

func TestTimelineFollowsMessageToAnotherRow(t *testing.T) {
	d := newDatabase()
	d.append(1, "buffer", "C1-1")
	moved := d.write(2, "batch", "C1-1", Write)
	d.write(2, "buffer", "", Write)
	for job := 10; job < 50; job++ {
		d.append(job, "batch", fmt.Sprint(" C1-", job))
	}
	losing := d.write(3, "batch", "", Write)
	assert.Contains(t, d.Story("C1-1"), moved)
	assert.Contains(t, d.Story("C1-1"), losing)
}

func TestLosingWriteIsNotCollapsedIntoLoop(t *testing.T) {
	d := newDatabase()
	d.append(1, "buffer", "C1-1")
	d.add(2, Step{Text: "paused", Kind: Fault})
	loop := func() {
		for range 20 {
			d.append(2, "buffer", " row")
		}
	}
	loop()
	d.read(2, "buffer")
	losing := d.write(2, "buffer", "", Write)
	loop()
	assert.Contains(t, d.Story("C1-1"), losing)
}

func TestTimelineShowsStaleWriteToCounter(t *testing.T) {
	d := newDatabase()
	d.read(2, "count")
	for job := 10; job < 50; job++ {
		d.add(job, Step{Text: "paused", Kind: Fault}) // these jobs seem more suspicious than job 2
		d.read(job, "count")
		d.write(job, "count", fmt.Sprint(job-9), Write)
	}
	losing := d.write(2, "count", "1", StaleWrite)
	assert.Contains(t, d.Story("C1-20"), losing)
	assert.Contains(t, d.Story("C1-20"), `"C1-2", read count.`)
}

func TestTimelineShowsWriteThatMadeHandlerSkipMessage(t *testing.T) {
	d := newDatabase()
	marked := d.write(2, "done", "yes", Write)
	for i := range 40 {
		d.add(3, Step{Text: "paused " + letters(i), Kind: Injected})
		d.add(3, Step{Text: "polled " + letters(i), Key: "done", Access: Read})
	}
	d.read(1, "done")
	assert.Contains(t, d.Story("C1-1"), marked)
}
