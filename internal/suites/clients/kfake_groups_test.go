package clients

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// member is a client in the consumer group under test. Each member needs a separate
// connection, because JoinGroup blocks.
type member struct {
	*connection
	name, id   string
	instance   *string
	generation int32
	leads      bool
}

func (w *walk) describeGroup() kmsg.DescribeGroupsResponseGroup {
	return w.request(&kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{w.name}}).(*kmsg.DescribeGroupsResponse).Groups[0]
}

func (w *walk) join(x *member) {
	x.send(&kmsg.JoinGroupRequest{
		Version: 7, Group: w.name, SessionTimeoutMillis: 300_000, RebalanceTimeoutMillis: 300_000, MemberID: x.id, InstanceID: x.instance,
		ProtocolType: "walk", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: []byte(x.name)}},
	})
}

// rebalance adds or removes a member, or advances the group to its next phase.
func (w *walk) rebalance() (text string) {
	idle := slices.DeleteFunc(slices.Clone(w.members), func(x *member) bool { return x.pending != nil })
	leavers := slices.DeleteFunc(slices.Clone(idle), func(x *member) bool { return x.leads && len(w.members) > 1 })
	switch {
	case len(w.members) == 0 || w.sometimes(4):
		text = w.addMember()
	case len(leavers) > 0 && (w.sometimes(5) || w.phase == "Stable"):
		x := pick(w.r, leavers...)
		a := w.request(&kmsg.LeaveGroupRequest{Version: 4, Group: w.name, Members: []kmsg.LeaveGroupRequestMember{{MemberID: x.id, InstanceID: x.instance}}}).(*kmsg.LeaveGroupResponse)
		w.members = slices.DeleteFunc(w.members, func(y *member) bool { return x == y })
		text = fmt.Sprint("LeaveGroup ", x.name, ": ", outcome(a.ErrorCode, codeName(a.Members[0].ErrorCode)))
	case w.phase == "PreparingRebalance":
		for _, x := range idle {
			w.join(x)
		}
		text = "JoinGroup of the others:"
	default:
		text = w.assign()
	}
	if !slices.ContainsFunc(w.members, func(x *member) bool { return x.pending == nil }) {
		for _, x := range w.members {
			a := x.receive().(*kmsg.JoinGroupResponse)
			x.id, x.generation, x.leads = a.MemberID, a.Generation, a.LeaderID == a.MemberID
			text += fmt.Sprint(" ", x.name, " ", outcome(a.ErrorCode, a.Generation, x.leads, len(a.Members)))
		}
	}
	g := w.describeGroup()
	w.phase = g.State
	return fmt.Sprint(text, "; ", g.State, " with ", len(g.Members))
}

func (w *walk) addMember() string {
	w.arrivals++
	x := &member{connection: w.dial(), name: fmt.Sprint("M", w.arrivals), generation: -1}
	text := "JoinGroup of " + x.name
	if w.sometimes(3) {
		x.instance, text = &x.name, text+", static"
	} else {
		w.join(x)
		a := x.receive().(*kmsg.JoinGroupResponse)
		x.id, text = a.MemberID, text+": "+codeName(a.ErrorCode)
	}
	w.join(x)
	w.members = append(w.members, x)
	eventually(w.t, "the group lists the new member", func() error {
		if len(w.describeGroup().Members) < len(w.members) {
			return errors.New("not yet")
		}
		return nil
	})
	return text
}

// assign sends the leader's SyncGroup request, followed by those of the other members.
func (w *walk) assign() string {
	answers := make([]string, len(w.members))
	for _, leads := range []bool{true, false} {
		for i, x := range w.members {
			if x.leads != leads {
				continue
			}
			q := &kmsg.SyncGroupRequest{Version: 5, Group: w.name, Generation: x.generation, MemberID: x.id, InstanceID: x.instance, ProtocolType: new("walk"), Protocol: new("range")}
			for _, y := range w.members {
				if leads {
					q.GroupAssignment = append(q.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: y.id, MemberAssignment: []byte(y.name)})
				}
			}
			a := w.request(q).(*kmsg.SyncGroupResponse)
			answers[i] = outcome(a.ErrorCode, string(a.MemberAssignment))
		}
	}
	return fmt.Sprint("SyncGroup: ", answers)
}

