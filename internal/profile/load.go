package profile

import "time"

// Load is the offered load. Offered messages are exactly rate x (warmup + duration), rounded down, in mode open.
type Load struct {
	Mode          string        `yaml:"mode"`           // "open" (default), or "closed": no schedule, the window is always full
	Rate          float64       `yaml:"rate"`           // messages per second in total, above 0; required in mode open, ignored in mode closed
	Duration      time.Duration `yaml:"duration"`       // measured part, above 0; required
	Warmup        time.Duration `yaml:"warmup"`         // before it, at the same rate, apart in rates and latencies, inside the account; default 0
	Backlog       int64         `yaml:"backlog"`        // messages that are published and confirmed before any consumer starts; default 0
	Arrivals      string        `yaml:"arrivals"`       // "constant" (default) or "poisson"
	Shape         []ShapePart   `yaml:"shape"`          // how the rate moves over the measured part, one part after the other; default flat
	CatchUp       string        `yaml:"catch_up"`       // what becomes of late arrivals: "bounded" (default), "shed" or "burst"
	Publishers    int           `yaml:"publishers"`     // connections, 1 (default) to 64; the rate is shared evenly
	ConfirmWindow int           `yaml:"confirm_window"` // unconfirmed messages per publisher, 1 to 1000; default 256
	ShedAfter     time.Duration `yaml:"shed_after"`     // an arrival is shed when the window has been full for this long; default 30s
	Size          int           `yaml:"size"`           // body bytes, envelope.MinSize (480) to 1 MiB; default 512
	Sizes         Sizes         `yaml:"sizes"`          // distribution of the body sizes; default fixed, at size
	SKUs          int           `yaml:"skus"`           // distinct SKUs; default 1000
	SKUDraw       SKUDraw       `yaml:"sku_draw"`       // how often each is drawn; default uniformly
	CountMin      int           `yaml:"count_min"`      // units per order, drawn uniformly from count_min to count_max; default 1
	CountMax      int           `yaml:"count_max"`      // default 5, or count_min when higher
	Aggregates    Aggregates    `yaml:"aggregates"`     // events about one order
	Schemas       Schemas       `yaml:"schemas"`        // versions of the body's schema
	Bad           []Bad         `yaml:"bad"`            // messages spoilt on purpose
}

// Closed reports whether the load has no schedule.
func (l *Load) Closed() bool { return l.Mode == LoadClosed }

// BacklogOnly reports whether nothing is offered after the backlog.
func (l *Load) BacklogOnly() bool {
	return l.Backlog > 0 && l.Rate == 0 && !l.Closed() && !l.ReplaysOnly()
}

// LoadClosed is the mode of loads without a schedule.
const LoadClosed = "closed"

// ShapePart is one part of the load's shape. Levels are relative to load.rate and lengths to load.duration, so that -r and
// -z scale the whole.
type ShapePart struct {
	Kind      string    `yaml:"kind"`      // "flat", "ramp", "steps", "spike", "sine" or "replay"
	Share     float64   `yaml:"share"`     // of the measured part, relative to the other parts' shares; default 1
	Level     float64   `yaml:"level"`     // of flat, spike (its base) and sine (its mean); default 1
	From      float64   `yaml:"from"`      // of ramp; default 0
	To        float64   `yaml:"to"`        // of ramp; default 1
	Levels    []float64 `yaml:"levels"`    // of steps, of equal length
	Peak      float64   `yaml:"peak"`      // of spike; default 2
	At        float64   `yaml:"at"`        // of spike: where it begins, as a share of the part; default 0.4
	Width     float64   `yaml:"width"`     // of spike, as a share of the part; default 0.2
	Amplitude float64   `yaml:"amplitude"` // of sine, at most level; default 0.5
	Cycles    float64   `yaml:"cycles"`    // of sine: periods in the part; default 1
	File      string    `yaml:"file"`      // of replay: CSV of arrival times
}

// PartReplay is the kind of part that takes its arrivals from a file.
const PartReplay = "replay"

