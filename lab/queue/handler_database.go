package queue

import (
	"fmt"

	"quorumlab/internal/history/effects"
)

// row is a value in the database that the handlers share.
type row struct {
	value  string
	writer *origin
}

// read looks up key in the database. It also records whether the value differs from what the job
// would have seen if no other message had been processed.
func (t *task) read(key string) (r row, found bool) {
	r, found = t.driver.handlers.database[key]
	if r.value != t.message.written[key] {
		t.message.life.SawOthers = true
	}
	return r, found
}

func (t *task) get(key string) string {
	r, found := t.read(key)
	if found {
		t.logStep("read %s = %s%s", quoted(key), quoted(r.value), t.otherWriter(r.writer))
	} else {
		t.logStep("did not find %s in the database", quoted(key))
	}
	return r.value
}

func (t *task) set(key, value string) {
	t.write(key, value)
	if value == "" {
		t.logStep("deleted %s", quoted(key))
	} else {
		t.logStep("set %s to %s", quoted(key), quoted(value))
	}
}

func (t *task) compareAndSet(key, old, value string) bool {
	r, _ := t.read(key)
	if r.value != old {
		t.logStep("failed to change %s from %s, because its value was %s%s", quoted(key), quoted(old), quoted(r.value), t.otherWriter(r.writer))
		return false
	}
	t.write(key, value)
	t.logStep("changed %s from %s to %s", quoted(key), quoted(old), quoted(value))
	return true
}

func (t *task) write(key, value string) {
	t.recordAction(effects.Wrote, key)
	t.acted = true
	t.message.written[key] = value
	if value == "" {
		delete(t.driver.handlers.database, key)
	} else {
		t.driver.handlers.database[key] = row{value, t.message.origin}
	}
}

// otherWriter returns a timeline suffix that names the message whose job performed a write. It
// returns "" if the writer is unknown or is the task's own message.
func (t *task) otherWriter(writer *origin) string {
	if writer == nil || writer == t.message.origin {
		return ""
	}
	return fmt.Sprintf(" (by the job for %q)", writer.body)
}

// quoted quotes a user-supplied string for a timeline, truncating it if it is long.
func quoted(text string) string {
	const maxRunes = 60
	if len([]rune(text)) > maxRunes {
		return fmt.Sprintf("%.*q…", maxRunes, text)
	}
	return fmt.Sprintf("%q", text)
}

// contents returns a copy of the database's keys and values.
func (h *handlers) contents() map[string]string {
	all := make(map[string]string, len(h.database))
	for key, r := range h.database {
		all[key] = r.value
	}
	return all
}
