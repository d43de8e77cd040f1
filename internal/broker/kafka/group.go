package kafka

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"spillway/internal/broker"
)

const (
	// commitInterval is the time between commits. Records acked since the last one are redelivered
	// if the consumer dies.
	commitInterval = 100 * time.Millisecond
	commitTimeout  = 5 * time.Second
	// revokeTimeout bounds the wait for the worker to settle the deliveries of a revoked partition.
	// The consumer receives nothing new meanwhile.
	revokeTimeout = 3 * time.Second
	settlePoll    = 5 * time.Millisecond
	// leaveInterval is how long leave waits for franz-go before it sends a LeaveGroup request
	// itself. Leaving takes less than that unless a rebalance is in progress.
	leaveInterval = 200 * time.Millisecond
	// fetchMaxWait is the client's fetch.max.wait.ms.
	fetchMaxWait  = 500 * time.Millisecond
	fetchMaxBytes = 8 << 20
)

// groupOptions returns the franz-go options for joining the group.
func (c *consumer) groupOptions(lease time.Duration) []kgo.Opt {
	balancer := newLaneBalancer()
	balancer.synced = c.onSynced
	options := []kgo.Opt{
		kgo.ConsumerGroup(c.queue.group), kgo.ConsumeTopics(c.layout.topics(c.queue)...), kgo.Balancers(balancer), kgo.DisableAutoCommit(),
		kgo.SessionTimeout(lease), kgo.HeartbeatInterval(min(lease/10, time.Second)), kgo.BlockRebalanceOnPoll(),
		kgo.RetryTimeout(max(lease, retryTimeout)), // retry heartbeats even beyond the session timeout, because a new coordinator restarts that timeout
		kgo.RequestRetries(math.MaxInt32),          // the default of 20 retries can run out after 17 s, before the RetryTimeout
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(fetchMaxWait), kgo.FetchMaxBytes(fetchMaxBytes),
		kgo.OnOffsetsFetched(c.onAssigned), kgo.OnPartitionsRevoked(c.onRevoked),
		kgo.WithHooks(groupErrorHook{c.conn}, fetchHook{c}, fetchThrottle{c.conn.driver.observed}),
	}
	if c.instanceID != nil {
		options = append(options, kgo.InstanceID(*c.instanceID))
	}
	return options
}

// groupErrorHook ends the connection of a member that the group has evicted or rejected.
type groupErrorHook struct{ conn *connection }

// OnGroupManageError ends the connection. It implements kgo.HookGroupManageError.
func (e groupErrorHook) OnGroupManageError(err error) { e.conn.end(groupError(err)) }

func groupError(err error) error { return apiError("consumer rejected by its group", err) }

// fetchHook notices a member's first fetch. That follows its assignment by several round trips, to list the offsets and
// to connect, which would count in the age of the first messages.
type fetchHook struct{ *consumer }

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (h fetchHook) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key != kmsg.Fetch.Int16() || err != nil || h.hasFetched.Swap(true) {
		return
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	h.checkJoined()
}

// onSynced receives the assignment of each rebalance. complete is false while partitions are moving
// between members, in which case another rebalance follows.
func (c *consumer) onSynced(assignment map[string][]int32, complete bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.assignment = nil
	if complete {
		c.assignment = assignment
	}
	c.checkJoined()
}

// checkJoined unblocks OpenConsumer once the consumer has the offsets of a complete
// assignment, and fetches from any partitions in it. The caller holds mu.
func (c *consumer) checkJoined() {
	if c.assignment == nil {
		return
	}
	for topic, numbers := range c.assignment {
		lacksOffset := slices.ContainsFunc(numbers, func(n int32) bool { return c.state.find(topic, n) == nil })
		awaitsFetch := len(numbers) > 0 && !c.hasFetched.Load()
		if lacksOffset || awaitsFetch {
			return
		}
	}
	c.markJoined()
}

// onAssigned starts newly assigned partitions at their committed offsets.
func (c *consumer) onAssigned(_ context.Context, _ *kgo.Client, committed *kmsg.OffsetFetchResponse) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, group := range committed.Groups {
		for _, t := range group.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 { // franz-go reports the error from the next poll
					continue
				}
				text := ""
				if p.Metadata != nil {
					text = *p.Metadata
				}
				c.state.assign(t.Topic, p.Partition, max(p.Offset, noOffset), text)
			}
		}
	}
	c.checkJoined()
	return nil
}

// onRevoked commits and drops partitions once the worker has settled their deliveries, or after
// revokeTimeout.
func (c *consumer) onRevoked(_ context.Context, client *kgo.Client, lost map[string][]int32) {
	revoking := c.markRevoking(lost)
	if len(revoking) == 0 {
		return
	}
	broker.Within(c.conn.ctx, revokeTimeout, settlePoll, func() bool { return !c.hasUnsettled(revoking) })
	_ = c.withCommitLock(c.conn.ctx, func(ctx context.Context) error { // if the commit fails, the records finished since the last one are redelivered
		defer c.drop(client, revoking)
		return c.commit(ctx, client)
	})
	c.drop(client, revoking) // in case the commit lock timed out
}

// withCommitLock calls do while no other commit is in progress, bounded by commitTimeout.
func (c *consumer) withCommitLock(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	select {
	case c.committing <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-c.committing }()
	return do(ctx)
}

// markRevoking stops deliveries from the partitions and returns them.
func (c *consumer) markRevoking(lost map[string][]int32) (revoking []*partition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for topic, numbers := range lost {
		for _, number := range numbers {
			if p := c.state.find(topic, number); p != nil {
				p.revoking = true
				revoking = append(revoking, p)
			}
		}
	}
	return revoking
}

