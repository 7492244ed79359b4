package topics

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// rule specifies the name, default and valid values of a topic setting.
type rule struct {
	name         string
	defaultValue string
	accepts      values
}

// values is the set of valid values for a setting.
type values struct {
	want string // description of the valid values, for error messages
	has  func(value string) bool
}

const maxLong = "9223372036854775807"

// rules lists the topic settings of Kafka 4.2, with the defaults and ranges from its LogConfig
// class.
var rules = []rule{
	{"cleanup.policy", "delete", listOf("compact", "delete")},
	{"delete.retention.ms", "86400000", longFrom(0)},
	{"max.compaction.lag.ms", maxLong, longFrom(1)},
	{"max.message.bytes", "1048588", intFrom(0)},
	{"message.timestamp.after.max.ms", "3600000", longFrom(0)},
	{"message.timestamp.before.max.ms", maxLong, longFrom(0)},
	{"message.timestamp.type", "CreateTime", timestampType},
	{"min.cleanable.dirty.ratio", "0.5", ratio},
	{"min.compaction.lag.ms", "0", longFrom(0)},
	{"retention.bytes", "-1", longFrom(math.MinInt64)},
	{"retention.ms", "604800000", longFrom(-1)},
	{"segment.bytes", "1073741824", intFrom(14)}, // Kafka 3's minimum, which topics from release 0.3 may use
	{"segment.ms", "604800000", longFrom(1)},

	// The remaining settings control how Kafka stores and replicates records, and have no effect
	// here. We accept them so that programs that set them can still create their topics.
	{"compression.gzip.level", "-1", gzipLevel},
	{"compression.lz4.level", "9", between(1, 17)},
	{"compression.type", "producer", compressionType},
	{"compression.zstd.level", "3", between(-131072, 22)},
	{"file.delete.delay.ms", "60000", longFrom(0)},
	{"flush.messages", "1", longFrom(1)},
	{"flush.ms", "0", longFrom(0)},
	{"follower.replication.throttled.replicas", "", replicaList},
	{"index.interval.bytes", "4096", intFrom(0)},
	{"leader.replication.throttled.replicas", "", replicaList},
	{"local.retention.bytes", "-2", longFrom(-2)},
	{"local.retention.ms", "-2", longFrom(-2)},
	{"min.insync.replicas", "1", intFrom(1)},
	{"preallocate", "false", boolean},
	{"remote.log.copy.disable", "false", boolean},
	{"remote.log.delete.on.disable", "false", boolean},
	{"remote.storage.enable", "false", noRemoteStorage},
	{"segment.index.bytes", "10485760", intFrom(4)},
	{"segment.jitter.ms", "0", longFrom(0)},
	{"unclean.leader.election.enable", "false", boolean},
}

func findRule(rules []rule, name string) (r rule, known bool) {
	for _, r := range rules {
		if r.name == name {
			return r, true
		}
	}
	return rule{}, false
}

// maxListBytes limits the length of a list-valued setting, because appending to a list takes
// quadratic time.
const maxListBytes = 8 << 10

// isList reports whether a setting is a list, which supports the APPEND and SUBTRACT operations
// (KIP-339).
func isList(name string) bool {
	return name == "cleanup.policy" || strings.HasSuffix(name, ".throttled.replicas")
}

// elements splits a comma-separated list and trims the space around each element.
func elements(list string) []string {
	if strings.TrimSpace(list) == "" {
		return nil
	}
	all := strings.Split(list, ",")
	for i := range all {
		all[i] = strings.TrimSpace(all[i])
	}
	return all
}

var (
	compressionType = oneOf("producer", "uncompressed", "gzip", "snappy", "lz4", "zstd")
	timestampType   = oneOf("CreateTime", "LogAppendTime")

	boolean = values{"true or false", func(value string) bool {
		return strings.EqualFold(value, "true") || strings.EqualFold(value, "false")
	}}
	noRemoteStorage = values{"false, because there is no remote storage", func(value string) bool {
		return strings.EqualFold(value, "false")
	}}
	ratio = values{"a number from 0 to 1", func(value string) bool {
		n, err := strconv.ParseFloat(value, 64)
		return err == nil && 0 <= n && n <= 1
	}}
	gzipLevel = values{"a number from 1 to 9, or -1", func(value string) bool {
		return value == "-1" || between(1, 9).has(value)
	}}
	replicaList = values{"* or a list of PARTITION:BROKER", func(value string) bool {
		return value == "*" || isListOf(value, replicaPattern.MatchString)
	}}
	replicaPattern = regexp.MustCompile(`^([0-9]+:[0-9]+)?$`)
)

func oneOf(words ...string) values {
	return values{strings.Join(words, " or "), func(value string) bool { return slices.Contains(words, value) }}
}

func listOf(words ...string) values {
	word := oneOf(words...)
	return values{word.want + ", or both", func(value string) bool { return isListOf(value, word.has) }}
}

func between(low, high int64) values {
	return values{fmt.Sprintf("a number from %d to %d", low, high), func(value string) bool {
		n, err := strconv.ParseInt(value, 10, 64)
		return err == nil && low <= n && n <= high
	}}
}

func intFrom(low int64) values  { return between(low, math.MaxInt32) }
func longFrom(low int64) values { return between(low, math.MaxInt64) }

func isListOf(value string, accepted func(element string) bool) bool {
	if len(value) > maxListBytes {
		return false
	}
	for _, element := range elements(value) {
		if !accepted(element) {
			return false
		}
	}
	return true
}
