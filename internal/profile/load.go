package profile

import (
	"regexp"
	"slices"
	"time"
)

// Load is the offered load. In open mode, exactly rate x (warmup + duration) messages are offered,
// rounded down, plus the backlog.
type Load struct {
	Mode          string        `yaml:"mode"`           // "open": arrivals follow a schedule; "closed": the confirm window is kept full
	Rate          float64       `yaml:"rate"`           // messages per second in total; ignored in closed mode; may be 0 with a backlog or a replay
	Duration      time.Duration `yaml:"duration"`       // length of the measured load; required
	Warmup        time.Duration `yaml:"warmup"`         // audited, but excluded from rates and latencies
	Backlog       int64         `yaml:"backlog"`        // messages that are published and confirmed before any consumer starts
	Arrivals      string        `yaml:"arrivals"`       // "constant" or "poisson"
	Shape         []ShapePart   `yaml:"shape"`          // consecutive parts of the rate curve; empty is flat
	CatchUp       string        `yaml:"catch_up"`       // policy for overdue arrivals: "bounded", "shed" or "burst"
	Publishers    int           `yaml:"publishers"`     // connections, 1 to 1000; the rate is shared evenly
	ConfirmWindow int           `yaml:"confirm_window"` // unconfirmed messages per publisher, 1 to 32768
	ShedAfter     time.Duration `yaml:"shed_after"`     // an arrival is shed when the window has been full for this long
	Size          int           `yaml:"size"`           // body bytes, 12 to 1 MiB; see HasCompactBodies
	Sizes         Sizes         `yaml:"sizes"`          // distribution of the body sizes
	SKUs          int           `yaml:"skus"`           // distinct products (stock-keeping units) that orders refer to
	SKUDraw       SKUDraw       `yaml:"sku_draw"`       // distribution of the SKUs
	HotKeyShare   float64       `yaml:"hot_key_share"`  // fraction of the orders that have one key, and so one partition or shard
	CountMin      int           `yaml:"count_min"`      // units per order, drawn uniformly from count_min to count_max
	CountMax      int           `yaml:"count_max"`
	Aggregates    Aggregates    `yaml:"aggregates"` // several events per order
	Schemas       Schemas       `yaml:"schemas"`    // versions of the body's schema
	Bad           []Bad         `yaml:"bad"`        // deliberately invalid messages
	Classes       []Class       `yaml:"classes"`    // kinds of message; empty for one
}

// Closed reports whether the load is a closed loop: it has no schedule, and publishers send as fast
// as the broker confirms.
func (l *Load) Closed() bool { return l.Mode == LoadClosed }

// HasConstantLoad reports whether a backlog can have no other cause than the rate: the load has neither a shape nor an
// initial backlog, follows a schedule, and meets no fault.
func (p *Profile) HasConstantLoad() bool {
	l := &p.Load
	isFlat := l.TotalBacklog() == 0 && len(l.Shape) == 0
	return !l.Closed() && isFlat && len(p.Faults) == 0
}

// classPlaceholder matches {{class}}.
var classPlaceholder = regexp.MustCompile(`\{\{\s*class\s*\}\}`)

// RoutesByClass reports whether the classes of a user's service may reach different queues.
func (p *Profile) RoutesByClass() bool {
	byVersion := func(v MessageVersion) bool { return classPlaceholder.MatchString(v.RoutingKey) }
	hasClassInKey := classPlaceholder.MatchString(p.Message.RoutingKey) || slices.ContainsFunc(p.Message.Versions, byVersion)
	return hasClassInKey && p.Broker == BrokerRabbitMQ
}

// BacklogOnly reports whether nothing is offered after the backlog.
func (l *Load) BacklogOnly() bool {
	return l.TotalBacklog() > 0 && l.offersNothing()
}

// offersNothing reports whether no message follows the backlog, if there is one.
func (l *Load) offersNothing() bool {
	return l.Rate == 0 && !l.Closed() && !l.ReplaysOnly()
}

// LoadClosed is the mode of loads without a schedule.
const LoadClosed = "closed"

// ShapePart is one segment of the load's rate curve. Levels are relative to load.rate and lengths
// to load.duration, so that changing those two keys scales the entire curve.
type ShapePart struct {
	Kind      string    `yaml:"kind"`      // "flat", "ramp", "steps", "spike", "sine" or "replay"
	Share     float64   `yaml:"share"`     // length, relative to the other parts' shares
	Level     float64   `yaml:"level"`     // rate as a multiple of load.rate, for flat, spike (base) and sine (mean)
	From      float64   `yaml:"from"`      // for ramp: initial level
	To        float64   `yaml:"to"`        // for ramp: final level
	Levels    []float64 `yaml:"levels"`    // for steps: the level of each step; all have the same length
	Peak      float64   `yaml:"peak"`      // for spike: level during the spike
	At        float64   `yaml:"at"`        // for spike: start, as a fraction of the part
	Width     float64   `yaml:"width"`     // for spike: length, as a fraction of the part
	Amplitude float64   `yaml:"amplitude"` // for sine: deviation from Level, which it must not exceed
	Cycles    float64   `yaml:"cycles"`    // for sine: number of periods
	File      string    `yaml:"file"`      // for replay: CSV file of arrival times
}

// PartReplay is the kind of part that takes its arrivals from a file.
const PartReplay = "replay"

// Values of load.arrivals.
const (
	ArrivalsConstant = "constant"
	ArrivalsPoisson  = "poisson"
)

// ArrivalProcess returns load.arrivals, or PartReplay if a file has the times. It is "" for a load without a schedule.
func (l *Load) ArrivalProcess() string {
	switch {
	case l.Closed() || l.BacklogOnly():
		return ""
	case slices.ContainsFunc(l.Shape, func(part ShapePart) bool { return part.Kind == PartReplay }):
		return PartReplay
	default:
		return l.Arrivals
	}
}