func (c *consumer) hasUnsettled(revoking []*partition) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.closing && c.state.hasUnsettled(revoking)
}

func (c *consumer) drop(client *kgo.Client, revoking []*partition) {
	c.pauseMu.Lock()
	defer c.pauseMu.Unlock()
	paused := map[string][]int32{}
	c.mu.Lock()
	c.state.drop(revoking)
	for _, p := range revoking {
		if p.paused {
			p.paused, paused[p.topic] = false, append(paused[p.topic], p.number)
		}
	}
	c.mu.Unlock()
	if len(paused) > 0 { // franz-go would keep them paused if they were assigned again
		client.ResumeFetchPartitions(paused)
	}
}

// commitLoop commits changed offsets every commitInterval.
func (c *consumer) commitLoop() {
	for broker.Wait(c.conn.ctx, commitInterval) {
		err := c.commitNow(c.conn.ctx) // the next commit makes up for a transient error
		if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.FencedInstanceID) || isDenied(err) {
			c.conn.end(groupError(err))
		}
	}
}

func (c *consumer) commitNow(ctx context.Context) error {
	return c.withCommitLock(ctx, func(ctx context.Context) error { return c.commit(ctx, c.conn.Client) })
}

// commit commits the position of each partition that has changed. It sends the request itself,
// because franz-go's commits block during a rebalance, which can last as long as a dead member's
// session timeout. The caller holds the commit lock.
func (c *consumer) commit(ctx context.Context, client *kgo.Client) error {
	c.mu.Lock()
	commits := c.state.commits()
	c.mu.Unlock()
	if len(commits) == 0 {
		return nil
	}
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group, request.InstanceID = c.queue.group, c.instanceID
	request.MemberID, request.Generation = client.GroupMetadata()
	topicIndex, sent := map[string]int{}, map[string]map[int32]commit{}
	for _, pending := range commits {
		i, ok := topicIndex[pending.topic]
		if !ok {
			i = len(request.Topics)
			topicIndex[pending.topic], sent[pending.topic] = i, map[int32]commit{}
			t := kmsg.NewOffsetCommitRequestTopic()
			t.Topic = pending.topic
			request.Topics = append(request.Topics, t)
		}
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset, p.Metadata = pending.number, pending.offset, &pending.metadata
		request.Topics[i].Partitions = append(request.Topics[i].Partitions, p)
		sent[pending.topic][pending.number] = pending
	}
	resp, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if codeErr := kerr.ErrorForCode(p.ErrorCode); codeErr != nil {
				err = codeErr
			} else if pending, ok := sent[t.Topic][p.Partition]; ok {
				pending.changeCountAtCommit = pending.changeCount
			}
		}
	}
	return err
}

// commitAndLeave commits everything and leaves the group.
func (c *consumer) commitAndLeave(ctx context.Context) error {
	c.mu.Lock()
	c.closing = true
	c.mu.Unlock()
	c.compactParking(ctx)
	if err := c.conn.Flush(ctx); err != nil { // waits for copies to the parking queue
		return err
	}
	if err := broker.Retry(ctx, settlePoll, c.commitNow); err != nil { // a rebalance may be in progress
		return err
	}
	return c.leave(ctx)
}

// compactParking runs when a consumer of the parking queue closes. A selective redrive finishes
// some records and leaves others parked, which can make more finished ranges than fit in the commit
// metadata. The records in the ranges that do not fit would count as parked again. In that case,
// compactParking copies the parked records between the ranges to the end of the topic and finishes
// the originals, so that the ranges merge.
func (c *consumer) compactParking(ctx context.Context) {
	if c.queue.Name != c.layout.plan.Parking {
		return
	}
	var refs []recordRef
	c.mu.Lock()
	for _, p := range c.state.partitions {
		for _, offset := range p.scattered() {
			p.recordAt(offset).state = parking
			refs = append(refs, recordRef{p, offset})
		}
		p.requeued = nil // no more deliveries
	}
	c.mu.Unlock()
	if len(refs) > 0 {
		defer context.AfterFunc(ctx, c.Abort)() // Produce blocks while franz-go's buffer is full
	}
	for _, ref := range refs {
		c.park(ref)
	}
}

// leave leaves the group. During a rebalance, franz-go first waits for the other members to rejoin,
// which takes a full session timeout if one is dead. So leave also sends its own LeaveGroup request
// every leaveInterval.
func (c *consumer) leave(ctx context.Context) error {
	leftGroup := make(chan struct{})
	go func() {
		defer close(leftGroup)
		_ = c.conn.LeaveGroupContext(ctx) // the error for an unknown member means that it has left already
	}()
	tick := time.Tick(leaveInterval)
	for {
		select {
		case <-leftGroup:
			if c.instanceID != nil && ctx.Err() == nil { // franz-go does not leave the group as a static member
				return c.sendLeaveGroup(ctx)
			}
			return ctx.Err()
		case <-tick:
			_ = c.sendLeaveGroup(ctx) // retried at the next tick
		}
	}
}

// sendLeaveGroup sends a LeaveGroup request for the client's current member id.
func (c *consumer) sendLeaveGroup(ctx context.Context) error {
	request, member := kmsg.NewPtrLeaveGroupRequest(), kmsg.NewLeaveGroupRequestMember()
	request.Group = c.queue.group
	request.MemberID, _ = c.conn.GroupMetadata()
	member.MemberID, member.InstanceID = request.MemberID, c.instanceID
	request.Members = append(request.Members, member)
	_, err := request.RequestWith(ctx, c.conn.Client)
	return err
}
