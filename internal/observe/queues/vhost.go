package queues

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
	"spillway/internal/observe/wiretap"
	"spillway/internal/validate/account"
)

// Vhost watches every queue of a virtual host that the run owns. It is safe for concurrent use.
type Vhost struct {
	cfg VhostConfig

	wireMu   sync.Mutex      // guards the next five fields, which the proxy updates; never held during I/O
	consumed map[string]bool // queues that had a consumer
	carried  map[string]bool // queues that delivered a message of the run
	declared bool            // the service has declared a queue since the last listing
	stopping bool            // see Stopping
	dropped  bool            // see DroppedWorkQueue

	mu           sync.Mutex // guards all below, and is held during a poll
	layout       admin.Layout
	listedAt     time.Time
	last         Snapshot
	polledAt     time.Time
	pollDuration time.Duration         // duration of the last poll
	atRisk       map[string]bool       // exclusive and auto-delete queues that had or expected messages at the last poll
	unauditable  map[string]bool       // queues of atRisk that were deleted; the audit cannot rule out messages in them
	peeked       map[string]bool       // queues that the run itself has peeked into
	peekCache    map[string]peekResult // by queue, for Parked
}

// VhostConfig configures a Vhost.
type VhostConfig struct {
	Run        string
	Admin      VhostAdmin
	WorkQueue  string                   // the queue that the profile names
	Transient  bool                     // the work queue is deleted with its consumer, which loses its messages
	NamedRoles map[string]account.Place // queues with a fixed role; they need not exist
	Ignored    []string                 // spillway's own queues, which are ignored
	LoadRoutes func() []Route           // returns the load's routes; not called before the first poll
	Unacked    func() map[string]int    // returns exact unacked counts by queue, or nil if only the broker's statistics have them
}

// VhostAdmin is the part of admin.Namespace that a Vhost uses.
type VhostAdmin interface {
	QueueStats
	admin.Lister
	admin.Peeker
}

// Snapshot holds the counts of all queues of the virtual host at one poll.
type Snapshot []Count

// Count is the number of messages in one queue.
type Count struct {
	Queue

	Ready, Unacked int
	Unreadable     string // why the queue's messages cannot be read; "" if they can
}

// isPeekableParking reports whether this is a parking queue that the run can peek into. An auto-delete queue would be
// deleted when the peek's consumer stops.
func (c *Count) isPeekableParking() bool {
	return c.isParking() && c.Unreadable == "" && !c.AutoDelete
}

// peekResult is the result of the last peek into a queue.
type peekResult struct {
	depth     int
	sequences []int64
}

// NewVhost returns a Vhost. It does not contact the broker.
func NewVhost(cfg VhostConfig) *Vhost {
	return &Vhost{
		cfg: cfg, consumed: map[string]bool{}, carried: map[string]bool{}, atRisk: map[string]bool{},
		unauditable: map[string]bool{}, peeked: map[string]bool{}, peekCache: map[string]peekResult{},
	}
}

// Observe implements wiretap.Observer. Unlike polling, the proxy also sees consumers that exist
// only between two polls, and basic.get.
func (v *Vhost) Observe(e *wiretap.Event) {
	if e.Kind == wiretap.Cancelled && e.Queue == v.cfg.WorkQueue {
		v.noteWorkQueueDropped()
	}
	if e.Kind != wiretap.Declared && e.Kind != wiretap.Consuming && e.Kind != wiretap.Delivered {
		return
	}
	v.wireMu.Lock()
	defer v.wireMu.Unlock()
	if e.Kind == wiretap.Declared {
		v.declared = true
	} else {
		v.consumed[e.Queue] = true
	}
	if e.Kind == wiretap.Delivered && e.Seq >= 0 {
		v.carried[e.Queue] = true
	}
}

// Listing the queues takes three requests to the management API. It is repeated after listEvery, or
// after listAfterDeclare if a queue was declared.
const (
	listEvery        = 5 * time.Second
	listAfterDeclare = 500 * time.Millisecond
)

