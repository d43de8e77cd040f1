package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareSession is a share consumer's session with one broker. The broker ties it to a connection,
// and releases all acquired records when that closes.
type shareSession struct {
	node       int32
	epoch      int32          // share session epoch of the next request; 0 opens the session
	partitions map[int32]bool // partitions in the session
	renewed    time.Time      // time of the last lock renewal
}

// finalEpoch is the share session epoch that closes a session.
const finalEpoch = -1

// advanceEpoch advances the epoch after a response.
func (s *shareSession) advanceEpoch() { s.epoch = max(1, s.epoch+1) }

// roundTrip sends a broker the pending acknowledgements and lock renewals, and fetches as many
// records as the prefetch limit allows. wait is how long the broker may wait for the first record.
func (s *shareConsumer) roundTrip(session *shareSession, wait time.Duration) (acquired []*acquiredRecord, err error) {
	leads := func(partition int32) bool { return s.leaders[partition] == session.node }
	s.mu.Lock()
	capacity, acks := s.state.capacity(), s.state.takeAcks(leads)
	var fetchPartitions []int32
	if !s.cancelled {
		fetchPartitions = slices.DeleteFunc(slices.Clone(s.assigned), func(p int32) bool { return !leads(p) })
	}
	var renewals []*acquiredRecord
	if now := time.Now(); now.Sub(session.renewed) >= s.conn.driver.config.Lease/renewalsPerLease {
		session.renewed, renewals = now, s.state.renewals(leads)
	}
	s.mu.Unlock()
	canFetch := capacity > 0 && len(fetchPartitions) > 0
	if len(renewals) > 0 || (len(acks) > 0 && !canFetch) { // ShareFetch cannot renew locks
		err = s.acknowledge(session, append(acks, renewals...), len(renewals) > 0)
		acks = nil
	}
	if err == nil && canFetch {
		acquired, err = s.fetch(session, fetchPartitions, acks, capacity, wait)
	}
	s.mu.Lock()
	s.state.inFlight = nil
	s.mu.Unlock()
	return acquired, err
}

// renewalsPerLease is the number of renewals per lock duration.
const renewalsPerLease = 3

// request sends a request to the session's broker. It times out after wait plus 1.5 times
// Config.Heartbeat.
func (s *shareConsumer) request(session *shareSession, request kmsg.Request, wait time.Duration) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(s.conn.ctx, s.conn.driver.config.Heartbeat*3/2+wait)
	defer cancel()
	return s.conn.Broker(int(session.node)).Request(ctx, request)
}

// acknowledge sends a ShareAcknowledge request.
func (s *shareConsumer) acknowledge(session *shareSession, acks []*acquiredRecord, renews bool) error {
	request := kmsg.NewPtrShareAcknowledgeRequest()
	request.GroupID, request.MemberID, request.ShareSessionEpoch, request.IsRenewAck = &s.queue.group, &s.memberID, session.epoch, renews
	if len(acks) > 0 {
		topic := kmsg.NewShareAcknowledgeRequestTopic()
		topic.TopicID = s.topicID
		for partition, items := range ackBatches(acks) {
			p := kmsg.NewShareAcknowledgeRequestTopicPartition()
			p.Partition = partition
			for _, batch := range items {
				p.AcknowledgementBatches = append(p.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(batch))
			}
			topic.Partitions = append(topic.Partitions, p)
		}
		request.Topics = append(request.Topics, topic)
	}
	response, err := s.request(session, request, 0)
	if err != nil {
		return err
	}
	resp := response.(*kmsg.ShareAcknowledgeResponse)
	err = kerr.ErrorForCode(resp.ErrorCode)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if codeErr := kerr.ErrorForCode(p.ErrorCode); codeErr != nil {
				err = lockLost(codeErr)
			}
		}
	}
	session.advanceEpoch()
	return err
}

// lockLost wraps the error of a rejected acknowledgement.
func lockLost(err error) error {
	return fmt.Errorf("acquisition lock expired or is held by another consumer: %w", err)
}

