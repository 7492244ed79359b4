package topics

import "fmt"

// Code is a Kafka protocol error code. Zero means success.
type Code int16

// noError is the code that Kafka calls NONE.
const noError Code = 0

// Error codes, named as in Kafka.
const (
	OffsetOutOfRange            Code = 1
	CorruptMessage              Code = 2
	UnknownTopicOrPartition     Code = 3
	RequestTimedOut             Code = 7
	MessageTooLarge             Code = 10
	OffsetMetadataTooLarge      Code = 12
	InvalidTopic                Code = 17
	InvalidRequiredAcks         Code = 21
	IllegalGeneration           Code = 22
	InconsistentGroupProtocol   Code = 23
	InvalidGroupID              Code = 24
	UnknownMemberID             Code = 25
	InvalidSessionTimeout       Code = 26
	RebalanceInProgress         Code = 27
	InvalidTimestamp            Code = 32
	UnsupportedSASLMechanism    Code = 33
	IllegalSASLState            Code = 34
	UnsupportedVersion          Code = 35
	TopicAlreadyExists          Code = 36
	InvalidPartitions           Code = 37
	InvalidReplicationFactor    Code = 38
	InvalidReplicaAssignment    Code = 39
	InvalidConfig               Code = 40
	InvalidRequest              Code = 42
	UnsupportedForMessageFormat Code = 43
	PolicyViolation             Code = 44
	OutOfOrderSequenceNumber    Code = 45
	InvalidProducerEpoch        Code = 47
	InvalidTxnState             Code = 48
	InvalidProducerIDMapping    Code = 49
	InvalidTransactionTimeout   Code = 50
	OperationNotAttempted       Code = 55
	SASLAuthenticationFailed    Code = 58
	NonEmptyGroup               Code = 68
	GroupIDNotFound             Code = 69
	FetchSessionIDNotFound      Code = 70
	UnknownLeaderEpoch          Code = 75
	UnsupportedCompressionType  Code = 76
	MemberIDRequired            Code = 79
	GroupMaxSizeReached         Code = 81
	FencedInstanceID            Code = 82
	GroupSubscribedToTopic      Code = 86
	InvalidRecord               Code = 87
	UnstableOffsetCommit        Code = 88
	ProducerFenced              Code = 90
	UnknownTopicID              Code = 100
	TransactionalIDNotFound     Code = 105
	UnsupportedEndpointType     Code = 115
)

// Status is an error code with a human-readable message. The zero value means success.
type Status struct {
	Code    Code
	Message string
}

func (s Status) failed() bool { return s.Code != noError }

// Refuse returns an error Status with the given code and a formatted message.
func Refuse(code Code, format string, arguments ...any) Status {
	return Status{Code: code, Message: fmt.Sprintf(format, arguments...)}
}

// Codes is the result of a command that affects multiple partitions.
type Codes struct {
	Code Code   // error that applies to all partitions
	Each []Code // per-partition codes, if Code is zero
}

// At returns the code for the command's i-th partition.
func (c Codes) At(i int) Code {
	if i < len(c.Each) {
		return c.Each[i]
	}
	return c.Code
}
