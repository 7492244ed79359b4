package mqtt

// QoS is an MQTT quality of service level: 0, 1 or 2.
type QoS uint8

// MQTT control packets, named as in the specification.
type (
	// Publish carries an application message. Packet is the packet identifier chosen by the sender,
	// or zero for QoS 0.
	Publish struct {
		Packet  uint16
		QoS     QoS
		Dup     bool // whether this is a retransmission
		Payload string
	}
	Puback  struct{ Packet uint16 } // QoS 1: the message was received
	Pubrec  struct{ Packet uint16 } // QoS 2: the receiver has the message and has stored its identifier
	Pubrel  struct{ Packet uint16 } // QoS 2: the sender will not resend the message
	Pubcomp struct{ Packet uint16 } // QoS 2: the receiver has released the identifier
)
