package mq

import "fmt"

// apply dispatches a command to its handler.
//
// We use a type switch rather than a method on Command, because such a method would make the
// Machine's generic containers reachable from every command type. Go would then compile those
// containers again in every package that imports lab.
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
	case ReplaceValue:
		return m.applyReplaceValue(c)
	case SetValue:
		return m.applySetValue(c)
	case FindValues:
		return m.applyFindValues(c)
	case *Publish: // the most frequent commands are passed by pointer to avoid an allocation; see decodeOnce
		return m.applyPublish(*c)
	case *Receive:
		return m.applyReceive(*c)
	case *Acknowledge:
		return m.applyAcknowledge(*c)
	}
	panic(fmt.Sprintf("mq: apply has no case for %T", command))
}
