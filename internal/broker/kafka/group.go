package kafka

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"spillway/internal/broker"
)

const (
	// commitEvery is how old a commit may be: what was acked since comes again when the consumer dies.
	commitEvery = 100 * time.Millisecond
	// commitWithin bounds one commit.
	commitWithin = 5 * time.Second
	// settleWithin is how long a partition that goes to another consumer waits for what its worker still has of it. This consumer gets nothing new
	// meanwhile.
	settleWithin = 3 * time.Second
	settlePoll   = 5 * time.Millisecond
	// leaveSoon is how long leaving the group takes unless others are joining it.
	leaveSoon = 200 * time.Millisecond
	// fetchWait is how long a broker may wait for new records before it answers that there are none.
	fetchWait = 500 * time.Millisecond
	fetchMost = 8 << 20
)

// membership returns how the client library is a member of the group.
func (c *consumer) membership(lease time.Duration) []kgo.Opt {
	balancer := newLanes()
	balancer.synced = c.synced
	options := []kgo.Opt{
		kgo.ConsumerGroup(c.queue.group), kgo.ConsumeTopics(c.layout.topics(c.queue)...), kgo.Balancers(balancer), kgo.DisableAutoCommit(),
		kgo.SessionTimeout(lease), kgo.HeartbeatInterval(min(lease/10, time.Second)), kgo.BlockRebalanceOnPoll(),
		kgo.RetryTimeout(max(lease, retryFor)), // a new coordinator restarts the sessions, so heartbeats are worth retrying for longer than one
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(fetchWait), kgo.FetchMaxBytes(fetchMost),
		kgo.OnOffsetsFetched(c.assigned), kgo.OnPartitionsRevoked(c.revoked), kgo.WithHooks(expulsion{c.conn}, fetchThrottle{c.conn.driver.seen}),
	}
	if c.instance != nil {
		options = append(options, kgo.InstanceID(*c.instance))
	}
	return options
}

// expulsion ends the connection of a member that the group has taken for dead, or does not take.
type expulsion struct{ from *connection }

// OnGroupManageError implements kgo.HookGroupManageError.
func (e expulsion) OnGroupManageError(err error) { e.from.end(expelled(err)) }

func expelled(err error) error { return apiError("the group does not accept this consumer", err) }

// synced receives the assignment of each rebalance. complete is false while partitions are between two members, so that another rebalance follows.
func (c *consumer) synced(assignment map[string][]int32, complete bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.assignment = nil
	if complete {
		c.assignment = assignment
	}
	c.checkJoined()
}

// checkJoined ends the wait of OpenConsumer when the consumer has the offsets of a complete assignment. The caller holds mu.
func (c *consumer) checkJoined() {
	if c.assignment == nil {
		return
	}
	for topic, numbers := range c.assignment {
		if slices.ContainsFunc(numbers, func(n int32) bool { return c.has.find(topic, n) == nil }) {
			return
		}
	}
	c.hasPartition()
}

// assigned begins with partitions where their last commits say.
func (c *consumer) assigned(_ context.Context, _ *kgo.Client, committed *kmsg.OffsetFetchResponse) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, group := range committed.Groups {
		for _, t := range group.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 { // the client library tells of it when it is polled
					continue
				}
				text := ""
				if p.Metadata != nil {
					text = *p.Metadata
				}
				c.has.assign(t.Topic, p.Partition, max(p.Offset, unread), text)
			}
		}
	}
	c.checkJoined()
	return nil
}

// revoked lets partitions go when the worker has settled what it has of them, or has had the time to.
func (c *consumer) revoked(_ context.Context, client *kgo.Client, lost map[string][]int32) {
	going := c.letGo(lost)
	if len(going) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(c.conn.ctx, settleWithin)
	defer cancel()
	for c.busyWith(going) && broker.Wait(ctx, settlePoll) {
		continue
	}
	_ = c.alone(c.conn.ctx, func(ctx context.Context) error { // what is not committed comes again
		defer c.drop(client, going)
		return c.commit(ctx, client)
	})
	c.drop(client, going) // also where the cluster is silent
}

// alone tells the group something while nobody else does.
func (c *consumer) alone(ctx context.Context, tell func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, commitWithin)
	defer cancel()
	select {
	case c.committing <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-c.committing }()
	return tell(ctx)
}

// letGo has nothing more of partitions handed over.
func (c *consumer) letGo(lost map[string][]int32) (going []*partition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for topic, numbers := range lost {
		for _, number := range numbers {
			if p := c.has.find(topic, number); p != nil {
				p.going = true
				going = append(going, p)
			}
		}
	}
	return going
}

func (c *consumer) busyWith(going []*partition) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.closing && c.has.unsettled(going)
}

