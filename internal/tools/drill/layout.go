package drill

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	random "math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"quorumlab/internal/text/names"
	"quorumlab/internal/tools/drill/client"
	"quorumlab/internal/tools/drill/machine"
)

// layout specifies how to start each server of a broker. It is derived from the broker's
// description file by assigning ports and directories and expanding the templates.
type layout struct {
	*Description
	base     machine.Config   // configuration shared by all machines
	machines []machine.Config // the servers, followed by the helper if there is one
	ports    map[port]int
	secret   string
	listens  bool  // whether any template refers to the client port
	err      error // first error encountered while building the layout

	protocolName, advice string
	endpoint             client.Endpoint // settings shared by all clients
}

// port identifies a named port on a server, or on the helper if server is 0.
type port struct {
	name   string
	server int
}

func machineName(server int) string {
	if server == 0 {
		return "helper"
	}
	return fmt.Sprint("S", server)
}

// newLayout assigns ports and directories, expands the description's templates, and writes each
// server's files.
func newLayout(d *Description, base machine.Config) (*layout, error) {
	l := &layout{Description: d, base: base, ports: make(map[port]int), secret: rand.Text()}
	l.base.Ports = make(map[int]string)
	for _, name := range d.Helper.Ports {
		l.choosePort(port{name, 0})
	}
	for server := 1; server <= d.Servers; server++ {
		for _, name := range d.Ports {
			l.choosePort(port{name, server})
		}
	}
	l.protocolName, l.advice = l.fill("client.protocol", d.Client.Protocol, 1), l.fill("advice", d.Advice, 1)
	if _, known := client.Protocols[l.protocolName]; !known {
		l.fail(fmt.Errorf("client.protocol: unknown protocol %q; want amqp, mqtt or kafka", l.protocolName))
	}
	l.endpoint = client.Endpoint{Servers: d.Servers, Arguments: maps.Clone(d.Client.Arguments),
		User: l.fill("client.user", d.Client.User, 1), Password: l.fill("client.password", d.Client.Password, 1)}
	for name, value := range d.Client.Arguments {
		if text, is := value.(string); is {
			l.endpoint.Arguments[name] = l.fill("client.arguments."+name, text, 1)
		}
	}
	for _, program := range d.Needs {
		l.find(program)
	}
	for server := 1; server <= d.Servers; server++ {
		l.add(server, "command", d.Command)
	}
	if len(d.Helper.Command) > 0 {
		l.add(0, "helper.command", d.Helper.Command)
	}
	if !l.listens { // The server would use its default port, which a real broker may be using.
		l.fail(fmt.Errorf("client.port: this port is never passed to the servers; use {{port %q}} in command, files or env", d.Client.Port))
	}
	if l.err != nil {
		return nil, fmt.Errorf("%s: %w", d.name, l.err)
	}
	return l, nil
}

func (l *layout) fail(err error) { l.err = cmp.Or(l.err, err) }

// choosePort assigns a port number below the ephemeral range, so that an outgoing connection cannot
// take the port while its server is down. An isolated machine has its own network namespace, so all
// of its ports are free.
func (l *layout) choosePort(p port) {
	for range 1000 {
		number := 20000 + random.IntN(12000)
		if l.base.Ports[number] != "" {
			continue
		}
		if l.base.Isolation == machine.Shared {
			listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", number))
			if err != nil {
				continue
			}
			_ = listener.Close()
		}
		l.ports[p], l.base.Ports[number] = number, machineName(p.server)
		return
	}
	l.fail(errors.New("no free port on 127.0.0.1"))
}

func (l *layout) add(server int, field string, command []string) {
	m := l.base
	m.Name, m.Forgetful = machineName(server), m.Forgetful && server > 0
	for _, word := range command {
		m.Command = append(m.Command, l.fill(field, word, server))
	}
	m.Command[0] = l.find(m.Command[0])
	for name, value := range l.Env {
		m.Env = append(m.Env, name+"="+l.fill("env."+name, value, server))
	}
	for name, text := range l.Files {
		path := filepath.Join(m.Dir(), name)
		l.fail(os.MkdirAll(filepath.Dir(path), 0o700))
		l.fail(os.WriteFile(path, []byte(l.fill("files."+name, text, server)), 0o600))
	}
	l.machines = append(l.machines, m)
}

// find returns the path of a program. It also searches the sbin directories, where servers are
// often installed, because they are typically only in root's PATH.
func (l *layout) find(program string) string {
	candidates := []string{program, "/usr/sbin/" + program, "/usr/local/sbin/" + program, "/opt/homebrew/sbin/" + program}
	if filepath.Base(program) != program && !filepath.IsAbs(program) {
		candidates = []string{filepath.Join(l.dir, program)}
	}
	for _, candidate := range candidates {
		if path, err := exec.LookPath(candidate); err == nil {
			return path
		}
	}
	l.fail(fmt.Errorf("program %q is not installed or not in PATH; to install it: %s", program, cmp.Or(l.Install, "see its manual")))
	return program
}

// fill expands the template in one field of the description for the given server.
func (l *layout) fill(field, text string, server int) string {
	m := machine.Config{Root: l.base.Root, Name: machineName(server)}
	t, err := template.New(field).Option("missingkey=error").Funcs(template.FuncMap{
		"id": func() int { return server }, "dir": m.Dir, "data": m.Data, "quorumlab": os.Executable,
		"here": func() string { return l.dir }, "secret": func() string { return l.secret },
		"servers": func() []int { return []int{1, 2, 3, 4, 5, 6, 7, 8, 9}[:l.Servers] },
		"setting": func(name string) (string, error) {
			if l.Settings[name] == nil {
				return "", fmt.Errorf("%q is not in [settings]", name)
			}
			return l.Settings[name][0], nil
		},
		"port": func(name string, of ...int) (int, error) {
			of, l.listens = append(of, max(server, 1)), l.listens || name == l.Client.Port
			if number := cmp.Or(l.ports[port{name, 0}], l.ports[port{name, of[0]}]); number != 0 {
				return number, nil
			}
			return 0, fmt.Errorf("server %d has no port %q; %s", of[0], name, names.Suggest(name, slices.Concat(l.Ports, l.Helper.Ports)))
		},
	}).Parse(text)
	var filled strings.Builder
	if err == nil {
		err = t.Execute(&filled, struct{}{})
	}
	if err != nil {
		l.fail(fmt.Errorf("%s; see drill --help for the template functions", strings.TrimPrefix(err.Error(), "template: ")))
	}
	return filled.String()
}
