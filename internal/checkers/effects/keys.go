package effects

import "slices"

// Each idempotency key identifies a separate side effect, such as the charge for one item in an
// order. However, a key that changes on every delivery attempt, or that a fault adds, is a bug. The
// only way to tell these cases apart is to count keys: a message may use as many keys as one attempt
// uses in a fault-free run. If it uses no key in that run, it may use as many as one job does, or
// as the messages that one job publishes.

// keys tracks the idempotency keys that one message used for one side effect.
type keys struct {
	used      []string // keys for which the side effect occurred
	first     []string // distinct keys used during first deliveries
	inJob     int      // maximum number of distinct keys in one job
	inFanOut  int      // maximum number of distinct keys in the messages that one job published
	inAttempt int      // maximum number of distinct keys in one attempt, including its follow-up messages
	due       int
	missing   []string // keys that took effect only in the fault-free run; see Journal.CompareKeys
	// undecided reports that the number of keys matches no fault-free run, but timing may be the reason.
	undecided bool
	// isFaultOnly reports that the message uses no key in any fault-free run.
	isFaultOnly bool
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
	k.inJob = max(k.inJob, use.InJob)
	l.AddAttempt(use.Effect, k.withoutRetries(), 0)
}

// withoutRetries returns the number of keys that no retry can have caused. Unlike inAttempt, it omits
// chains of follow-up messages after a redelivery, because a handler may retry by publishing a message.
func (k *keys) withoutRetries() int { return max(k.inJob, k.inFanOut, len(k.first)) }

// AddAttempt records that one attempt to process the message, including all its follow-up messages,
// used inAttempt distinct keys for the named side effect, and that the messages of one job used inFanOut
// such keys. It must follow a call to AddKey.
func (l *Life) AddAttempt(effect string, inAttempt, inFanOut int) {
	k := l.keys[effect]
	k.inFanOut = max(k.inFanOut, inFanOut)
	k.inAttempt = max(k.inAttempt, inAttempt, inFanOut)
	k.due = k.inAttempt
}

// HasExtraKeysInAttempt reports whether a single attempt used more keys for the named side effect
// than the message does in a fault-free run.
func (l *Life) HasExtraKeysInAttempt(effect string) bool {
	k := l.keys[effect]
	return k != nil && !k.isFaultOnly && min(k.inAttempt, len(k.used)) > k.due
}

// HasFaultOnlyKeys reports whether only a fault made the message use keys for the named side effect.
func (l *Life) HasFaultOnlyKeys(effect string) bool {
	k := l.keys[effect]
	return k != nil && k.isFaultOnly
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

// HasUndecidedKeys reports whether [Journal.CompareKeys] could not determine if the message produced
// the named side effect with the right number of keys.
func (l *Life) HasUndecidedKeys(effect string) bool {
	k := l.keys[effect]
	return k != nil && k.undecided
}

// HasOnlyKeyedEffects reports whether the message caused side effects, and all of them had an
// idempotency key.
func (l *Life) HasOnlyKeyedEffects() bool {
	for name, times := range l.Effects {
		if len(times) > len(l.UsedKeys(name)) {
			return false
		}
	}
	return len(l.Effects) > 0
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
