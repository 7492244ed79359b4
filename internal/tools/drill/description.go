package drill

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/BurntSushi/toml"

	"quorumlab/internal/text/names"
	"quorumlab/internal/text/userfile"
)

// Description specifies how to start a broker and connect to it. The fields are documented in
// "quorumlab drill --help".
type Description struct {
	Install, Ready, Advice string
	Servers                int
	Needs, Ports, Command  []string
	Timeout, Patience      time.Duration
	Env, Files             map[string]string
	Settings               map[string][]string // allowed values of each setting; the first is the current value
	Helper                 struct{ Ports, Command []string }
	Client                 struct {
		Protocol, Port, User, Password string
		Arguments                      map[string]any
		QueueRules                     bool `toml:"queue_rules"`
	}

	name, dir string // base name and directory of the description file
}

// defaultPatience is how long we wait for a missing message by default before considering it lost.
// It is twice the 30-second redelivery timeout used by NATS and other brokers.
const defaultPatience = time.Minute

var fields = strings.Fields(`install ready advice servers needs ports command timeout patience env files settings helper helper.ports
	helper.command client client.protocol client.port client.user client.password client.arguments client.queue_rules`)

//go:embed brokers/*.toml
var brokers embed.FS

// Brokers returns the names of the built-in broker descriptions.
func Brokers() []string { return []string{"mosquitto", "nats", "quorumlab", "rabbitmq"} }

// Text returns the TOML source of a description. The broker argument is either the name of a
// built-in broker or a file path.
func Text(broker string) ([]byte, error) {
	if slices.Contains(Brokers(), broker) {
		return brokers.ReadFile("brokers/" + broker + ".toml")
	}
	f, err := os.Open(broker)
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%q is neither a file nor a built-in broker; %s", broker, names.Suggest(broker, Brokers()))
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := userfile.ReadAll(f, 1<<20)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", broker, err)
	}
	return text, nil
}

// Load reads and validates a broker description, and applies the given settings to it.
func Load(broker string, settings map[string]string) (*Description, error) {
	text, err := Text(broker)
	if err != nil {
		return nil, err
	}
	d, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", broker, err)
	}
	d.name = strings.TrimSuffix(filepath.Base(broker), ".toml")
	if d.dir, err = filepath.Abs(filepath.Dir(broker)); err != nil {
		return nil, err
	}
	for name, value := range settings {
		choices := d.Settings[name]
		switch {
		case len(d.Settings) == 0:
			return nil, fmt.Errorf("--set: %s has no settings; remove the flag", broker)
		case choices == nil:
			return nil, fmt.Errorf("--set: unknown setting %q; %s", name, names.Suggest(name, slices.Sorted(maps.Keys(d.Settings))))
		case !slices.Contains(choices, value):
			return nil, fmt.Errorf("--set %s: unknown value %q; %s", name, value, names.Suggest(value, choices))
		}
		d.Settings[name] = []string{value}
	}
	return d, nil
}

func parse(text []byte) (*Description, error) {
	if bytes.Count(text, []byte("["))+bytes.Count(text, []byte("{"))+bytes.Count(text, []byte(".")) > 5000 {
		// Brackets and dots can nest, so limit their number to bound the parser's depth.
		return nil, errors.New("the file contains more than 5000 brackets and dots; move long configurations to separate files")
	}
	d := &Description{Servers: 1, Timeout: 2 * time.Minute, Patience: defaultPatience}
	read, err := toml.Decode(strings.ReplaceAll(string(text), "\r\n", "\n"), d)
	if read.Type("command") == "String" {
		d.Command = nil // Ignore the decoding error; validate reports that command must be a list.
	} else if err != nil {
		return nil, errors.New(strings.TrimPrefix(err.Error(), "toml: "))
	}
	if rest := slices.DeleteFunc(read.Undecoded(), isInArgument); len(rest) > 0 && err == nil {
		return nil, fmt.Errorf("unknown field %q; %s", rest[0].String(), names.Suggest(rest[0].String(), fields))
	}
	return d, d.validate()
}

// isInArgument reports whether a key is inside the value of a client argument. The decoder lists such
// keys as undecoded, but validate has better advice for them.
func isInArgument(key toml.Key) bool {
	return len(key) > 2 && strings.EqualFold(key[0], "client") && strings.EqualFold(key[1], "arguments")
}

func (d *Description) validate() error {
	ports := slices.Concat(d.Ports, d.Helper.Ports)
	slices.Sort(ports)
	switch _, err := regexp.Compile(d.Ready); {
	case err != nil:
		return fmt.Errorf("ready: %w", err)
	case d.Servers < 1 || d.Servers > 9:
		return fmt.Errorf("servers: invalid value %d; want 1 to 9", d.Servers)
	case len(d.Command) == 0:
		return errors.New(`command: want a program and its arguments as a list, such as ["broker", "--data", "{{data}}"]`)
	case len(d.Ports) == 0 || len(ports) > 20 || len(slices.Compact(ports)) < len(ports):
		return errors.New(`ports: want 1 to 20 distinct names, such as ["client", "peer"]`)
	case !slices.Contains(d.Ports, d.Client.Port):
		return fmt.Errorf("client.port: want one of the names in ports, %q", d.Ports)
	case len(d.Helper.Ports) > 0 && len(d.Helper.Command) == 0:
		return errors.New("helper.command: missing; want a program and its arguments")
	case d.Timeout < time.Second || d.Timeout > time.Hour:
		return errors.New(`timeout: want a duration between "1s" and "1h"`)
	case d.Patience < time.Second || d.Patience > time.Hour:
		return errors.New(`patience: want a duration between "1s" and "1h"`)
	}
	for name := range d.Files {
		if !filepath.IsLocal(name) || slices.Contains([]string{".", "log", "data", "data-disk"}, strings.Split(filepath.ToSlash(filepath.Clean(name)), "/")[0]) {
			return fmt.Errorf("files: invalid name %q; want a path within {{dir}}, other than log and data", name)
		}
	}
	for name, choices := range d.Settings {
		if len(choices) == 0 {
			return fmt.Errorf("settings.%s: want a list of allowed values, with the default first", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(d.Client.Arguments)) {
		switch d.Client.Arguments[name].(type) {
		case string, int64, bool:
		default:
			return fmt.Errorf("client.arguments.%s: want a string, an integer or a boolean; quote the name if it contains dots", name)
		}
	}
	return nil
}
