package kafka

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

func apiVersions(q *kmsg.ApiVersionsRequest, a *kmsg.ApiVersionsResponse, supported bool) {
	if !supported { // respond with version 0, which every client can parse, so that it retries (KIP-511)
		a.Version, a.ErrorCode = 0, int16(topics.UnsupportedVersion)
	}
	for _, key := range slices.Sorted(maps.Keys(apis)) {
		a.ApiKeys = append(a.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(key), MinVersion: apis[key].oldest, MaxVersion: apis[key].newest})
	}
	// librdkafka enables gzip, snappy and lz4 only if the minimum Produce version is 0, even though
	// it never sends that version. Kafka 4 advertises version 0 for the same reason (KAFKA-18659).
	a.ApiKeys[kmsg.Produce].MinVersion = 0
	if name := q.ClientSoftwareName; strings.Contains(name, "rdkafka") || strings.HasPrefix(name, "confluent-kafka") {
		// With group.protocol=consumer, librdkafka waits silently until this API is advertised, but
		// reports an error if the request is rejected. Advertise it only to librdkafka, because
		// other clients would assume that it is supported.
		a.ApiKeys = append(a.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(kmsg.ConsumerGroupHeartbeat), MaxVersion: 1})
	}
	// Advertising this feature makes clients use KIP-890. ApiVersions responses before version 4
	// cannot express a minimum feature version of 0 (KAFKA-17011).
	const feature = "transaction.version"
	if a.Version >= 4 {
		a.SupportedFeatures = []kmsg.ApiVersionsResponseSupportedFeature{{Name: feature, MaxVersion: 2}}
	}
	a.FinalizedFeaturesEpoch = 1
	a.FinalizedFeatures = []kmsg.ApiVersionsResponseFinalizedFeature{{Name: feature, MinVersionLevel: 2, MaxVersionLevel: 2}}
}
