package effects

import "slices"

// Each idempotency key is an effect of its own, such as the charge for one item of an order. But a key that changes
// with each attempt is a mistake. Only the number of keys tells the two apart: a message may have as many as one job
// names, or as its first deliveries name in a run without faults.

// keys are those of one effect of a message.
type keys struct {
	used    []string // each has had the effect
	first   []string // named by first deliveries
	due     int
	missing []string // see Journal.CompareKeys
}

// KeyUse is a call of a handler with an idempotency key.
type KeyUse struct {
	Effect, Key string
	HadEffect   bool
	// InJob is the number of different keys that the job has named for this effect.
	InJob int
	// FirstDelivery means that neither the job's message nor one that led to it was repeated.
	FirstDelivery bool
}

// AddKey records a use of a key.
func (l *Life) AddKey(use KeyUse) {
	if l.keys == nil {
		l.keys = make(map[string]*keys)
	}
	if l.keys[use.Effect] == nil {
		l.keys[use.Effect] = new(keys)
	}
	k := l.keys[use.Effect]
	if use.HadEffect {
		k.used = append(k.used, use.Key)
	}
	if use.FirstDelivery && !slices.Contains(k.first, use.Key) {
		k.first = append(k.first, use.Key)
	}
	k.due = max(k.due, use.InJob, len(k.first))
}

// Due returns how often the message may have an effect.
func (l *Life) Due(effect string) int {
	if k := l.keys[effect]; k != nil {
		return k.due
	}
	return 1
}

// UsedKeys returns those with which the message has had an effect, in order.
func (l *Life) UsedKeys(effect string) []string {
	if k := l.keys[effect]; k != nil {
		return k.used
	}
	return nil
}

// MissingKeys returns those with which the message has an effect only in the run without faults.
func (l *Life) MissingKeys(effect string) []string {
	if k := l.keys[effect]; k != nil {
		return k.missing
	}
	return nil
}

// HasSeveralKeys reports whether some message has more than one key for an effect.
func (j Journal) HasSeveralKeys() bool {
	for _, life := range j {
		for _, k := range life.keys {
			if len(k.used) > 1 || k.due > 1 {
				return true
			}
		}
	}
	return false
}

// dependsOnTiming reports whether a fault may rightly lead the message's handlers into another branch, as when
// another order gets the last coupon.
func (l *Life) dependsOnTiming() bool { return l.ReadTime || l.SawOthers }

// CompareKeys takes the number of each message's keys from the same run without faults. A message that can't be
// compared with itself there misses no key, and may have as many as any message.
func (j Journal) CompareKeys(withoutFaults Journal) {
	type effectKey struct{ effect, key string }
	used := make(map[effectKey]bool)
	for _, life := range j {
		for effect, k := range life.keys {
			for _, key := range k.used {
				used[effectKey{effect, key}] = true
			}
		}
	}
	maxKeys := make(map[string]int)
	for _, life := range withoutFaults {
		for effect, k := range life.keys {
			maxKeys[effect] = max(maxKeys[effect], k.due)
		}
	}
	for message, life := range j {
		baseline := withoutFaults[message]
		for effect, k := range life.keys {
			isNew := baseline == nil // a fault has changed how many messages the producer makes
			if isNew || baseline.dependsOnTiming() || life.dependsOnTiming() {
				k.due = max(k.due, maxKeys[effect])
				continue
			}
			k.due = max(k.due, baseline.Due(effect))
			if !baseline.Disturbed && len(k.used) < len(baseline.UsedKeys(effect)) {
				isUsed := func(key string) bool { return used[effectKey{effect, key}] }
				k.missing = slices.DeleteFunc(slices.Clone(baseline.UsedKeys(effect)), isUsed)
			}
		}
	}
}
