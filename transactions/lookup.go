package transactions

// lookup finds a version by its key and value. Most keys receive only a few writes, close together
// in time, so following a short per-key chain is faster than using a map with millions of entries,
// where every lookup is a cache miss.
type lookup struct {
	chains []chain              // indexed by key
	others map[versionKey]int32 // overflow for keys whose chain is full
}

type chain struct{ last, length int32 }

const maxChainLength = 64

type versionKey struct {
	key   int32
	value string
}

// addVersion adds a version other than a key's initial version, and returns its index.
func (ix *index) addVersion(v version) int32 {
	number := int32(len(ix.versions))
	if c := &ix.lookup.chains[v.key]; c.length < maxChainLength {
		v.before, *c = c.last, chain{number, c.length + 1}
	} else {
		ix.lookup.others[versionKey{v.key, v.value}] = number
	}
	ix.versions = append(ix.versions, v)
	return number
}

// find returns the index of the version that has the given key and value, and reports whether there
// is one.
func (ix *index) find(key int32, value string) (number int32, found bool) {
	c := ix.lookup.chains[key]
	if c.length == maxChainLength {
		number, found = ix.lookup.others[versionKey{key, value}]
		if found {
			return number, true
		}
	}
	for number = c.last; c.length > 0; c.length-- {
		if ix.versions[number].value == value {
			return number, true
		}
		number = ix.versions[number].before
	}
	return 0, false
}
