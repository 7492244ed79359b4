package kafkaload

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/queue/topics"
)

// sequence returns the sequence number of a batch's first record.
func sequence(b topics.Batch) int32 { return int32(binary.BigEndian.Uint32(b[53:])) }

// recordsByOffset decodes the records in a batch. The batch must be uncompressed, and its records
// must have no headers.
func recordsByOffset(b topics.Batch) map[int64]topics.Record {
	rest := b.Payload()
	number := func() int64 {
		n, width := binary.Varint(rest)
		rest = rest[width:]
		return n
	}
	field := func() []byte {
		length := number()
		if length < 0 {
			return nil
		}
		f := rest[:length]
		rest = rest[length:]
		return f
	}
	all := map[int64]topics.Record{}
	for range b.Count() {
		for range 3 { // skip the length, attributes and timestamp
			number()
		}
		offset := b.Offset() + number()
		all[offset] = topics.Record{Key: field(), Value: field()}
		number()
	}
	return all
}

// records is like recordsByOffset, but returns the records in offset order.
func records(b topics.Batch) (all []topics.Record) {
	byOffset := recordsByOffset(b)
	for _, offset := range slices.Sorted(maps.Keys(byOffset)) {
		all = append(all, byOffset[offset])
	}
	return all
}

// commits reports whether a transaction marker is a commit rather than an abort.
func commits(marker topics.Batch) bool { return records(marker)[0].Key[3] == 1 }

// describe formats a command for histories and error messages.
func describe(command any) string {
	switch c := command.(type) {
	case topics.Produce:
		return fmt.Sprintf("Produce{%v %q Implicit:%v %s}", c.Partition, c.Transaction, c.Implicit, describeBatches(c.Batch))
	case topics.Compact:
		return fmt.Sprintf("Compact{%v Version:%d From:%d To:%d Last:%v, %d changes}", c.Partition, c.Version, c.From, c.To, c.Last, len(c.Changes))
	}
	text := strings.TrimPrefix(fmt.Sprintf("%T%+[1]v", command), "topics.")
	return strings.Replace(text, "query:{} ", "", 1)
}

// withoutBatches returns a printable form of a response, in which binary record batches are
// replaced by summaries.
func withoutBatches(response any) any {
	switch a := response.(type) {
	case []topics.Fetched:
		var parts []string
		for _, f := range a {
			parts = append(parts, fmt.Sprintf("{Code:%d %+v More:%v Aborted:%v %s}", f.Code, f.Bounds, f.More, f.Aborted, describeBatches(f.Batches)))
		}
		return parts
	case topics.DueCleanings:
		return fmt.Sprint(len(a.Plans), " plans") // the plans contain binary IDs
	case topics.FoundOffset:
		return fmt.Sprintf("{Code:%d %+v %s}", a.Code, a.Bounds, describeBatches(a.Batch))
	}
	return response
}

// describeField formats one field of a response. It includes a checksum for record batches, because
// two batches with the same summary may contain different records.
func describeField(field any) string {
	switch f := field.(type) {
	case topics.Batch:
		return describeField([]byte(f))
	case []byte:
		return fmt.Sprintf("{%s, checksum %08x}", describeBatches(f), crc32.ChecksumIEEE(f))
	case string:
		return strconv.Quote(f)
	}
	return fmt.Sprintf("%+v", withoutBatches(field))
}

func describeBatches(all []byte) string {
	text := fmt.Sprint(len(all), " bytes")
	for b := range topics.Batches(all) {
		text += fmt.Sprintf(", %d records at %d of %v from sequence %d", b.Count(), b.Offset(), b.Producer(), sequence(b))
	}
	return text
}