// Poll counts the messages in every queue. maxAge bounds the age of the list of queues.
func (v *Vhost) Poll(ctx context.Context, maxAge time.Duration) (Snapshot, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	start := time.Now()
	if err := v.list(ctx, maxAge); err != nil {
		return v.last, err
	}
	counts := map[string]Count{}
	exactUnacked := v.cfg.Unacked()
	for _, q := range v.layout.Queues {
		switch c, err := v.count(ctx, q, exactUnacked); {
		case err == nil:
			counts[q.Name] = c
		case !errors.Is(err, admin.ErrNotFound):
			return v.last, err
		}
	}
	v.last = nil
	for _, q := range v.evidence().inferRoles() {
		if c, exists := counts[q.Name]; exists {
			c.Queue = q
			v.last = append(v.last, c)
		}
	}
	v.noteDeleted(counts)
	v.polledAt = time.Now()
	v.pollDuration = time.Since(start)
	return v.last, nil
}

// list refreshes v.layout if that is due. The caller holds mu.
func (v *Vhost) list(ctx context.Context, maxAge time.Duration) error {
	v.wireMu.Lock()
	age := time.Since(v.listedAt)
	outdated := v.declared && age >= listAfterDeclare
	due := age >= maxAge || outdated
	v.declared = v.declared && !due
	v.wireMu.Unlock()
	if !due {
		return nil
	}
	layout, err := v.cfg.Admin.Layout(ctx)
	if err != nil {
		return err
	}
	layout.Queues = slices.DeleteFunc(layout.Queues, func(q admin.Queue) bool { return slices.Contains(v.cfg.Ignored, q.Name) })
	v.layout = layout
	v.listedAt = time.Now()
	return nil
}

func (v *Vhost) evidence() *evidence {
	v.wireMu.Lock()
	consumed := maps.Clone(v.consumed)
	v.wireMu.Unlock()
	return &evidence{layout: v.layout, namedRoles: v.cfg.NamedRoles, consumed: consumed, workQueue: v.cfg.WorkQueue, loadRoutes: v.cfg.LoadRoutes()}
}

// count queries the depth of one queue, and records whether it has consumers. If the queue is exclusive or denies
// access, only its total is known, and all its messages count as unacked.
func (v *Vhost) count(ctx context.Context, q admin.Queue, exactUnacked map[string]int) (c Count, err error) {
	if q.Exclusive {
		c.Unreadable = "is exclusive"
		c.Unacked, err = v.cfg.Admin.Total(ctx, q.Name)
		return c, err
	}
	depth, err := v.cfg.Admin.Depth(ctx, q.Name)
	if errors.Is(err, broker.ErrPermissionDenied) || errors.Is(err, admin.ErrExclusive) {
		c.Unreadable = "denies access"
		c.Unacked, err = v.cfg.Admin.Total(ctx, q.Name)
		return c, err
	}
	if err != nil {
		return c, err
	}
	c.Ready = depth.Ready
	if depth.Consumers > 0 && !v.peeked[q.Name] { // the broker may still count the consumer of a peek
		v.wireMu.Lock()
		v.consumed[q.Name] = true
		v.wireMu.Unlock()
	}
	switch {
	case q.Stream:
		c.Unreadable = "is a stream"
	case exactUnacked != nil:
		c.Unacked = exactUnacked[q.Name]
	case q.AutoDelete: // noteDeleted needs a recent count, and the total lags less than the statistics below
		var total int
		total, err = v.cfg.Admin.Total(ctx, q.Name)
		c.Unacked = max(0, total-c.Ready)
	case depth.Consumers > 0:
		c.Unacked, _ = v.cfg.Admin.Unacked(ctx, q.Name) // without statistics, unacked messages are unknown
	}
	return c, err
}

// noteDeleted records the exclusive and auto-delete queues that may have been deleted with messages
// in them. That includes a queue that was empty at the last poll, if it has carried the run's
// messages and other queues had work: it may have received some since.
func (v *Vhost) noteDeleted(counts map[string]Count) {
	if _, exists := counts[v.cfg.WorkQueue]; !exists {
		v.noteWorkQueueDropped()
	}
	for name := range v.atRisk {
		if _, exists := counts[name]; !exists && !v.deletionCountsAsLoss() {
			v.unauditable[name] = true
		}
	}
	clear(v.atRisk)
	onPath, others := v.last.pending()
	v.wireMu.Lock()
	defer v.wireMu.Unlock()
	for _, q := range v.last {
		endsWithService := q.Exclusive || q.AutoDelete
		mayReceive := v.carried[q.Name] && onPath+others > 0
		mayHoldMessages := q.Ready+q.Unacked > 0 || mayReceive
		if endsWithService && mayHoldMessages {
			v.atRisk[q.Name] = true
		}
	}
}

