package mq

// Command is a request to a [Machine]. Each kind of command is a separate struct type with a Result
// method that decodes its response.
type Command interface {
	// ReadOnly reports whether the command leaves the state unchanged. Use it to set
	// rsm.Request.ReadOnly.
	ReadOnly() bool

	kind() kind
	appendTo(b []byte) []byte // appends the command's encoded fields
}

// kind is the byte that identifies the type of a command.
type kind byte

const (
	kindDeclareQueue kind = iota + 1
	kindDeleteQueue
	kindPurge
	kindPublish
	kindReceive
	kindAcknowledge
	kindReturn
	kindReject
	kindExtend
	kindStatistics
	kindDeclareExchange
	kindDeleteExchange
	kindBind
	kindUnbind
	kindDeclareLog
	kindDeleteLog
	kindAppend
	kindFetch
	kindDescribeLog
	kindJoin
	kindHeartbeat
	kindLeave
	kindCommit
	kindDescribeGroup
	kindDescribeProducer
	kindBatch
	// The following kinds were added after the first release, either as new commands or as variants
	// with extra fields. A command that does not use the extra fields keeps its original kind and
	// encoding.
	kindPublishMore
	kindReceiveMore
	kindDeleteQueueIf
	kindDeleteExchangeIf
	kindBindExchange
	kindUnbindExchange
	kindDescribeExchange
	kindKeepAlive
	kindSubscribe
	kindUnsubscribe
	kindSetValue
	kindFindValues
	kindFenced
	kindTopics
	// The following kinds were added after release 0.3.
	kindBindLabelled
	kindUnbindLabelled
	// The following kinds were added after release 0.4.
	kindReceiveWithin
	kindFindHeads
	kindPublishValue
	// The following kinds were added after release 0.15.
	kindPublishSkipFull
	kindReplaceValue
)

// change is embedded in commands that modify the state.
type change struct{}

// ReadOnly implements Command.
func (change) ReadOnly() bool { return false }

// question is embedded in read-only commands.
type question struct{}

// ReadOnly implements Command.
func (question) ReadOnly() bool { return true }

// Encode encodes c for use in an rsm.Request. The encoding consists of space for the leader's
// timestamp, a byte that identifies the command type, and the command's fields.
func Encode(c Command) []byte {
	b := make([]byte, stampBytes, 64)
	return c.appendTo(append(b, byte(c.kind())))
}

// Decode decodes a command, whether or not the leader has filled in its timestamp. The result may
// alias b. If b is not a valid command, Decode returns [ErrMalformed].
func Decode(b []byte) (Command, error) {
	_, rest, ok := cutStamp(b)
	if !ok || len(rest) == 0 {
		return nil, ErrMalformed
	}
	r := &reader{rest: rest[1:]}
	c := decodeKind(kind(rest[0]), r)
	if c == nil || !r.done() {
		return nil, ErrMalformed
	}
	return c, nil
}

func decodeKind(k kind, r *reader) Command {
	switch k {
	case kindDeclareQueue:
		return decodeDeclareQueue(r)
	case kindDeleteQueue:
		return DeleteQueue{Queue: r.string()}
	case kindPurge:
		return Purge{Queue: r.string()}
	case kindPublish:
		var c Publish
		c.decode(r)
		return c
	case kindReceive:
		return decodeReceive(r)
	case kindAcknowledge:
		return Acknowledge(decodeSettle(r))
	case kindReturn:
		return Return(decodeSettle(r))
	case kindReject:
		return Reject(decodeSettle(r))
	case kindExtend:
		return decodeExtend(r)
	case kindStatistics:
		return Statistics{Queue: r.string()}
	case kindDeclareExchange:
		return decodeDeclareExchange(r)
	case kindDeleteExchange:
		return DeleteExchange{Exchange: r.string()}
	case kindBind:
		return Bind(decodeBinding(r))
	case kindUnbind:
		return Unbind(decodeBinding(r))
	case kindDescribeProducer:
		return DescribeProducer{Producer: ProducerID(r.number())}
	case kindBatch:
		return decodeBatch(r)
	case kindPublishMore, kindPublishSkipFull:
		return decodePublishMore(k, r)
	case kindReceiveMore:
		return decodeReceiveMore(r)
	case kindDeleteQueueIf:
		return decodeDeleteQueueIf(r)
	case kindDeleteExchangeIf:
		return DeleteExchange{Exchange: r.string(), IfUnused: true}
	case kindBindExchange:
		return Bind(decodeBindingToExchange(r))
	case kindUnbindExchange:
		return Unbind(decodeBindingToExchange(r))
	case kindBindLabelled:
		return Bind(decodeLabelledBinding(r))
	case kindUnbindLabelled:
		return Unbind(decodeLabelledBinding(r))
	case kindDescribeExchange:
		return DescribeExchange{Exchange: r.string()}
	case kindKeepAlive:
		return decodeKeepAlive(r)
	case kindSubscribe:
		return decodeSubscribe(r)
	case kindUnsubscribe:
		return Unsubscribe{Queue: r.string(), Consumer: ConsumerID(r.number())}
	case kindSetValue:
		return SetValue{Name: r.string(), Value: r.bytes()}
	case kindFenced:
		return decodeFenced(r)
	case kindTopics:
		return Topics{Command: r.bytes()}
	case kindFindValues:
		return FindValues{Filter: r.string(), After: r.string()}
	case kindReceiveWithin:
		return decodeReceiveWithin(r)
	case kindFindHeads:
		return decodeFindHeads(r)
	case kindPublishValue:
		return decodePublishValue(r)
	case kindReplaceValue:
		return decodeReplaceValue(r)
	}
	return decodeLogKind(k, r)
}

func decodeLogKind(k kind, r *reader) Command {
	switch k {
	case kindDeclareLog:
		return DeclareLog{Log: r.string(), Options: decodeLogOptions(r)}
	case kindDeleteLog:
		return DeleteLog{Log: r.string()}
	case kindAppend:
		return decodeAppend(r)
	case kindFetch:
		return Fetch{Log: r.string(), Partition: r.number32(), Offset: r.number(), Max: int(r.number32())}
	case kindDescribeLog:
		return DescribeLog{Log: r.string()}
	case kindJoin:
		return Join{Log: r.string(), Group: r.string(), Member: ConsumerID(r.number()), SessionTimeout: r.duration()}
	case kindHeartbeat:
		return Heartbeat(decodeMembership(r))
	case kindLeave:
		return Leave{Log: r.string(), Group: r.string(), Member: ConsumerID(r.number())}
	case kindCommit:
		return decodeCommit(r)
	case kindDescribeGroup:
		return DescribeGroup{Log: r.string(), Group: r.string()}
	}
	return nil
}
