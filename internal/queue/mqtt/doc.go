// Package mqtt models message delivery at MQTT's three quality of service (QoS) levels (MQTT 5.0
// §4.3), to show how many packets each guarantee costs.
//
//   - QoS 0, at most once, uses only PUBLISH. Lost messages are not resent.
//   - QoS 1, at least once, uses PUBLISH and PUBACK. The sender resends the message until it is
//     acknowledged, so the receiver may see duplicates.
//   - QoS 2, exactly once, uses PUBLISH, PUBREC, PUBREL and PUBCOMP. The receiver stores the packet
//     identifier and uses it to detect duplicates, until PUBREL indicates that the message will not
//     be resent.
//
// "Exactly once" holds only for a single hop, and only as long as both ends keep their state. A
// message that passes through a [Broker] takes two hops, from the publisher to the broker and from
// the broker to a subscriber, and each hop has its own QoS level.
//
// Real MQTT requires a connection that neither loses nor duplicates packets. Messages are lost only
// when the connection breaks, and both ends resend unacknowledged packets after reconnecting
// (§4.4). In this model, individual packets are lost, and a retransmission timer takes the place of
// reconnecting. Neither end crashes.
package mqtt
