package mq

import "fmt"

// apply carries out a command.
//
// This is not a method of Command, because the type of each command would then lead to the
// containers of the Machine. Go would compile those again in every package that imports lab.
func (m *Machine) apply(command Command) ([]byte, *Error) {
	switch c := command.(type) {
	case Batch:
		return m.applyBatch(c)
	case Bind:
		return m.applyBind(c)
	case Unbind:
		return m.applyUnbind(c)
	case Commit:
		return m.applyCommit(c)
	case DescribeGroup:
		return m.applyDescribeGroup(c)
	case DeclareQueue:
		return m.applyDeclareQueue(c)
	case DeleteQueue:
		return m.applyDeleteQueue(c)
	case Purge:
		return m.applyPurge(c)
	case DeclareExchange:
		return m.applyDeclareExchange(c)
	case DescribeExchange:
		return m.applyDescribeExchange(c)
	case DeleteExchange:
		return m.applyDeleteExchange(c)
	case Fenced:
		return m.applyFenced(c)
	case KeepAlive:
		return m.applyKeepAlive(c)
	case Join:
		return m.applyJoin(c)
	case Heartbeat:
		return m.applyHeartbeat(c)
	case Leave:
		return m.applyLeave(c)
	case DeclareLog:
		return m.applyDeclareLog(c)
	case DeleteLog:
		return m.applyDeleteLog(c)
	case DescribeLog:
		return m.applyDescribeLog(c)
	case DescribeProducer:
		return m.applyDescribeProducer(c)
	case Publish:
		return m.applyPublish(c)
	case Receive:
		return m.applyReceive(c)
	case ReceiveWithin:
		return m.applyReceiveWithin(c)
	case Append:
		return m.applyAppend(c)
	case Fetch:
		return m.applyFetch(c)
	case Acknowledge:
		return m.applyAcknowledge(c)
	case Return:
		return m.applyReturn(c)
	case Reject:
		return m.applyReject(c)
	case Extend:
		return m.applyExtend(c)
	case Statistics:
		return m.applyStatistics(c)
	case Subscribe:
		return m.applySubscribe(c)
	case Unsubscribe:
		return m.applyUnsubscribe(c)
	case Topics:
		return m.applyTopics(c)
	case FindHeads:
		return m.applyFindHeads(c)
	case PublishValue:
		return m.applyPublishValue(c)
	case SetValue:
		return m.applySetValue(c)
	case FindValues:
		return m.applyFindValues(c)
	case *Publish: // from decodeOnce
		return m.applyPublish(*c)
	case *Receive: // from decodeOnce
		return m.applyReceive(*c)
	case *Acknowledge: // from decodeOnce
		return m.applyAcknowledge(*c)
	}
	panic(fmt.Sprintf("mq: apply has no case for %T", command))
}
