package transactions

// lookup finds the version with a key and a value. Most keys get a few writes within a short time. So
// following a chain through these is quicker than a map of millions, in which each search misses the cache.
type lookup struct {
	chains []chain              // by key
	others map[versionKey]int32 // the versions for which a chain has no room
}

type chain struct{ last, length int32 }

const maxChainLength = 64

type versionKey struct {
	key   int32
	value string
}

// addVersion adds a version that isn't an initial state, and returns its number.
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

// find returns the number of a version that was entered.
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