func (c *consumer) drop(client *kgo.Client, going []*partition) {
	c.steering.Lock()
	defer c.steering.Unlock()
	paused := map[string][]int32{}
	c.mu.Lock()
	c.has.drop(going)
	for _, p := range going {
		if p.paused {
			p.paused, paused[p.topic] = false, append(paused[p.topic], p.number)
		}
	}
	c.mu.Unlock()
	if len(paused) > 0 { // they may come back
		client.ResumeFetchPartitions(paused)
	}
}

// tell commits what has changed, again and again.
func (c *consumer) tell() {
	for broker.Wait(c.conn.ctx, commitEvery) {
		err := c.commitNow(c.conn.ctx) // after a transient error, the next one covers it
		if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.FencedInstanceID) || denied(err) {
			c.conn.end(expelled(err))
		}
	}
}

func (c *consumer) commitNow(ctx context.Context) error {
	return c.alone(ctx, func(ctx context.Context) error { return c.commit(ctx, c.conn.Client) })
}

// commit tells the group how far the consumer is with each partition that has changed. The client library's own commits wait while others join, which takes
// as long as a dead consumer's session. Nobody else does it meanwhile.
func (c *consumer) commit(ctx context.Context, client *kgo.Client) error {
	c.mu.Lock()
	all := c.has.commits()
	c.mu.Unlock()
	if len(all) == 0 {
		return nil
	}
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group, request.InstanceID = c.queue.group, c.instance
	request.MemberID, request.Generation = client.GroupMetadata()
	topics, covered := map[string]int{}, map[string]map[int32]commit{}
	for _, one := range all {
		i, is := topics[one.topic]
		if !is {
			i = len(request.Topics)
			topics[one.topic], covered[one.topic] = i, map[int32]commit{}
			t := kmsg.NewOffsetCommitRequestTopic()
			t.Topic = one.topic
			request.Topics = append(request.Topics, t)
		}
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset, p.Metadata = one.number, one.offset, &one.text
		request.Topics[i].Partitions = append(request.Topics[i].Partitions, p)
		covered[one.topic][one.number] = one
	}
	answer, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			if refused := kerr.ErrorForCode(p.ErrorCode); refused != nil {
				err = refused
			} else if one, is := covered[t.Topic][p.Partition]; is {
				one.committed = one.changes
			}
		}
	}
	return err
}

// finish commits everything and leaves the group.
func (c *consumer) finish(ctx context.Context) error {
	c.mu.Lock()
	c.closing = true
	c.mu.Unlock()
	c.gather(ctx)
	if err := c.conn.Flush(ctx); err != nil { // of copies to the parking queue
		return err
	}
	for {
		err := c.commitNow(ctx)
		if err == nil {
			break
		}
		if !broker.Wait(ctx, settlePoll) { // others may be joining
			return err
		}
	}
	return c.leave(ctx)
}

// gather puts what is left of the parking queue to its end where a commit cannot say what was taken from between, as after a redrive that has chosen here and
// there. Else some of that would be parked again.
func (c *consumer) gather(ctx context.Context) {
	if c.queue.Name != c.layout.plan.Parking {
		return
	}
	var all []place
	c.mu.Lock()
	for _, p := range c.has.partitions {
		for _, offset := range p.scattered() {
			p.at(offset).state = parking
			all = append(all, place{p, offset})
		}
		p.again = nil // nothing more is given out
	}
	c.mu.Unlock()
	if len(all) > 0 {
		defer context.AfterFunc(ctx, c.Abort)() // the client library has room for some, and makes the others wait
	}
	for _, at := range all {
		c.park(at)
	}
}

// leave has the group let go of the consumer. While others join, the client library waits for them, and a dead one among them takes as long as its session:
// the group is told from time to time not to wait for this one.
func (c *consumer) leave(ctx context.Context) error {
	left := make(chan struct{})
	go func() {
		defer close(left)
		_ = c.conn.LeaveGroupContext(ctx) // that the group does not know it is as good
	}()
	pressing := time.Tick(leaveSoon)
	for {
		select {
		case <-left:
			if c.instance != nil && ctx.Err() == nil { // the client library keeps a static member in its group
				return c.expel(ctx)
			}
			return ctx.Err()
		case <-pressing:
			_ = c.expel(ctx) // the next one may work
		}
	}
}

// expel has the group forget the member that the client library is at the moment.
func (c *consumer) expel(ctx context.Context) error {
	request, member := kmsg.NewPtrLeaveGroupRequest(), kmsg.NewLeaveGroupRequestMember()
	request.Group = c.queue.group
	request.MemberID, _ = c.conn.GroupMetadata()
	member.MemberID, member.InstanceID = request.MemberID, c.instance
	request.Members = append(request.Members, member)
	_, err := request.RequestWith(ctx, c.conn.Client)
	return err
}