// Peek implements admin.Peeker. The consumer that it opens does not make the queue count as a work
// queue.
func (v *Vhost) Peek(ctx context.Context, queue string) ([]admin.Stored, error) {
	v.mu.Lock()
	v.peeked[queue] = true
	delete(v.peekCache, queue)
	v.mu.Unlock()
	return v.cfg.Admin.Peek(ctx, queue)
}

// Pending returns what a drain has to wait for: the ready messages on the path (see Queue.OnPath),
// and all others in work and retry queues, which may be unacked, foreign or output events. While
// any are pending, it reuses a recent poll, so that polling takes at most a quarter of the time.
func (v *Vhost) Pending(ctx context.Context) (onPath, others int, err error) {
	v.mu.Lock()
	snapshot := v.last
	fresh := time.Since(v.polledAt) < 3*v.pollDuration
	v.mu.Unlock()
	onPath, others = snapshot.pending()
	if fresh && onPath+others > 0 {
		return onPath, others, nil
	}
	snapshot, err = v.Poll(ctx, time.Second)
	onPath, others = snapshot.pending()
	return onPath, others, err
}

func (s Snapshot) pending() (onPath, others int) {
	for _, q := range s {
		switch {
		case q.Role == account.InParking, q.Stream:
		case q.OnPath:
			onPath += q.Ready
			others += q.Unacked
		default:
			others += q.Ready + q.Unacked
		}
	}
	return onPath, others
}

// Parked returns the sequences in the parking queues at the last poll. It peeks into a queue only
// when its depth has changed. Before RabbitMQ 4.3 it finds nothing, because Admin.Peek refuses: a peek would count as a
// failed delivery.
func (v *Vhost) Parked(ctx context.Context) map[int64]struct{} {
	v.mu.Lock()
	defer v.mu.Unlock()
	parked := map[int64]struct{}{}
	for _, q := range v.last {
		if !q.isPeekableParking() || q.OtherSubscriber || q.Ready == 0 {
			continue
		}
		if v.peekCache[q.Name].depth != q.Ready {
			found, _ := v.cfg.Admin.Peek(ctx, q.Name) // the audit finds what this misses
			p := peekResult{depth: q.Ready}
			for _, m := range found {
				p.sequences = append(p.sequences, m.Sequence(v.cfg.Run))
			}
			v.peeked[q.Name] = true
			v.peekCache[q.Name] = p
		}
		for _, seq := range v.peekCache[q.Name].sequences {
			parked[seq] = struct{}{}
		}
	}
	return parked
}

// Stopping records that the run is about to stop the service, so that a queue that disappears from now on is not
// blamed on the service. Call Poll just before it.
func (v *Vhost) Stopping() {
	v.wireMu.Lock()
	defer v.wireMu.Unlock()
	v.stopping = true
}

// deletionCountsAsLoss reports whether the messages of a queue that is deleted now count as lost. They do if the work
// queue is known to be transient, unless the run itself is stopping the service. Otherwise they are not audited.
func (v *Vhost) deletionCountsAsLoss() bool {
	v.wireMu.Lock()
	defer v.wireMu.Unlock()
	return v.cfg.Transient && !v.stopping
}

func (v *Vhost) noteWorkQueueDropped() {
	v.wireMu.Lock()
	defer v.wireMu.Unlock()
	if v.cfg.Transient && !v.stopping {
		v.dropped = true
	}
}

// DroppedWorkQueue reports whether a transient work queue disappeared or lost a consumer before the run stopped the
// service.
func (v *Vhost) DroppedWorkQueue() bool {
	v.wireMu.Lock()
	defer v.wireMu.Unlock()
	return v.dropped
}