// sender chooses the sender of a request at random: a member, possibly with a wrong generation
// or ID, or a consumer outside the group.
func (w *walk) sender() member {
	x := member{name: "no member", generation: -1}
	if known := slices.DeleteFunc(slices.Clone(w.members), func(x *member) bool { return x.generation < 0 }); len(known) > 0 && !w.sometimes(5) {
		x = *pick(w.r, known...)
	}
	switch w.r.IntN(10) {
	case 0:
		if x.id != "" {
			x.generation, x.name = x.generation+2, x.name+" with a wrong generation"
		}
	case 1:
		if x.id != "" {
			x.id, x.name = "stranger", x.name+" with a wrong ID"
		}
	}
	return x
}

// createGroup creates the group by committing an offset for a topic that the walk does not use.
func (w *walk) createGroup() {
	w.request(&kmsg.CreateTopicsRequest{Version: 6, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "other", NumPartitions: 1, ReplicationFactor: 1}}})
	w.request(&kmsg.OffsetCommitRequest{
		Version: 8, Group: w.name, Generation: -1,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "other", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{LeaderEpoch: -1}}}},
	})
}

func (w *walk) probeGroup() string {
	if w.sometimes(4) && !w.producers[1].ongoing && !w.producers[2].ongoing {
		defer w.createGroup()
		code := w.request(&kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{w.name}}).(*kmsg.DeleteGroupsResponse).Groups[0].ErrorCode
		return "DeleteGroups: " + codeName(code)
	}
	x := w.sender()
	a := w.request(&kmsg.HeartbeatRequest{Version: 4, Group: w.name, Generation: x.generation, MemberID: x.id, InstanceID: x.instance})
	return fmt.Sprint("Heartbeat of ", x.name, " in ", w.phase, ": ", codeName(a.(*kmsg.HeartbeatResponse).ErrorCode))
}

func (w *walk) commit() string {
	x, partition, p := w.sender(), w.partition(), &w.producers[w.r.IntN(len(w.producers))]
	text := fmt.Sprint(w.steps, " for ", partition, " by ", x.name, " in ", w.phase)
	for i := range w.producers {
		if other := &w.producers[i]; other != p && other.pending[partition] {
			return w.fetchOffsets()
		}
	}
	if p.transaction == nil || p.id < 0 {
		a := w.request(&kmsg.OffsetCommitRequest{
			Version: 8, Group: w.name, Generation: x.generation, MemberID: x.id, InstanceID: x.instance,
			Topics: []kmsg.OffsetCommitRequestTopic{{Topic: w.name, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: partition, Offset: w.steps, LeaderEpoch: -1, Metadata: &x.name}}}},
		})
		return "OffsetCommit " + text + ": " + codeName(a.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
	}
	if w.kip890 && !p.ongoing {
		return w.produce()
	}
	epoch, name := w.chooseEpoch(p, p.ongoing)
	if !w.kip890 {
		a := w.request(&kmsg.AddOffsetsToTxnRequest{Version: 3, TransactionalID: *p.transaction, ProducerID: p.id, ProducerEpoch: epoch, Group: w.name})
		name += " (AddOffsetsToTxn: " + codeName(a.(*kmsg.AddOffsetsToTxnResponse).ErrorCode) + ")"
		p.ongoing = true
	}
	a := w.request(&kmsg.TxnOffsetCommitRequest{
		Version: w.version(3, 5), TransactionalID: *p.transaction, ProducerID: p.id, ProducerEpoch: epoch, Group: w.name, Generation: x.generation, MemberID: x.id, InstanceID: x.instance,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: w.name, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: partition, Offset: w.steps, LeaderEpoch: -1, Metadata: &x.name}}}},
	})
	code := a.(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
	if p.pending[partition] = p.pending[partition] || code == 0; code == kerr.ProducerFenced.Code {
		code = kerr.InvalidProducerEpoch.Code
	}
	return "TxnOffsetCommit " + text + " as " + name + ": " + codeName(code)
}

func (w *walk) fetchOffsets() string {
	q := &kmsg.OffsetFetchRequest{Version: 7, Group: w.name, RequireStable: w.sometimes(2), Topics: []kmsg.OffsetFetchRequestTopic{{Topic: w.name, Partitions: []int32{0, 1, 2}}}}
	if slices.ContainsFunc(w.producers[1:], func(p producer) bool { return p.ongoing && p.pending == [3]bool{} }) {
		q.RequireStable = false
	}
	a := w.request(q).(*kmsg.OffsetFetchResponse)
	var all []string
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			all = append(all, outcome(p.ErrorCode, p.Offset))
		}
	}
	if unstable := kerr.UnstableOffsetCommit.Message; slices.Contains(all, unstable) {
		all = []string{unstable}
	}
	return fmt.Sprint("OffsetFetch stable=", q.RequireStable, ": ", outcome(a.ErrorCode, all))
}
