// Package refusals verifies client passwords and logs rejected clients. The log is rate-limited,
// because anyone who can reach a port can trigger these warnings.
package refusals

import (
	"cmp"
	"crypto/subtle"
	"log/slog"
	"sync"
	"time"
)

// Each message is logged at most maxLines times per period.
const (
	maxLines = 10
	period   = time.Minute
)

// Log rate-limits the warnings about one port's clients. It is safe for concurrent use, and the
// zero value is ready to use.
type Log struct {
	mu     sync.Mutex
	counts map[string]count // keyed by message
}

// count tracks how many times a message has occurred in its current period.
type count struct {
	since time.Time
	times int
}

// Warn logs a warning, unless the message has exceeded its rate limit. The message is the
// rate-limiting key, so it must not contain client-supplied text. If logger is nil, slog.Default()
// is used.
func (l *Log) Warn(logger *slog.Logger, message string, attributes ...any) {
	logger = cmp.Or(logger, slog.Default())
	times, omitted := l.add(message)
	if omitted > 0 {
		attributes = append(attributes, "omitted", omitted)
	}
	switch {
	case times <= maxLines:
		logger.Warn(message, attributes...)
	case times == maxLines+1:
		logger.Warn(message + "; suppressing further occurrences for up to a minute")
	}
}

// add counts an occurrence of message. If this starts a new period, omitted is the number of
// occurrences that were suppressed in the previous period.
func (l *Log) add(message string) (times, omitted int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.counts == nil {
		l.counts = make(map[string]count)
	}
	c := l.counts[message]
	if time.Since(c.since) >= period {
		omitted = max(0, c.times-maxLines)
		c = count{since: time.Now()}
	}
	c.times++
	l.counts[message] = c
	return c.times, omitted
}

// Login is a client's attempt to log in.
type Login struct {
	Protocol       string
	Client         string // client's network address
	User, Password string
}

// Guest is the default user list for AMQP and HTTP. As in RabbitMQ, it applies if the operator has
// not configured any users.
var Guest = map[string]string{"guest": "guest"}

// IsValid reports whether the user exists in users and the password matches.
func (login Login) IsValid(users map[string]string) bool {
	want, known := users[login.User]
	return subtle.ConstantTimeCompare([]byte(login.Password), []byte(want)) == 1 && known
}

// WarnOfLogin logs a failed login. It includes the user name only if that user exists, because an
// unknown name may be a password that was entered in the wrong field.
func (l *Log) WarnOfLogin(logger *slog.Logger, login Login, users map[string]string) {
	user := "(unknown)"
	if _, known := users[login.User]; known {
		user = login.User
	}
	l.Warn(logger, login.Protocol+": wrong user name or password", "client", login.Client, "user", user)
}