// ReplaysOnly reports whether every arrival of the measured part comes from a file, so that there is no rate.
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
	Distribution string       `yaml:"distribution"` // "fixed" (default: load.size), "uniform", "lognormal" or "list"
	Min          int          `yaml:"min"`          // bytes; of uniform, and the clip of lognormal; default 480
	Max          int          `yaml:"max"`          // bytes; default 65536
	Median       float64      `yaml:"median"`       // bytes; of lognormal; default 1024
	Sigma        float64      `yaml:"sigma"`        // of lognormal: standard deviation of the logarithm; default 0.5
	List         []SizeWeight `yaml:"list"`         // of list
}

// SizeWeight is one size of a list.
type SizeWeight struct {
	Bytes  int     `yaml:"bytes"`
	Weight float64 `yaml:"weight"` // relative to the others
}

// SKUDraw says how often each SKU is drawn.
type SKUDraw struct {
	Distribution string  `yaml:"distribution"` // "uniform" (default) or "zipf"
	Exponent     float64 `yaml:"exponent"`     // of zipf; default 1
	HotShare     float64 `yaml:"hot_share"`    // share of the orders that ask for one hot SKU besides; default 0
}

// Aggregates says how many events there are about one order, and how close to each other they come.
type Aggregates struct {
	Versions int  `yaml:"versions"` // events about each order, with rising versions; 1 (default) is one order for each message
	Open     int  `yaml:"open"`     // orders under way at once, so many messages lie between two versions; default 100
	Reorder  bool `yaml:"reorder"`  // the last two events of each order are sent in reverse; default false
}

// Schemas says how many messages have a later schema than the first.
type Schemas struct {
	V2     float64 `yaml:"v2"`      // share with one optional field more; default 0
	V3     float64 `yaml:"v3"`      // share with a schema that workers cannot read, at most 0.5; default 0
	V3Type string  `yaml:"v3_type"` // "same" (default), or "own": beside the same event in a schema that they can read
}

// Bad makes a share of the messages bad in one way.
type Bad struct {
	Kind  string  `yaml:"kind"`  // "bad-json", "missing-field", "unknown-schema", "empty-id" or "out-of-range"
	Share float64 `yaml:"share"` // of all messages, above 0; the shares add up to at most 1
	Field string  `yaml:"field"` // of a service of the user's own: the path to the field that lacks, or has the unknown version
}

// Publish is how messages reach the broker.
type Publish struct {
	Mode      string  `yaml:"mode"`       // "direct" (default), "outbox", "db-first" or "publish-first"
	Outbox    Outbox  `yaml:"outbox"`     // writers of all modes but direct, and the relays of outbox
	KillShare float64 `yaml:"kill_share"` // how often the process dies between the two steps; default 0
	Replay    Replay  `yaml:"replay"`     // of mode direct
}

// Replay publishes confirmed messages again under their ids, as somebody does who replays an archive.
type Replay struct {
	Share float64       `yaml:"share"` // of the messages, each once; default 0
	After time.Duration `yaml:"after"` // from its confirm; default 10s
}

// Outbox is the database side of the load.
type Outbox struct {
	Writers int           `yaml:"writers"` // transactions at once; default 1
	Gather  int           `yaml:"gather"`  // most orders of one transaction, of those that wait for a writer; default 64
	Relays  int           `yaml:"relays"`  // each with a connection to the broker; default 1
	Lanes   int           `yaml:"lanes"`   // claims at once of one relay; default 2
	Batch   int           `yaml:"batch"`   // most rows of a claim; default 512
	Poll    time.Duration `yaml:"poll"`    // how often a relay looks when nothing woke it; default 100ms
}

// Message is what a service of the user's own is sent. Texts are templates, see loadgen/template.
type Message struct {
	Exchange   string            `yaml:"exchange"`    // "" (default) is the default exchange, whose keys are names of queues
	RoutingKey string            `yaml:"routing_key"` // a template
	Key        string            `yaml:"key"`         // a template; Kafka's record key
	Body       string            `yaml:"body"`        // a file with the template of the body; required
	Properties map[string]string `yaml:"properties"`  // templates, by the names in MessageProperties
	Headers    map[string]string `yaml:"headers"`     // templates
	ID         string            `yaml:"id"`          // where the message id travels, see envelope.IDPlace; default "message_id"
}
