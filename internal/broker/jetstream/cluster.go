package jetstream

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker"
	"spillway/internal/sys/notify"
)

// clustered reports whether the server belongs to a cluster. There, each stream and consumer has a
// leader, and only the leader responds. When it dies, an election takes 4 to 9 s (NATS 2.15,
// raft.go). Connections to other servers stay open, but requests and publishes sent during or
// shortly before the election get no reply.
func (c *connection) clustered() bool { return c.ConnectedClusterName() != "" }

// tickIfClustered returns a ticker channel, or nil for a single server.
func (c *connection) tickIfClustered(d time.Duration) <-chan time.Time {
	if !c.clustered() {
		return nil // blocks forever
	}
	return time.Tick(d)
}

const (
	// firstAttemptTimeout is the timeout of the first attempt of retryInCluster. It doubles with each
	// attempt, since a busy server is slow.
	firstAttemptTimeout = time.Second
	// retryDelay is the pause between attempts or polls.
	retryDelay = 100 * time.Millisecond
	// codeClusterUnavailable is the response of any server that knows of no leader. One that has
	// just restarted sends it, and may respond before the leader does (NATS 2.15,
	// jetstream_api.go).
	codeClusterUnavailable jetstream.ErrorCode = 10008
)

var errNotLeader = errors.New("response from a server that is not the leader")

// retryInCluster repeats an idempotent request until a leader responds, for up to electionTimeout.
// On a single server it makes one attempt.
func retryInCluster[T any](ctx context.Context, c *connection, request func(context.Context) (T, error)) (response T, err error) {
	if !c.clustered() {
		return request(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, electionTimeout)
	defer cancel()
	for timeout := firstAttemptTimeout; ; timeout = min(2*timeout, electionTimeout) {
		attemptCtx, cancelAttempt := context.WithTimeout(ctx, timeout)
		response, err = request(attemptCtx)
		cancelAttempt()
		if !leaderless(err) || !broker.Wait(ctx, retryDelay) {
			return response, err
		}
	}
}

// leaderless reports whether err may mean that there is no leader, so that a retry can succeed
// after an election.
func leaderless(err error) bool {
	if apiErr, ok := errors.AsType[*jetstream.APIError](err); ok {
		return apiErr.ErrorCode == codeClusterUnavailable
	}
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, errNotLeader)
}

// openStream returns a stream with its current state.
func openStream(ctx context.Context, c *connection, api jetstream.JetStream, name string) (jetstream.Stream, error) {
	return retryInCluster(ctx, c, func(ctx context.Context) (jetstream.Stream, error) { return api.Stream(ctx, name) })
}

// streamNames lists streams.
func streamNames(ctx context.Context, c *connection, api jetstream.JetStream, filter ...jetstream.StreamListOpt) ([]string, error) {
	all, err := retryInCluster(ctx, c, func(ctx context.Context) (all []string, err error) {
		names := api.StreamNames(ctx, filter...)
		for name := range names.Name() {
			all = append(all, name)
		}
		return all, names.Err()
	})
	return all, apiError(c, "list streams", err)
}

// consumerInfo returns the state of the queue's JetStream consumer.
func (q *queue) consumerInfo(ctx context.Context, c *connection, api jetstream.JetStream) (*jetstream.ConsumerInfo, error) {
	info, err := retryInCluster(ctx, c, func(ctx context.Context) (*jetstream.ConsumerInfo, error) {
		consumer, err := api.Consumer(ctx, q.stream, q.consumer)
		if err != nil {
			return nil, err
		}
		if c.clustered() && consumer.CachedInfo().Cluster == nil {
			err = q.checkUnreplicated(ctx, api)
		}
		return consumer.CachedInfo(), err
	})
	return info, apiError(c, fmt.Sprintf("get consumer info of queue %q", q.Name), err)
}

// checkUnreplicated returns errNotLeader if the queue has replicas. It is called for consumer info
// without cluster information, which is normal without replicas. With replicas, such info comes
// from a server that has not yet joined the consumer's Raft group, and has zero for every count
// (NATS 2.15, jetstream_api.go).
func (q *queue) checkUnreplicated(ctx context.Context, api jetstream.JetStream) error {
	stream, err := api.Stream(ctx, q.stream)
	if err == nil && stream.CachedInfo().Config.Replicas > 1 {
		return errNotLeader
	}
	return err
}

// leaderState tracks the server that leads the JetStream consumer.
type leaderState struct {
	name        string    // "" if unknown or presumed dead
	requestedAt time.Time // time of the oldest info request without a reply, or zero
}

const (
	// leaderPollInterval is the interval between a consumer's info requests.
	leaderPollInterval = time.Second
	// leaderTimeout is the time without a reply after which the leader is presumed dead. It is
	// shorter than an election.
	leaderTimeout = 3 * time.Second
	// leadershipChange is the status description for pull requests that were pending at the
	// previous leader.
	leadershipChange = "Leadership Change"
)

// requestInfo requests the consumer info, to learn who the leader is. The reply arrives among the
// messages, and goes to onInfo.
func (c *consumer) requestInfo() {
	switch {
	case c.leader.requestedAt.IsZero():
		c.leader.requestedAt = time.Now()
	case time.Since(c.leader.requestedAt) > leaderTimeout:
		c.leader.name = ""
	}
	_ = c.conn.PublishRequest(jetstream.DefaultAPIPrefix+"CONSUMER.INFO."+c.queue.stream+"."+c.queue.consumer, c.inbox, nil) // fails only if the connection has ended
}

