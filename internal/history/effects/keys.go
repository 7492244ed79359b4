package effects

import "slices"

// Each idempotency key identifies a separate side effect, such as the charge for one item in an
// order. However, a key that changes on every delivery attempt is a bug. The only way to tell these
// cases apart is to count keys: a message may use as many keys as a single handler invocation uses,
// or as it uses in a fault-free run, not counting redeliveries.

// keys tracks the idempotency keys that one message used for one side effect.
type keys struct {
	used    []string // keys for which the side effect occurred
	first   []string // distinct keys used during first deliveries
	due     int
	missing []string // keys that took effect only in the fault-free run; see Journal.CompareKeys
}

// KeyUse describes a handler's request for a side effect with an idempotency key.
type KeyUse struct {
	Effect, Key string
	HadEffect   bool
	// InJob is the number of distinct idempotency keys that the current handler invocation has used
	// for this side effect.
	InJob int
	// FirstDelivery reports whether the message being handled, and every message whose handler led
	// to its publication, was being delivered for the first time.
	FirstDelivery bool
}

// AddKey records one use of an idempotency key.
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

// Due returns the number of times that the message is allowed to cause the named side effect.
func (l *Life) Due(effect string) int {
	if k := l.keys[effect]; k != nil {
		return k.due
	}
	return 1
}

// UsedKeys returns the idempotency keys with which the message caused the named side effect, in
// order of use.
func (l *Life) UsedKeys(effect string) []string {
	if k := l.keys[effect]; k != nil {
		return k.used
	}
	return nil
}

// MissingKeys returns the idempotency keys with which the message caused the named side effect in
// the fault-free run but not in this run.
func (l *Life) MissingKeys(effect string) []string {
	if k := l.keys[effect]; k != nil {
		return k.missing
	}
	return nil
}

// HasSeveralKeys reports whether any message has more than one idempotency key for the same side
// effect.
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

// dependsOnTiming reports whether a fault could legitimately make the message's handlers take a
// different branch, for example because another order claims the last coupon first.
func (l *Life) dependsOnTiming() bool { return l.ReadTime || l.SawOthers }

// CompareKeys uses the journal of the corresponding fault-free run to set the number of idempotency
// keys that each message may use, and to find missing keys. If a message is absent from that run or
// its handling depends on timing, it may use as many keys as any message did, and none are
// considered missing.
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
			// The message is absent from the fault-free run, because a fault changed how many the
			// producer sent.
			isNew := baseline == nil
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