// PeakLevel returns the highest rate of the shape as a multiple of load.rate, and at least 1. Replays do not count.
func (l *Load) PeakLevel() float64 {
	levels := []float64{1}
	for _, p := range l.Shape {
		byKind := map[string]float64{"flat": p.Level, "ramp": max(p.From, p.To), "spike": max(p.Level, p.Peak), "sine": p.Level + p.Amplitude}
		levels = append(append(levels, byKind[p.Kind]), p.Levels...)
	}
	return slices.Max(levels)
}

// ReplaysOnly reports whether all measured arrivals come from files, so that load.rate is not
// needed.
func (l *Load) ReplaysOnly() bool {
	for _, part := range l.Shape {
		if part.Kind != PartReplay {
			return false
		}
	}
	return len(l.Shape) > 0
}

// Sizes is the distribution of the body sizes.
type Sizes struct {
	Distribution string       `yaml:"distribution"` // "fixed" (load.size), "uniform", "lognormal" or "list"
	Min          int          `yaml:"min"`          // bytes; for uniform and lognormal
	Max          int          `yaml:"max"`          // bytes
	Median       float64      `yaml:"median"`       // bytes; for lognormal
	Sigma        float64      `yaml:"sigma"`        // for lognormal: standard deviation of the logarithm
	List         []SizeWeight `yaml:"list"`         // for list
}

// SizeWeight is one entry of a weighted list of sizes.
type SizeWeight struct {
	Bytes  int     `yaml:"bytes"`
	Weight float64 `yaml:"weight"` // frequency, relative to the other weights
}

// SKUDraw is the distribution of orders over SKUs.
type SKUDraw struct {
	Distribution string  `yaml:"distribution"` // "uniform" or "zipf"
	Exponent     float64 `yaml:"exponent"`     // for zipf
	HotShare     float64 `yaml:"hot_share"`    // fraction of orders that go to one hot SKU
}

// Aggregates sets the number of events per order and their spacing. An order is an aggregate in the
// sense of domain-driven design: its events carry increasing versions.
type Aggregates struct {
	Versions int  `yaml:"versions"` // events per order
	Open     int  `yaml:"open"`     // orders in progress; an order's events are this many messages apart
	Reorder  bool `yaml:"reorder"`  // the last two events of each order are sent in reverse
}

// Schemas sets the fractions of messages with a schema version above 1.
type Schemas struct {
	V2     float64 `yaml:"v2"`      // fraction with an additional optional field
	V3     float64 `yaml:"v3"`      // fraction that workers cannot read, at most 0.5
	V3Type string  `yaml:"v3_type"` // message type of version 3: "same", or "own": a separate type, sent beside version 2
}

// Bad makes a fraction of the messages invalid in one way.
type Bad struct {
	Kind  string  `yaml:"kind"`  // "bad-json", "missing-field", "unknown-schema", "empty-id", "out-of-range" or BadNULCharacter
	Share float64 `yaml:"share"` // fraction of all messages, above 0; the shares add up to at most 1
	Field string  `yaml:"field"` // for the user's service: path of the body field to corrupt
}

// BadNULCharacter is the kind of message that is valid JSON, but has a text that PostgreSQL refuses.
const BadNULCharacter = "nul-character"

// Publish is how messages reach the broker.
type Publish struct {
	Mode      string  `yaml:"mode"`       // "direct", "outbox", "db-first" or "publish-first"
	Outbox    Outbox  `yaml:"outbox"`     // database writers (all modes except direct) and relays (outbox mode)
	KillShare float64 `yaml:"kill_share"` // probability of a simulated crash between database write and publish
	Replay    Replay  `yaml:"replay"`     // for direct mode
}

// Replay republishes confirmed messages with the same ids, like a replay from an archive.
type Replay struct {
	Share     float64       `yaml:"share"`     // fraction of messages, replayed once each
	After     time.Duration `yaml:"after"`     // delay after the confirm
	Immediate float64       `yaml:"immediate"` // fraction of the replays that do not wait for the confirm
}

// Outbox configures the database side of the producer: the writers, which insert orders, and the
// relays, which publish the rows of the outbox table.
type Outbox struct {
	Writers int           `yaml:"writers"` // concurrent transactions
	Gather  int           `yaml:"gather"`  // maximum orders per transaction
	Relays  int           `yaml:"relays"`  // number of relays, each with its own broker connection
	Lanes   int           `yaml:"lanes"`   // batches that each relay claims concurrently
	Batch   int           `yaml:"batch"`   // maximum rows that a relay claims in one batch
	Poll    time.Duration `yaml:"poll"`    // poll interval without notifications
}

// Message describes the messages that are sent to the user's service. Its strings are templates;
// see loadgen/template.
type Message struct {
	Exchange     string            `yaml:"exchange"`      // "" is the default exchange
	RoutingKey   string            `yaml:"routing_key"`   // a template
	Key          string            `yaml:"key"`           // a template; Kafka's record key
	Body         string            `yaml:"body"`          // a file with the template of the body; required
	Properties   map[string]string `yaml:"properties"`    // templates; MessageProperties lists the allowed names
	Headers      map[string]string `yaml:"headers"`       // templates
	TypedHeaders map[string]string `yaml:"typed_headers"` // templates of JSON values
	Versions     []MessageVersion  `yaml:"versions"`      // the types of message of each order; empty for one type
	ID           string            `yaml:"id"`            // location of the message id, see envelope.IDPlace
	RequestKey   string            `yaml:"request_key"`   // with a request: location of the key that service.committed returns
}
