package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

// logDir is the placeholder log directory that is reported to clients. The real data directory has
// no per-partition subdirectories.
const logDir = "/quorumlab"

// describeLogDirs reports the sizes of the requested partitions, or of all partitions if the topic
// list is null.
func (c *connection) describeLogDirs(q *kmsg.DescribeLogDirsRequest, a *kmsg.DescribeLogDirsResponse) {
	describe := topics.DescribeTopics{All: q.Topics == nil, Details: true}
	wanted := map[string][]int32{}
	for _, t := range q.Topics {
		describe.Topics = append(describe.Topics, t.Topic)
		wanted[t.Topic] = append(wanted[t.Topic], t.Partitions...)
	}
	dir := kmsg.NewDescribeLogDirsResponseDir()
	dir.Dir = logDir
	for _, t := range execute(c, describe) {
		out := kmsg.DescribeLogDirsResponseDirTopic{Topic: t.Name}
		for i, bytes := range t.Bytes {
			if describe.All || slices.Contains(wanted[t.Name], int32(i)) {
				out.Partitions = append(out.Partitions, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: int32(i), Size: bytes})
			}
		}
		if len(out.Partitions) > 0 {
			dir.Topics = append(dir.Topics, out)
		}
	}
	a.Dirs = append(a.Dirs, dir)
}
