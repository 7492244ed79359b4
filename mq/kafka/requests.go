package kafka

import (
	"bytes"
	"fmt"
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

// api is a request with the versions that are implemented.
type api struct {
	oldest, newest int16
	// handle fills the response. It is nil for the requests that connection.go and login.go handle.
	handle func(*connection, kmsg.Request, kmsg.Response)
}

// apis has all requests that are implemented. Later versions of Produce and Fetch name a topic only by its ID.
// Every client that knows them can also use these.
var apis = map[kmsg.Key]api{
	kmsg.Produce:              {3, 12, nil},
	kmsg.Fetch:                {4, 12, handler((*connection).fetch)},
	kmsg.ListOffsets:          {1, 7, handler((*connection).listOffsets)},
	kmsg.OffsetForLeaderEpoch: {0, 4, handler((*connection).offsetForLeaderEpoch)},
	kmsg.DeleteRecords:        {0, 2, handler((*connection).deleteRecords)},

	kmsg.ApiVersions:      {0, 4, nil},
	kmsg.SASLHandshake:    {0, 1, nil},
	kmsg.SASLAuthenticate: {0, 2, nil},
	kmsg.Metadata:         {0, 12, handler((*connection).metadata)},
	kmsg.DescribeCluster:  {0, 2, handler((*connection).describeCluster)},
	kmsg.FindCoordinator:  {0, 4, handler((*connection).findCoordinator)},

	kmsg.CreateTopics:               {0, 7, handler((*connection).createTopics)},
	kmsg.DeleteTopics:               {0, 6, handler((*connection).deleteTopics)},
	kmsg.CreatePartitions:           {0, 3, handler((*connection).createPartitions)},
	kmsg.DescribeConfigs:            {0, 4, handler((*connection).describeConfigs)},
	kmsg.AlterConfigs:               {0, 2, handler((*connection).alterConfigs)},
	kmsg.IncrementalAlterConfigs:    {0, 1, handler((*connection).incrementalAlterConfigs)},
	kmsg.DescribeLogDirs:            {0, 4, handler((*connection).describeLogDirs)},
	kmsg.ListPartitionReassignments: {0, 0, handler((*connection).listPartitionReassignments)},
	kmsg.AlterPartitionAssignments:  {0, 0, handler((*connection).alterPartitionReassignments)},
	kmsg.ElectLeaders:               {0, 2, handler((*connection).electLeaders)},

	kmsg.JoinGroup:      {0, 9, handler((*connection).joinGroup)},
	kmsg.SyncGroup:      {0, 5, handler((*connection).syncGroup)},
	kmsg.Heartbeat:      {0, 4, handler((*connection).heartbeat)},
	kmsg.LeaveGroup:     {0, 5, handler((*connection).leaveGroup)},
	kmsg.OffsetCommit:   {0, 8, handler((*connection).offsetCommit)},
	kmsg.OffsetFetch:    {0, 8, handler((*connection).offsetFetch)},
	kmsg.OffsetDelete:   {0, 0, handler((*connection).offsetDelete)},
	kmsg.DescribeGroups: {0, 5, handler((*connection).describeGroups)},
	kmsg.ListGroups:     {0, 5, handler((*connection).listGroups)},
	kmsg.DeleteGroups:   {0, 2, handler((*connection).deleteGroups)},

	kmsg.InitProducerID:     {0, 5, handler((*connection).initProducerID)},
	kmsg.AddPartitionsToTxn: {0, 3, handler((*connection).addPartitionsToTxn)},
	kmsg.AddOffsetsToTxn:    {0, 4, handler((*connection).addOffsetsToTxn)},
	kmsg.TxnOffsetCommit:    {0, 5, handler((*connection).txnOffsetCommit)},
	kmsg.EndTxn:             {0, 5, handler((*connection).endTxn)},

	kmsg.DescribeProducers:    {0, 0, handler((*connection).describeProducers)},
	kmsg.DescribeTransactions: {0, 0, handler((*connection).describeTransactions)},
	kmsg.ListTransactions:     {0, 1, handler((*connection).listTransactions)},
}

func handler[Q kmsg.Request, A kmsg.Response](f func(*connection, Q, A)) func(*connection, kmsg.Request, kmsg.Response) {
	return func(c *connection, request kmsg.Request, response kmsg.Response) { f(c, request.(Q), response.(A)) }
}

func (r request) supported() bool {
	a, ok := apis[kmsg.Key(r.Key())]
	return ok && a.oldest <= r.GetVersion() && r.GetVersion() <= a.newest
}

// handle returns the response to any request except a supported Produce.
func (c *connection) handle(r request) kmsg.Response {
	response := r.ResponseKind()
	if versions, ok := response.(*kmsg.ApiVersionsResponse); ok {
		apiVersions(r.Request.(*kmsg.ApiVersionsRequest), versions, r.supported())
		return response
	}
	if !r.supported() {
		return c.rejectUnsupported(r)
	}
	switch response := response.(type) {
	case *kmsg.SASLHandshakeResponse:
		c.saslHandshake(r.Request.(*kmsg.SASLHandshakeRequest), response)
	case *kmsg.SASLAuthenticateResponse:
		c.saslAuthenticate(r.Request.(*kmsg.SASLAuthenticateRequest), response)
	default:
		apis[kmsg.Key(r.Key())].handle(c, r.Request, response)
	}
	return response
}

// rejectUnsupported answers UNSUPPORTED_VERSION. If the response has no place for that, it closes the
// connection, as Kafka does.
func (c *connection) rejectUnsupported(r request) kmsg.Response {
	message := fmt.Sprintf("Quorumlab doesn't support %s in version %d", kmsg.NameForKey(r.Key()), r.GetVersion())
	if kmsg.Key(r.Key()) == kmsg.ConsumerGroupHeartbeat {
		message = "Quorumlab doesn't support the group protocol of KIP-848; set group.protocol=classic"
	}
	response := r.ResponseKind()
	fields := reflect.ValueOf(response).Elem()
	if text := fields.FieldByName("ErrorMessage"); text.IsValid() {
		text.Set(reflect.ValueOf(&message))
	}
	success := response.AppendTo(nil)
	if code := fields.FieldByName("ErrorCode"); code.IsValid() {
		code.SetInt(int64(topics.UnsupportedVersion))
	}
	if r.GetVersion() < 0 || r.GetVersion() > r.MaxVersion() || bytes.Equal(success, response.AppendTo(nil)) {
		c.gateway.logClose(c.conn, message)
		c.close()
	}
	return response
}

// text returns a string that may be null.
func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// nullable returns null for an empty string.
func nullable(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// wire returns the fields of a response for a status.
func wire(s topics.Status) (code int16, message *string) { return int16(s.Code), nullable(s.Message) }
