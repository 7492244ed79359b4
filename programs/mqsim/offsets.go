package mqsim

import (
	"fmt"
	"slices"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/mqstory"
	"quorumlab/internal/server/records"
	"quorumlab/internal/server/topicview"
	"quorumlab/mq"
)

// Kafka retains records regardless of what consumers do, so the errors to look for are in a group's
// committed offset. It may skip records that no consumer received, or it may move backwards.

// noteSkippedRecords detects records that a group has committed past since the last inspection,
// although no consumer received them. This usually happens when a consumer restarts before its
// first commit and is configured to start at the latest offset.
//
// A new group may start at the latest offset on purpose, so the check applies only to groups that
// had members before the faults, and to records published after Startup. It does not affect groups
// that store their offsets elsewhere, because they never commit.
func (r *run) noteSkippedRecords(state *mq.Machine, view topicview.View, group string, reading topicview.Reading) {
	b := r.backlogs[topicBacklogName(reading.Topic, group)]
	if b == nil || b.consumersBefore == 0 || now() < r.Startup {
		return
	}
	for i, bounds := range view.Partitions(reading.Topic) {
		if i == len(b.examined) {
			b.examined = append(b.examined, 0)
		}
		from := max(b.examined[i], bounds.Start)
		end := min(reading.Offsets[i], bounds.Stable)
		b.examined[i] = max(from, end)
		visitRecords(state, topics.Partition{Topic: reading.Topic, Index: int32(i)}, from, end, func(record records.Record) {
			body := string(record.Value)
			if m := r.wire.summary(body); m.deliveries > 0 || m.publishedAt < r.Startup {
				return
			}
			r.wire.noteAbout(body, "skipped by the group "+mqstory.Quote(group))
			cause := fmt.Sprintf("no consumer received offset %d in partition %d of %s, but the group %s has committed offset %d",
				record.Offset, i, mqstory.Quote(reading.Topic), mqstory.Quote(group), reading.Offsets[i])
			r.losses.add(loss{kind: skippedByGroup, body: body, queue: reading.Topic, cause: cause})
		})
	}
}

// groupPartition identifies a consumer group and a topic partition, which together have one
// committed offset.
type groupPartition struct {
	group, topic string
	index        int32
}

func (e *entry) groupPartition() groupPartition { return groupPartition{e.Group, e.Place, e.Partition} }

// rewinds describes each accepted, non-transactional commit that moved a group's offset backwards.
// Such a commit makes the group reprocess records, or appear never to catch up.
func (w *wire) rewinds() (lines []string) {
	offsets := map[groupPartition]int64{}
	for _, e := range acceptedCommits(w.journal) {
		before, known := offsets[e.groupPartition()]
		offsets[e.groupPartition()] = e.Offset
		if known && e.Offset < before {
			lines = append(lines, fmt.Sprintf("%v: %s moved the group %s back from offset %d to %d, in partition %d of %s",
				e.at.Round(ms), w.hostName(e.machine), mqstory.Quote(e.Group), before, e.Offset, e.Partition, mqstory.Quote(e.Place)))
		}
	}
	return lines
}

// acceptedCommits returns the offset commits that reached the broker and were not rejected. It
// omits transactional commits, which may have been aborted.
func acceptedCommits(journal []*entry) (commits []*entry) {
	for _, e := range journal {
		switch {
		case e.Transaction != "":
		case e.Step == mqstory.Committed && !e.Lost:
			commits = append(commits, e)
		case e.Step == mqstory.CommitRefused:
			commits = withoutRejected(commits, e)
		}
	}
	return commits
}

// withoutRejected removes the commit that the given rejection responds to.
func withoutRejected(commits []*entry, rejection *entry) []*entry {
	for i, c := range slices.Backward(commits) {
		if c.machine == rejection.machine && c.groupPartition() == rejection.groupPartition() && c.Offset == rejection.Offset {
			return slices.Delete(commits, i, i+1)
		}
	}
	return commits
}
