//go:build linux

package programs_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/rpc"

	"quorumlab/programs"
)

// Names is an RPC service that returns the name of its machine.
type Names struct{ own string }

// Own returns the machine's name.
func (n *Names) Own(_ int, name *string) error {
	*name = n.own
	return nil
}

// serveDefaults uses the global variables of net/http and net/rpc, which are separate for each
// machine. TestNetwork runs it on S1 and S2.
func serveDefaults(m *programs.Machine) {
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		from, _, _ := net.SplitHostPort(r.RemoteAddr)
		fmt.Fprint(w, m.Name(), " answers ", from)
	})
	if err := rpc.Register(&Names{m.Name()}); err != nil {
		panic(err)
	}
	rpc.HandleHTTP()
	go func() { panic(http.ListenAndServe(":7103", nil)) }()
	if err := defaults(m); err != nil {
		panic(err)
	}
}

// defaults sends requests to S1 with the default clients. It must not reuse a connection that
// another machine left in http.DefaultTransport.
func defaults(m *programs.Machine) error {
	r, err := http.Get("http://s1:7103/")
	if err != nil {
		return err
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	c, err := rpc.DialHTTP("tcp", "s1:7103")
	if err != nil {
		return err
	}
	defer c.Close()
	var name string
	return errors.Join(want(string(text), "S1 answers "+m.Address()), c.Call("Names.Own", 0, &name), want(name, "S1"))
}
