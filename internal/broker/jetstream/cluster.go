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
)

// clustered reports whether the server is one of a cluster. There one server leads a stream, and one its consumer, and these alone answer. When one dies,
// the others elect another, which takes them 4 to 9 s (NATS 2.15, raft.go). Connections to the others live on, but what was asked or published meanwhile, or
// shortly before, is never answered.
func (c *connection) clustered() bool { return c.ConnectedClusterName() != "" }

// everyInCluster ticks for the connections to a cluster alone.
func (c *connection) everyInCluster(d time.Duration) <-chan time.Time {
	if !c.clustered() {
		return nil // and so never
	}
	return time.Tick(d)
}

const (
	// firstTimeout is the timeout of the first attempt of retryInCluster. Each later one has twice as long, since a busy server is slow.
	firstTimeout = time.Second
	// retryDelay is the pause before the next attempt, or poll.
	retryDelay = 100 * time.Millisecond
	// codeClusterUnavailable is the response of any member that knows of no leader. A server that has just restarted sends it, and may be
	// faster than the leader (NATS 2.15, jetstream_api.go).
	codeClusterUnavailable jetstream.ErrorCode = 10008
)

var errNotLeader = errors.New("a server responded that is not the leader")

// retryInCluster repeats an idempotent request until a leader responds, for as long as an election may take. A single server is asked once.
func retryInCluster[T any](ctx context.Context, c *connection, request func(context.Context) (T, error)) (response T, err error) {
	if !c.clustered() {
		return request(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, election)
	defer cancel()
	for timeout := firstTimeout; ; timeout = min(2*timeout, election) {
		attempt, end := context.WithTimeout(ctx, timeout)
		response, err = request(attempt)
		end()
		if !leaderless(err) || !broker.Wait(ctx, retryDelay) {
			return response, err
		}
	}
}

// leaderless reports whether an error may end with an election.
func leaderless(err error) bool {
	if refused, ok := errors.AsType[*jetstream.APIError](err); ok {
		return refused.ErrorCode == codeClusterUnavailable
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
	return all, apiError(c, "list the streams", err)
}

// look returns what the server knows of the queue's consumer.
func (q *queue) look(ctx context.Context, c *connection, api jetstream.JetStream) (*jetstream.ConsumerInfo, error) {
	info, err := retryInCluster(ctx, c, func(ctx context.Context) (*jetstream.ConsumerInfo, error) {
		consumer, err := api.Consumer(ctx, q.stream, q.consumer)
		if err != nil {
			return nil, err
		}
		if c.clustered() && consumer.CachedInfo().Cluster == nil {
			err = q.unreplicated(ctx, api)
		}
		return consumer.CachedInfo(), err
	})
	return info, apiError(c, fmt.Sprintf("look at queue %q", q.Name), err)
}

// unreplicated returns errNotLeader for a queue with replicas. A member that has not yet joined the consumer's Raft group responds without
// cluster information, and with zero for every count (NATS 2.15, jetstream_api.go).
func (q *queue) unreplicated(ctx context.Context, api jetstream.JetStream) error {
	stream, err := api.Stream(ctx, q.stream)
	if err == nil && stream.CachedInfo().Config.Replicas > 1 {
		return errNotLeader
	}
	return err
}

// lead is what a consumer knows of the server that leads it.
type lead struct {
	by    string    // its name; "" for one that may have gone
	asked time.Time // since when a question has no answer; zero for none
}

const (
	// leadWatch is how often a consumer asks who leads it.
	leadWatch = time.Second
	// leadLost is how long nobody answers before the leader is taken for gone. It is less than an election takes.
	leadLost = 3 * time.Second
	// leadershipChange is what a new leader says to those whose requests the old one had.
	leadershipChange = "Leadership Change"
)

// askForLead asks who leads the consumer; the answer comes among the messages.
func (c *consumer) askForLead() {
	switch {
	case c.lead.asked.IsZero():
		c.lead.asked = time.Now()
	case time.Since(c.lead.asked) > leadLost:
		c.lead.by = ""
	}
	_ = c.conn.PublishRequest(jetstream.DefaultAPIPrefix+"CONSUMER.INFO."+c.queue.stream+"."+c.queue.consumer, c.inbox, nil) // an error is the end of the connection
}

// led takes the answer. Requests for messages are gone with the server that had them, so another one is asked anew. It may know the latest of them, and so
// send more than the prefetch for once. An error is the end of the server's consumer: where no request is open, nobody else tells of it.
func (c *consumer) led(answer []byte) error {
	var info struct {
		jetstream.ConsumerInfo
		Error *jetstream.APIError `json:"error"`
	}
	if err := json.Unmarshal(answer, &info); err != nil {
		return nil //nolint:nilerr // the next answer may tell
	}
	if errors.Is(info.Error, jetstream.ErrConsumerNotFound) || errors.Is(info.Error, jetstream.ErrStreamNotFound) {
		return fmt.Errorf("%w: %s", broker.ErrConsumerCancelled, info.Error.Description)
	}
	by := leaderOf(info.Cluster)
	if by == "" {
		return nil
	}
	if c.lead.by != by {
		c.pin = ""
		c.forget(math.MaxInt)
		c.wake()
	}
	c.lead = lead{by: by}
	return nil
}

func leaderOf(at *jetstream.ClusterInfo) string {
	if at == nil {
		return ""
	}
	return at.Leader
}

// ackedIn returns up to which number all messages of a queue are acked. A single server has removed them by then. In a cluster it is up to the stream's
// leader, and when that dies, some stay until the next one looks for them, after 2 minutes (NATS 2.15, stream.go).
func ackedIn(ctx context.Context, c *connection, api jetstream.JetStream, q *queue) (uint64, error) {
	if !c.clustered() {
		return 0, nil
	}
	there, err := q.look(ctx, c, api)
	if err != nil || there.Config.MaxDeliver > 0 { // the floor also passes messages that have reached MaxDeliver
		return 0, err
	}
	return there.AckFloor.Stream, nil
}

// visit logs in at every address, and returns how many let nobody in.
func (d *Driver) visit(ctx context.Context, each func(*connection)) (closed int) {
	for _, e := range d.endpoints {
		c, err := d.connectTo(ctx, e, "spillway-admin")
		if err != nil {
			closed++
			continue
		}
		each(c)
		c.abort()
		<-c.closed
	}
	return closed
}

// Nodes implements admin.Broker: it counts the servers of a cluster whose addresses were given.
func (b *Broker) Nodes(ctx context.Context) (int, error) {
	servers := map[string]bool{}
	if len(b.driver.endpoints) > 1 {
		b.driver.visit(ctx, func(c *connection) {
			if c.clustered() {
				servers[c.ConnectedServerId()] = true
			}
		})
	}
	if len(servers) == 0 {
		return 0, fmt.Errorf("%w: a NATS server does not tell its clients; give the address of each node with --uri", errors.ErrUnsupported)
	}
	return len(servers), nil
}

// Missing implements admin.Breakable: the servers that let nobody in. The others notice it only when they elect a leader.
func (s *site) Missing(ctx context.Context) int { return s.driver.visit(ctx, func(*connection) {}) }

// election is how long a site waits for a leader: the first election may fail.
const election = 20 * time.Second

// Leader implements admin.Breakable. While there is none, it waits for the next one: the servers do not answer then, or say that nobody leads.
func (s *site) Leader(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, election)
	defer cancel()
	for {
		at, err := s.workStream(ctx)
		if leader := leaderOf(at); leader != "" || !broker.Wait(ctx, retryDelay) {
			return leader, err
		}
	}
}

// workStream returns where the stream of the work queue is.
func (s *site) workStream(ctx context.Context) (*jetstream.ClusterInfo, error) {
	c, api, err := s.client.open(ctx)
	if err != nil {
		return nil, err
	}
	stream, err := openStream(ctx, c, api, s.Scope())
	if err != nil {
		return nil, apiError(c, fmt.Sprintf("look at stream %q", s.Scope()), err)
	}
	return stream.CachedInfo().Cluster, nil
}

var errIncomplete = errors.New("the cluster is not whole")

// Whole implements admin.Breakable.
func (s *site) Whole(ctx context.Context) error {
	at, err := s.workStream(ctx)
	if err != nil {
		return err
	}
	if n := s.Missing(ctx); n > 0 {
		return fmt.Errorf("%w: %d servers let nobody in", errIncomplete, n)
	}
	if at == nil {
		return nil
	}
	for _, one := range at.Replicas {
		if !one.Current || one.Offline {
			return fmt.Errorf("%w: server %s is behind", errIncomplete, one.Name)
		}
	}
	return nil
}
