package queue

import (
	"fmt"
	"maps"
	"slices"

	"quorumlab/internal/checkers/effects"
)

// effectKey is an idempotency key of a side effect.
type effectKey struct{ name, key string }

// id returns a string that identifies the key among all database keys and idempotency keys.
func (k effectKey) id() string { return "\x00" + k.name + "\x00" + k.key }

// attributedKey is an idempotency key, together with the message for which a job used it.
type attributedKey struct {
	effectKey
	subject *origin
}

// jobOutput lists the idempotency keys that a job has used, and the messages that it has published.
type jobOutput struct {
	keys      []attributedKey
	published []*handledMessage
}

// countKeysOfAttempts records how many keys one attempt used, for each message that used more keys
// than its first deliveries or any single job did. A retried job may have published multiple follow-up
// messages, each with a stable key.
func (h *handlers) countKeysOfAttempts() {
	for body, life := range h.journal {
		for effect := range life.Effects {
			if len(life.UsedKeys(effect)) <= life.Due(effect) {
				continue
			}
			m := h.messages[body]
			c := keyCounter{subject: m.origin, effect: effect}
			all, _ := c.keysOf(m)
			life.AddAttempt(effect, len(all), c.inFanOut)
		}
	}
}

// keyCounter counts the keys that a message and its follow-up messages used for one side effect.
type keyCounter struct {
	subject  *origin
	effect   string
	inFanOut int // maximum number of keys that the messages of one job used directly
}

// keysOf returns the keys of one attempt to process m, with and without its follow-up messages. Each
// result comes from the job with the most such keys.
func (c *keyCounter) keysOf(m *handledMessage) (all, own map[string]bool) {
	for _, job := range m.jobs {
		ofJob, ofFanOut := make(map[string]bool), make(map[string]bool)
		for _, k := range job.keys {
			if k.name == c.effect && k.subject == c.subject {
				ofJob[k.key] = true
			}
		}
		ofAttempt := maps.Clone(ofJob)
		for _, followUp := range job.published {
			nested, direct := c.keysOf(followUp)
			maps.Copy(ofAttempt, nested)
			maps.Copy(ofFanOut, direct)
		}
		c.inFanOut = max(c.inFanOut, len(ofFanOut))
		all, own = larger(all, ofAttempt), larger(own, ofJob)
	}
	return all, own
}

func larger(a, b map[string]bool) map[string]bool {
	if len(b) > len(a) {
		return b
	}
	return a
}

// originOf returns the producer's message that has the given text, or that led to a follow-up
// message with that text.
func (d *driver) originOf(text string) (*origin, error) {
	if making, found := d.record.Made[text]; found && !making.ByHandler {
		return d.messageOf(text).origin, nil
	}
	switch origins := d.handlers.followUps[text]; len(origins) {
	case 0:
		return nil, fmt.Errorf("no message has the text %.80q; pass the Text of a job", text)
	case 1:
		return origins[0], nil
	default:
		return nil, fmt.Errorf("the text %.80q belongs to both %q and %q; pass the text of the producer's message", text, origins[0].body, origins[1].body)
	}
}

// repeatsWorkFor reports whether the job's work for subject may repeat the work of an earlier job.
// We cannot tell for a job that works on behalf of another message, so we assume that it may once
// any job has been disrupted.
func (t *task) repeatsWorkFor(subject *origin) bool {
	if subject == t.message.origin {
		return t.isRepetition
	}
	return t.isRepetition || t.driver.handlers.disrupted
}

// recordAction records an action for the sequence diagram and the metrics of subject.
func (t *task) recordAction(subject *origin, kind effects.ActionKind, name string) {
	subject.life.Actions = append(subject.life.Actions, effects.Action{Kind: kind, At: t.driver.Now(), Client: t.number, Name: name})
}

// applyEffect records a side effect of subject that has no idempotency key.
func (t *task) applyEffect(subject *origin, name string) {
	again := ""
	switch isFollowUp := subject == t.message.origin && t.message.text != subject.body; {
	case len(subject.life.Effects[name]) == 0:
	case isFollowUp: // effects are counted for the producer's message, so the effect may be new for this follow-up
		again = fmt.Sprintf(", again on behalf of %q", subject.body)
	default:
		again = " again"
	}
	t.recordEffect(subject, effects.Step{Effect: name, Text: fmt.Sprintf("performed the effect %q%s", name, again)}, again)
}

func (t *task) recordEffect(subject *origin, s effects.Step, noteSuffix string) {
	subject.life.Effects[s.Effect] = append(subject.life.Effects[s.Effect], t.driver.Now())
	t.recordAction(subject, effects.Performed, s.Effect)
	t.acted = true
	t.isOutput = true
	s.Kind = effects.Effect
	t.log(subject, s)
	text := subject.body
	if subject == t.message.origin {
		text = t.message.text
	}
	t.env.Note(fmt.Sprintf("effect %q for %q%s", s.Effect, text, noteSuffix))
}

func (t *task) applyEffectOnce(subject *origin, name, key string) (first bool) {
	named := effectKey{name, key}
	if !slices.Contains(t.keys, attributedKey{named, subject}) {
		t.keys = append(t.keys, attributedKey{named, subject})
	}
	user := t.driver.handlers.usedKeys[named]
	use := effects.KeyUse{Effect: name, Key: key, HadEffect: user == nil, FirstDelivery: !t.repeatsWorkFor(subject)}
	for _, k := range t.keys {
		if k.name == name && k.subject == subject {
			use.InJob++
		}
	}
	earlierKeys := subject.life.UsedKeys(name)
	subject.life.AddKey(use)
	subject.life.SawOthers = subject.life.SawOthers || subject != t.message.origin || user != nil && user != subject
	t.useKey(named.id(), user == nil)
	if user != nil {
		t.recordAction(subject, effects.Skipped, name)
		text := fmt.Sprintf("skipped the effect %q, because the key %s had already been used", name, effects.Quote(key))
		if user != subject {
			text += byJobFor(user)
		}
		t.log(subject, effects.Step{Text: text, Key: named.id(), Access: effects.Read})
		return false
	}
	t.driver.handlers.usedKeys[named] = subject
	quoted := effects.Quote(key)
	if len(earlierKeys) > 0 {
		quoted = effects.QuoteChange(key, earlierKeys[len(earlierKeys)-1])
	}
	text := fmt.Sprintf("performed the effect %q with the key %s", name, quoted)
	t.recordEffect(subject, effects.Step{Effect: name, Text: text, Key: named.id(), Access: effects.Write}, "")
	return true
}
