package rsm

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
)

// maxShownKeys is the maximum number of keys that String shows.
const maxShownKeys = 20

// String returns the first 20 keys in sorted order, along with their values. A checksum stands for
// any remaining keys, so that stores which differ only in those keys do not look equal.
func (kv *KeyValue) String() string {
	if len(kv.cells) == 0 {
		return "empty"
	}
	var buffer [2 * maxShownKeys]string // avoids an allocation, because recordings call String after every command
	keys := slices.AppendSeq(buffer[:0], maps.Keys(kv.cells))
	slices.Sort(keys)
	text := make([]byte, 0, 256)
	for i, key := range keys {
		if i == maxShownKeys {
			text = fmt.Appendf(text, "and %d more (checksum %016x) ", len(keys)-maxShownKeys, kv.checksum(keys[i:]))
			break
		}
		text = append(append(text, legible(key)...), '=')
		text = append(append(text, legible(string(kv.cells[key].value()))...), ' ')
	}
	return string(text[:len(text)-1])
}

func (kv *KeyValue) checksum(keys []string) (sum uint64) {
	var encoded []byte
	for _, key := range keys {
		encoded = appendString(encoded[:0], key)
		encoded = appendString(encoded, kv.cells[key].value())
		sum = HashBytes(sum, encoded)
	}
	return sum
}

func (c *Counter) String() string { return strconv.FormatInt(c.value, 10) }
