package mqjudge

import (
	"slices"

	"quorumlab/mq"
)

// batchIn returns the batch in c, if c is an mq.Batch or mq.Fenced.
func batchIn(c mq.Command) (b mq.Batch, ok bool) {
	if fenced, ok := c.(mq.Fenced); ok {
		return fenced.Batch, true
	}
	b, ok = c.(mq.Batch)
	return b, ok
}

// parts returns a itself, followed, if it is a batch, by each command in the batch that may have
// been applied.
func (a Asked) parts() []Asked {
	all := []Asked{a}
	batch, _ := batchIn(a.Command)
	commands := batch.Commands()
	answers := make([][]byte, len(commands))
	if a.End != 0 {
		answers, _ = batch.Result(a.Answer) // empty if the batch was rejected
	}
	for i, answer := range answers {
		a.Command = commands[i]
		a.Answer = answer
		a.Meant = ""
		if a.Command != nil {
			all = append(all, a.parts()...)
		}
	}
	return all
}

// unbatch expands each batch in the transcript, so that the checks see its commands as if the
// client had sent them individually in a pipeline. It skips clients with private queues (walkers),
// whose batches are compared with a reference model as a whole.
func (ev *Evidence) unbatch() {
	parts, stride := make([][]Asked, len(ev.Transcript.Asked)), 1
	for i, a := range ev.Transcript.Asked {
		if !ev.isWalker(a.Machine) {
			parts[i] = a.parts()
		} else {
			parts[i] = ev.Transcript.Asked[i : i+1]
		}
		stride = max(stride, len(parts[i]))
	}
	if stride == 1 {
		return
	}
	t, moved := *ev.Transcript, map[int]int{-1: -1}
	t.Asked, t.Told = nil, slices.Clone(t.Told)
	for i := range parts {
		moved[i] = len(t.Asked)
		for k, a := range parts[i] {
			a.Call, a.End = a.Call*int64(stride)+int64(k), a.End*int64(stride)
			t.Asked = append(t.Asked, a)
		}
	}
	for i := range t.Told {
		t.Told[i].Answer = moved[t.Told[i].Answer]
	}
	ev.Transcript = &t
}

// batches checks that each command in a batch has a response. A fenced batch must stop after its
// first rejected command.
func (ck checker) batches() {
	for a := range ck.shared() {
		batch, ok := batchIn(a.Command)
		if !ok || !a.accepted() {
			continue
		}
		answers, err := batch.Result(a.Answer)
		want := len(batch.Commands())
		_, fenced := a.Command.(mq.Fenced)
		if i := slices.IndexFunc(answers, func(b []byte) bool { return len(b) > 0 && b[0] != 0 }); fenced && i >= 0 {
			want = i + 1
		}
		if err != nil || len(answers) != want && (fenced || len(a.Answer) < mq.MaxBatchAnswer) {
			ck.reportViolation(batchRule, "C%d sent a batch at %v and received %d responses instead of %d", a.Machine, a.Called, len(answers), want)
		}
	}
}
