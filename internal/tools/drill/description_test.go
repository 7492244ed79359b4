package drill

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/tools/drill/machine"
)

func fileWith(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "toy.toml")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func layoutOf(t *testing.T, broker string, settings map[string]string) (*layout, error) {
	d, err := Load(broker, settings)
	if err != nil {
		return nil, err
	}
	d.Needs = nil // the test must not require an installed broker
	for _, command := range [][]string{d.Command, d.Helper.Command} {
		if len(command) > 0 {
			command[0] = "{{quorumlab}}"
		}
	}
	return newLayout(d, machine.Config{Root: t.TempDir(), Isolation: machine.AsUser})
}

func TestBuiltInDescriptions(t *testing.T) {
	for _, broker := range Brokers() {
		for name, choices := range must(Load(broker, nil)).Settings {
			for _, value := range choices {
				_, err := layoutOf(t, broker, map[string]string{name: value})
				assert.NoError(t, err)
			}
		}
	}
	// Load a copy with a BOM and CRLF line endings, as a Windows editor would save it.
	l, err := layoutOf(t, fileWith(t, "\ufeff"+strings.ReplaceAll(string(must(Text("rabbitmq"))), "\n", "\r\n")), map[string]string{"queue": "classic"})
	require.NoError(t, err)
	assert.Len(t, l.base.Ports, 7)
	assert.Equal(t, time.Minute, l.Patience)
	assert.Equal(t, "classic", l.endpoint.Arguments["x-queue-type"])
	assert.Contains(t, l.machines[1].Env, "RABBITMQ_NODENAME=drill2@localhost")
	assert.Contains(t, string(must(os.ReadFile(filepath.Join(l.machines[1].Dir(), "rabbitmq.conf")))), "nodes.3 = drill3@localhost\n")
}

func TestBadDescriptions(t *testing.T) {
	const good = "ports = ['a']\ncommand = ['x', 'y']\nclient = { protocol = 'mqtt', port = 'a' }\n"
	for text, want := range map[string]string{
		"":                             "command: want a program",
		good:                           `use {{port "a"}} in command`,
		good + "servers = 0":           "servers: invalid value 0; want 1 to 9",
		good + "sevrers = 3":           `unknown field "sevrers"; did you mean`,
		good + "timeout = 30":          `timeout: want a duration between "1s"`,
		good + "patience = 'long'":     "patience",
		good + "ready = '('":           "ready: ",
		good + "files = {'../x' = ''}": "want a path within",
		good + "files.a.b = ''":        "files.a",
		good + "settings.a = []":       "settings.a: want a list of allowed values",
		good + "helper.ports = ['a']":  "distinct names",
		good + "a = " + strings.Repeat("[", 100_000):      "more than 5000",
		strings.Replace(good, "['x', 'y']", "'x y'", 1):   `want a program and its arguments`,
		strings.Replace(good, "mqtt", "stomp", 1):         "want amqp, mqtt or kafka",
		strings.Replace(good, "= 'a'", "= 'b'", 1):        "client.port",
		strings.Replace(good, "'y'", `'{{folder}}'`, 1):   `"folder" not defined`,
		strings.Replace(good, "'y'", `'{{port "b"}}'`, 1): `no port "b"`,
	} {
		_, err := layoutOf(t, fileWith(t, text), nil)
		assert.ErrorContains(t, err, want, "%.200s", text)
	}
	for _, argument := range []string{"message.ttl = 1", "a.b.c = 1", "a = {b = 1}", "a = [{b = 1}]"} {
		_, err := parse([]byte("ports = ['a']\ncommand = ['x']\n[client]\nport = 'a'\n[client.arguments]\n" + argument))
		assert.ErrorContains(t, err, "quote the name if it contains dots", argument)
	}
	_, err := Load("rabbitmq", map[string]string{"queue": "clasic"})
	assert.ErrorContains(t, err, "classic")
}

func FuzzDescription(f *testing.F) {
	for _, broker := range Brokers() {
		f.Add(must(Text(broker)))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if d, err := parse(text); err == nil {
			assert.NotEmpty(t, d.Command)
			assert.Contains(t, d.Ports, d.Client.Port)
		}
	})
}