// fetch sends a ShareFetch request with piggybacked acknowledgements.
func (s *shareConsumer) fetch(session *shareSession, fetchPartitions []int32, acks []*acquiredRecord, capacity int, wait time.Duration) ([]*acquiredRecord, error) {
	request := kmsg.NewPtrShareFetchRequest()
	request.GroupID, request.MemberID, request.ShareSessionEpoch = &s.queue.group, &s.memberID, session.epoch
	request.MaxWaitMillis, request.MinBytes, request.MaxBytes = int32(wait.Milliseconds()), 1, fetchMaxBytes
	request.MaxRecords, request.BatchSize, request.ShareAcquireMode = int32(capacity), int32(capacity), recordLimitMode
	topic, forgotten := kmsg.NewShareFetchRequestTopic(), kmsg.NewShareFetchRequestForgottenTopicsData()
	topic.TopicID, forgotten.TopicID = s.topicID, s.topicID
	topic.Partitions, forgotten.Partitions = session.partitionChanges(fetchPartitions, ackBatches(acks))
	if len(topic.Partitions) > 0 {
		request.Topics = append(request.Topics, topic)
	}
	if len(forgotten.Partitions) > 0 {
		request.ForgottenTopicsData = append(request.ForgottenTopicsData, forgotten)
	}
	response, err := s.request(session, request, wait)
	if err != nil {
		return nil, err
	}
	resp := response.(*kmsg.ShareFetchResponse)
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, err
	}
	session.advanceEpoch()
	session.partitions = map[int32]bool{}
	for _, partition := range fetchPartitions {
		session.partitions[partition] = true
	}
	return s.recordsIn(resp)
}

// partitionChanges returns the partitions to list in a ShareFetch request, which are those that are new to
// the session or have acknowledgements, and the partitions to remove from the session (to
// "forget"). Listing a partition adds it to the session, so one that is listed only for its
// acknowledgements must also be forgotten.
func (s *shareSession) partitionChanges(fetchPartitions []int32, acks map[int32][]kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch) (
	listed []kmsg.ShareFetchRequestTopicPartition, forgotten []int32,
) {
	involved := maps.Clone(s.partitions)
	for _, partition := range slices.AppendSeq(slices.Clone(fetchPartitions), maps.Keys(acks)) {
		involved[partition] = true
	}
	for _, partition := range slices.Sorted(maps.Keys(involved)) {
		wanted := slices.Contains(fetchPartitions, partition)
		if items, hasAcks := acks[partition]; hasAcks || (wanted && !s.partitions[partition]) {
			entry := kmsg.NewShareFetchRequestTopicPartition()
			entry.Partition, entry.PartitionMaxBytes, entry.AcknowledgementBatches = partition, fetchMaxBytes, items
			listed = append(listed, entry)
		}
		if !wanted {
			forgotten = append(forgotten, partition)
		}
	}
	return listed, forgotten
}

// recordLimitMode is the acquire mode in which the broker returns at most MaxRecords, instead of
// complete batches.
const recordLimitMode = 1

// recordsIn returns the records of a response. It tolerates a partition's transient error, as during
// a leader election; the next fetch tries again.
func (s *shareConsumer) recordsIn(resp *kmsg.ShareFetchResponse) (acquired []*acquiredRecord, err error) {
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if codeErr := kerr.ErrorForCode(p.AcknowledgeErrorCode); codeErr != nil {
				return nil, lockLost(codeErr)
			}
			if codeErr := kerr.ErrorForCode(p.ErrorCode); codeErr != nil {
				err = codeErr
				continue
			}
			items, readErr := s.read(p)
			if readErr != nil {
				return nil, readErr
			}
			acquired = append(acquired, items...)
		}
	}
	return acquired, s.tolerate(err)
}

// read returns the acquired records of a partition. The response holds whole record batches, so it
// may also contain records that were not acquired, which are skipped.
func (s *shareConsumer) read(p *kmsg.ShareFetchResponseTopicPartition) (acquiredRecords []*acquiredRecord, err error) {
	if len(p.AcquiredRecords) == 0 {
		return nil, nil
	}
	raw := kmsg.NewFetchResponseTopicPartition()
	raw.Partition, raw.RecordBatches = p.Partition, p.Records
	found, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Topic: s.queue.topic, Partition: p.Partition}, &raw, kgo.DefaultDecompressor(), nil)
	if found.Err != nil {
		return nil, found.Err
	}
	records := make(map[int64]*kgo.Record, len(found.Records))
	for _, r := range found.Records {
		records[r.Offset] = r
	}
	for _, acquired := range p.AcquiredRecords {
		for offset := acquired.FirstOffset; offset <= acquired.LastOffset; offset++ {
			rec := &acquiredRecord{partition: p.Partition, offset: offset, deliveryCount: int(acquired.DeliveryCount)}
			if r := records[offset]; r != nil {
				rec.message = s.layout.deliveryOf(s.queue, r)
				rec.redeliveries = rec.message.DeliveryCount + rec.deliveryCount - 1
			}
			acquiredRecords = append(acquiredRecords, rec)
		}
	}
	return acquiredRecords, nil
}