// onInfo handles the reply to requestInfo. Pending pull requests die with their leader, so they are
// sent again after a leader change. The new leader may already have the latest of them, and then
// delivers up to twice the prefetch, once. onInfo returns an error if the consumer was deleted,
// which the server reports nowhere else while no pull request is pending.
func (c *consumer) onInfo(reply []byte) error {
	var info struct {
		jetstream.ConsumerInfo
		Error *jetstream.APIError `json:"error"`
	}
	if err := json.Unmarshal(reply, &info); err != nil {
		return nil //nolint:nilerr // the next poll tries again
	}
	if errors.Is(info.Error, jetstream.ErrConsumerNotFound) || errors.Is(info.Error, jetstream.ErrStreamNotFound) {
		return fmt.Errorf("%w: %s", broker.ErrConsumerCancelled, info.Error.Description)
	}
	leader := leaderOf(info.Cluster)
	if leader == "" {
		return nil
	}
	if c.leader.name != leader {
		c.pinID = ""
		c.unreserve(math.MaxInt)
		notify.Send(c.wakeup)
	}
	c.leader = leaderState{name: leader}
	return nil
}

func leaderOf(cluster *jetstream.ClusterInfo) string {
	if cluster == nil {
		return ""
	}
	return cluster.Leader
}

// ackFloor returns the stream sequence up to which a queue is fully acked, so that the audit can
// ignore acked messages that are still stored. It returns 0 on a single server, which removes acked
// messages immediately. In a cluster the stream leader removes them; if it dies, some remain until
// the new leader's check 2 minutes later (NATS 2.15, stream.go).
func ackFloor(ctx context.Context, c *connection, api jetstream.JetStream, q *queue) (uint64, error) {
	if !c.clustered() {
		return 0, nil
	}
	info, err := q.consumerInfo(ctx, c, api)
	if err != nil || info.Config.MaxDeliver > 0 { // with MaxDeliver the floor proves nothing: it also moves past unacked messages that reached the limit
		return 0, err
	}
	return info.AckFloor.Stream, nil
}

// eachServer connects to every address, passes each connection to visit, and returns the number of
// failed connections.
func (d *Driver) eachServer(ctx context.Context, visit func(*connection)) (failed int) {
	for _, e := range d.endpoints {
		c, err := d.connectTo(ctx, e, "spillway-admin")
		if err != nil {
			failed++
			continue
		}
		visit(c)
		c.abort()
		<-c.closed
	}
	return failed
}

// Nodes implements admin.Broker. It counts the clustered servers among the configured addresses.
func (b *Broker) Nodes(ctx context.Context) (int, error) {
	servers := map[string]bool{}
	if len(b.driver.endpoints) > 1 {
		b.driver.eachServer(ctx, func(c *connection) {
			if c.clustered() {
				servers[c.ConnectedServerId()] = true
			}
		})
	}
	if len(servers) == 0 {
		return 0, fmt.Errorf("%w: NATS does not report its cluster size to clients; pass the address of each node with --uri", errors.ErrUnsupported)
	}
	return len(servers), nil
}

// NodesDown implements admin.Breakable. It counts the servers that accept no connection. Asking
// their peers would not do, because those notice a failure only during an election.
func (ns *namespace) NodesDown(ctx context.Context) int {
	return ns.driver.eachServer(ctx, func(*connection) {})
}

// electionTimeout bounds the wait for a leader. It allows for a failed first election.
const electionTimeout = 20 * time.Second

// Leader implements admin.Breakable. It waits out an election, during which the servers do not
// respond or report no leader.
func (ns *namespace) Leader(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, electionTimeout)
	defer cancel()
	for {
		cluster, err := ns.workStreamCluster(ctx)
		if leader := leaderOf(cluster); leader != "" || !broker.Wait(ctx, retryDelay) {
			return leader, err
		}
	}
}

// workStreamCluster returns the cluster info of the work queue's stream.
func (ns *namespace) workStreamCluster(ctx context.Context) (*jetstream.ClusterInfo, error) {
	name := ns.Scope()
	if l := ns.literal(); l != nil {
		name = l.queues[l.plan.Work].stream
	}
	stream, err := ns.openStream(ctx, name)
	if err != nil {
		return nil, err
	}
	return stream.CachedInfo().Cluster, nil
}

var errUnhealthy = errors.New("cluster is unhealthy")

// CheckHealth implements admin.Breakable. It checks that every server accepts a connection, and
// that every replica of the work stream is online and current.
func (ns *namespace) CheckHealth(ctx context.Context) error {
	cluster, err := ns.workStreamCluster(ctx)
	if err != nil {
		return err
	}
	if n := ns.NodesDown(ctx); n > 0 {
		return fmt.Errorf("%w: %d servers are unreachable", errUnhealthy, n)
	}
	if cluster == nil {
		return nil
	}
	for _, replica := range cluster.Replicas {
		if !replica.Current || replica.Offline {
			return fmt.Errorf("%w: the replica on server %s is offline or not current", errUnhealthy, replica.Name)
		}
	}
	return nil
}
