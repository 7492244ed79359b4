package mqtt

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"strings"

	"github.com/eclipse/paho.golang/packets"

	"quorumlab/mq"
)

// codec reads and writes packets. In this program, all packets have the form of version 5.
type codec interface {
	decode(packet []byte) (packets.Packet, error)
	write(w io.Writer, p packets.Packet) error
	// head encodes a PUBLISH packet up to its payload, with any number of subscription identifiers.
	head(p *packets.Publish, identifiers []int) []byte
}

// publishHead implements head. The properties include their length.
func publishHead(p *packets.Publish, properties []byte) []byte {
	length := 2 + len(p.Topic) + len(properties) + 2*int(min(p.QoS, 1))
	b := append(make([]byte, 0, 5+length), packets.PUBLISH<<4|p.ToControlPacket().Flags)
	b = binary.AppendUvarint(b, uint64(length+len(p.Payload)))
	b = append(binary.BigEndian.AppendUint16(b, uint16(len(p.Topic))), p.Topic...)
	if p.QoS > 0 {
		b = binary.BigEndian.AppendUint16(b, p.PacketID)
	}
	return append(b, properties...)
}

// validFlags checks the first byte of a packet (MQTT 5 §2.1.3). The libraries don't.
func validFlags(first byte) bool {
	switch first >> 4 {
	case packets.PUBLISH:
		return true
	case packets.PUBREL, packets.SUBSCRIBE, packets.UNSUBSCRIBE:
		return first&0xf == 2
	}
	return first&0xf == 0
}

const (
	// maxPacket is the length of the longest packet that clients may send.
	maxPacket = mq.MaxMessageBytes + 64<<10
	// maxConnect is the same for the first packet, before the client has given a password.
	maxConnect = 128 << 10
	// maxRequest is the same for other packets than PUBLISH, which may list many filters.
	maxRequest = 1 << 20
)

var (
	errTooLong   = errors.New("packet too long")
	errMalformed = errors.New("malformed packet")
)

// peekPacket returns the type of the next packet of either version, and its length with the header.
func peekPacket(r *bufio.Reader, limit int) (kind byte, length int, err error) {
	if _, err := r.Peek(2); err != nil {
		return 0, 0, err
	}
	header, n := 2, 0
	for ; ; header++ { // the length has one to four bytes
		start, err := r.Peek(header)
		if err != nil {
			return 0, 0, err
		}
		if rest, used := binary.Uvarint(start[1:]); used > 0 {
			n = int(rest)
			break
		}
		if header == 5 {
			return 0, 0, errMalformed
		}
	}
	first, _ := r.Peek(1)
	kind = first[0] >> 4
	if n > limit || n > maxRequest && kind != packets.PUBLISH {
		return 0, 0, errTooLong
	}
	return kind, header + n, nil
}

// codecOf finds out which version a client speaks, from its first packet. Version 3.1 differs
// from 3.1.1 only in its name.
func codecOf(connect []byte) (codec, error) {
	if connect[0] != packets.CONNECT<<4 {
		return nil, errMalformed
	}
	_, n := binary.Uvarint(connect[1:])
	body := string(connect[1+n:])
	for start, c := range map[string]codec{"\x00\x04MQTT\x05": version5{}, "\x00\x04MQTT\x04": version3{}, "\x00\x06MQIsdp\x03": version3{}} {
		if strings.HasPrefix(body, start) {
			return c, nil
		}
	}
	if strings.HasPrefix(body, "\x00\x04MQTT") {
		return version3{}, errVersion
	}
	return nil, errMalformed
}

var errVersion = errors.New("unsupported version")

// version5 is the codec of MQTT 5.
type version5 struct{}

func (version5) decode(packet []byte) (packets.Packet, error) {
	if !validFlags(packet[0]) {
		return nil, errMalformed
	}
	if packet[0]>>4 == packets.DISCONNECT && packet[1] == 0 { // the library needs a reason code
		return &packets.Disconnect{Properties: &packets.Properties{}}, nil
	}
	p, err := packets.ReadPacket(bytes.NewReader(packet))
	if err != nil {
		return nil, err
	}
	return p.Content, nil
}

func (version5) head(p *packets.Publish, identifiers []int) []byte {
	properties := packProperties(p.Properties)
	for _, id := range identifiers {
		properties = binary.AppendUvarint(append(properties, packets.PropSubscriptionIdentifier), uint64(id))
	}
	return publishHead(p, append(binary.AppendUvarint(nil, uint64(len(properties))), properties...))
}

// packProperties encodes the properties of a PUBLISH packet. Users of mqtest choose the release of the
// library, and since 0.24 its method returns an error too.
func packProperties(properties any) []byte {
	if old, ok := properties.(interface{ Pack(byte) []byte }); ok {
		return old.Pack(packets.PUBLISH)
	}
	recent := properties.(interface{ Pack(byte) ([]byte, error) })
	packed, _ := recent.Pack(packets.PUBLISH) // only a subscription identifier can fail
	return packed
}

func (version5) write(w io.Writer, p packets.Packet) error {
	_, err := p.WriteTo(w)
	return err
}
