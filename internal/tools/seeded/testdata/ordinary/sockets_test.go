//go:build go1.26

package ordinary

import (
	"io"
	"net"
	"os"
	"testing"
)

func connectedPair(t *testing.T, network, address string) (client, server net.Conn) {
	listener, err := net.Listen(network, address)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if client, err = net.Dial(network, listener.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if server, err = listener.Accept(); err != nil {
		t.Fatal(err)
	}
	return client, server
}

// On Linux, io.Copy uses sendfile and splice.
func TestCopyFileOverSocket(t *testing.T) {
	for network, address := range map[string]string{"tcp": "127.0.0.1:0", "unix": t.TempDir() + "/s"} {
		client, server := connectedPair(t, network, address)
		from, to := newFile(t, "snapshot"), newFile(t, "")
		from.Seek(0, io.SeekStart)
		_, sendErr := io.Copy(client, from)
		client.Close()
		_, receiveErr := io.CopyN(to, server, int64(len("snapshot")))
		if text, _ := os.ReadFile(to.Name()); string(text) != "snapshot" {
			t.Errorf("%s: got %q, %v, %v", network, text, sendErr, receiveErr)
		}
	}
}

func TestRefusedUnixMessage(t *testing.T) {
	client, server := connectedPair(t, "unix", t.TempDir()+"/s")
	defer server.Close()
	if _, _, err := client.(*net.UnixConn).WriteMsgUnix([]byte("a"), nil, nil); err != nil {
		t.Fatal(err)
	}
}
