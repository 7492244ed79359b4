package programs

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"quorumlab/node"
)

// firstClient is the machine ID of the first client, C1.
const firstClient = 1001

// addressOf returns a machine's IP address, such as 10.0.0.1 for S1 or 10.0.1.1 for C1.
func addressOf(id node.ID) netip.Addr {
	if id < firstClient {
		return netip.AddrFrom4([4]byte{10, 0, 0, byte(id)})
	}
	return netip.AddrFrom4([4]byte{10, 0, 1, byte(id - firstClient + 1)})
}

// machineAt returns the ID of the machine with the given IP address. It is the inverse of
// addressOf.
func machineAt(a netip.Addr) (node.ID, bool) {
	if !a.Is4() {
		return 0, false
	}
	switch b := a.As4(); {
	case b[0] != 10 || b[1] != 0 || b[3] == 0:
		return 0, false
	case b[2] == 0:
		return node.ID(b[3]), true
	case b[2] == 1:
		return firstClient - 1 + node.ID(b[3]), true
	}
	return 0, false
}

// lookUp resolves a host name to an IP address. A program name resolves to the first machine that
// runs the program.
func (l layout) lookUp(name string) (netip.Addr, bool) {
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	if ids := l.named(name); ids != nil {
		return addressOf(ids[0]), true
	}
	if slices.ContainsFunc(l, func(s server) bool { return slices.Contains(s.Aliases, name) }) {
		return netip.AddrFrom4([4]byte{127, 0, 0, 1}), true
	}
	if len(name) < 2 {
		return netip.Addr{}, false
	}
	number, err := strconv.Atoi(name[1:])
	if err != nil || number < 1 || number > 255 {
		return netip.Addr{}, false
	}
	switch name[0] {
	case 's':
		return addressOf(node.ID(number)), true
	case 'c':
		return addressOf(firstClient - 1 + node.ID(number)), true
	}
	return netip.Addr{}, false
}

// packAddress returns data prefixed with a 6-byte encoding of an IPv4 address and port.
func packAddress(a netip.AddrPort, data []byte) []byte {
	b := a.Addr().As4()
	return append([]byte{b[0], b[1], b[2], b[3], byte(a.Port() >> 8), byte(a.Port())}, data...)
}

// unpackAddress splits the result of packAddress into the address and the data.
func unpackAddress(b []byte) (netip.AddrPort, []byte) {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte(b[:4])), uint16(b[4])<<8|uint16(b[5])), b[6:]
}

func addressPort(id node.ID, port uint16) netip.AddrPort {
	return netip.AddrPortFrom(addressOf(id), port)
}
