// Package refusals checks the passwords of clients, and logs the clients that a server refuses. Anybody
// who can reach a port can cause such lines, so their number is limited.
package refusals

import (
	"cmp"
	"crypto/subtle"
	"log/slog"
	"sync"
	"time"
)

// The log gets each message at most maxLines times in a period.
const (
	maxLines = 10
	period   = time.Minute
)

// Log limits the warnings about the clients of one port. The zero value is ready to use, by any goroutine.
type Log struct {
	mu     sync.Mutex
	counts map[string]count // by message
}

// count is how often a message has occurred in its current period.
type count struct {
	since time.Time
	times int
}

// Warn logs a warning, unless its message has been too frequent. The message must have no text of a
// client. A nil logger means slog.Default().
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
		logger.Warn(message + "; this happens often, so the log omits it for up to a minute")
	}
}

// add counts a message. If that begins a period, omitted is what the log has missed in the previous one.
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
	Client         string // its address
	User, Password string
}

// Guest is the only user of AMQP and HTTP if the operator has named none, as in RabbitMQ.
var Guest = map[string]string{"guest": "guest"}

// IsValid reports whether the user has this password.
func (login Login) IsValid(users map[string]string) bool {
	want, known := users[login.User]
	return subtle.ConstantTimeCompare([]byte(login.Password), []byte(want)) == 1 && known
}

// WarnOfLogin logs a refused login. It names only a user that exists, because any other name may be a
// password in the wrong field.
func (l *Log) WarnOfLogin(logger *slog.Logger, login Login, users map[string]string) {
	user := "(unknown)"
	if _, known := users[login.User]; known {
		user = login.User
	}
	l.Warn(logger, login.Protocol+": wrong user name or password", "client", login.Client, "user", user)
}
