package mqtt

import (
	"bufio"
	"bytes"
	"testing"

	"github.com/eclipse/paho.golang/packets"
	v3 "github.com/eclipse/paho.mqtt.golang/packets"
	"github.com/stretchr/testify/require"
)

// FuzzPackets checks that decoding any input returns a packet or an error. A decoded PUBLISH must
// survive re-encoding, and conversion to and from a queue message.
func FuzzPackets(f *testing.F) {
	will := &packets.Connect{
		ProtocolName: "MQTT", ProtocolVersion: 5, ClientID: "c", Properties: &packets.Properties{},
		WillFlag: true, WillTopic: "t", WillMessage: []byte("m"), WillProperties: &packets.Properties{},
	}
	format := byte(1)
	for _, p := range []packets.Packet{
		will,
		&packets.Publish{Topic: "a/b", QoS: 1, PacketID: 2, Payload: []byte("x"), Properties: &packets.Properties{PayloadFormat: &format, ContentType: "text"}},
		&packets.Subscribe{PacketID: 1, Subscriptions: []packets.SubOptions{{Topic: "a/#", QoS: 2}}, Properties: &packets.Properties{}},
	} {
		var b bytes.Buffer
		_, err := p.WriteTo(&b)
		require.NoError(f, err)
		f.Add(b.Bytes())
	}
	for _, kind := range []byte{v3.Connect, v3.Publish, v3.Subscribe, v3.Disconnect} {
		p := v3.NewControlPacket(kind)
		if c, ok := p.(*v3.ConnectPacket); ok {
			c.ProtocolName, c.ProtocolVersion, c.ClientIdentifier = "MQTT", 4, "c"
		}
		var b bytes.Buffer
		require.NoError(f, p.Write(&b))
		f.Add(b.Bytes())
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		_, length, err := peekPacket(bufio.NewReader(bytes.NewReader(text)), maxPacket)
		if err != nil || length > len(text) {
			return
		}
		packet := text[:length]
		_, _ = codecOf(packet)
		for _, c := range []codec{version3{}, version5{}} {
			p, err := c.decode(packet)
			if err != nil {
				continue
			}
			if publish, ok := p.(*packets.Publish); ok && validTopic(publish.Topic) && publish.QoS <= 2 {
				again, err := c.decode(append(c.head(publish, nil), publish.Payload...))
				require.NoError(t, err)
				require.Equal(t, publish.Payload, again.(*packets.Publish).Payload)
				m := messageOf("", message{Publish: *publish}.properties(), publish.Payload)
				require.Equal(t, publish.Topic, m.Topic)
				require.Equal(t, publish.QoS, m.QoS)
				require.Equal(t, publish.Properties.User, m.Properties.User)
			}
		}
	})
}
