package matrix

import (
	"math/rand/v2"
	"path"
	"slices"
)

// A scenario is a behaviour of testdata/consumer in the drill that puts it to the test.
type scenario struct {
	behaviour, drill string
	check            string   // the check concerned
	without          []string // brokers that cannot express the behaviour
}

func (s scenario) sound() bool {
	return slices.Contains([]string{"sound", "inbox", "commits-in-poll"}, s.behaviour)
}

var allButKafka = []string{"rabbitmq", "jetstream", "sqs"}

var scenarios = []scenario{
	{"sound", "steady-load", "effects", nil},
	{"sound", "duplicate-delivery", "duplicates", nil},
	{"sound", "crash-before-ack", "loss", nil},
	{"sound", "poison-message", "loss", nil},
	{"sound", "database-outage", "loss", nil},
	{"sound", "rolling-restart", "acks", nil},
	{"sound", "reordering", "order", nil},
	{"inbox", "steady-load", "loss", nil},
	{"inbox", "crash-before-ack", "loss", nil},

	{"acks-first", "crash-before-ack", "loss", nil},
	{"auto-ack", "crash-before-ack", "loss", []string{"jetstream", "sqs"}}, // their work queues need explicit acks
	{"acks-after-error", "database-outage", "loss", nil},
	{"drops-poison", "poison-message", "loss", nil},
	{"retries-poison", "poison-message", "loops", nil},
	{"not-idempotent", "duplicate-delivery", "duplicates", nil},
	{"never-acks", "steady-load", "acks", nil},
	{"duplicate-unacked", "duplicate-delivery", "acks", []string{"kafka"}}, // the next commit covers the duplicate
	{"id-without-effect", "steady-load", "effects", nil},
	{"overwrites-newer", "reordering", "order", nil},

	{"auto-commit", "crash-before-ack", "loss", allButKafka},
	{"commits-in-poll", "crash-before-ack", "loss", allButKafka},
}

var brokers = []string{"rabbitmq", "jetstream", "kafka", "sqs"}

// A way of observing is a value of service.observe and a key of completions.
type way struct{ observe, done string }

const handledSQL = "select id, at from handled where at >= $1"

// completions are the values of service.done.
var completions = map[string]object{
	"effects": {"sql": handledSQL, "effects": "select id, count(*) from effects group by id", "versions": "select id, version from orders"},
	"sql":     {"sql": handledSQL},
	"event":   {"event": object{"exchange": "events"}},
	"commits": {}, // with service.writes
	"none":    {}, // also read from the commits
}

// ways returns the ways of observing a broker, the full observation first.
func ways(broker string) []way {
	outside := []way{{"outside", "effects"}, {"outside", "sql"}, {"outside", "commits"}, {"outside", "none"}}
	if broker != "rabbitmq" {
		return outside
	}
	return slices.Concat([]way{{"wire", "effects"}, {"wire", "sql"}, {"wire", "event"}, {"wire", "commits"}, {"wire", "none"}, {"outside", "event"}}, outside)
}

func (w way) String() string { return w.observe + "+" + w.done }

// byCommits reports whether the run reads the service's commits, and compares drills with a reference run.
func (w way) byCommits() bool { return len(completions[w.done]) == 0 }

// within reports whether w is other with observations taken away.
func (w way) within(other way) bool {
	return w != other && (w.observe == other.observe || w.observe == "outside") &&
		(w.done == other.done || w.done == "none" || ((w.done == "sql" || w.done == "commits") && other.done == "effects"))
}

// A cell is one drill.
type cell struct {
	scenario
	broker string
	start  string // "direct", or a script in testdata
	way    way
}

// mustDecide reports whether unknown is a failure.
func (c cell) mustDecide() bool { return c.way == ways(c.broker)[0] }

// group is the same for cells that differ only in the way of observing.
func (c cell) group() string { return path.Join(c.behaviour, c.drill, c.broker, c.start) }

func (c cell) String() string { return path.Join(c.group(), c.way.String()) }

// groups returns the cells of a scenario. The scripts take turns, so that each meets every
// scenario and every broker.
func groups(n int) (all [][]cell) {
	for i, broker := range brokers {
		if slices.Contains(scenarios[n].without, broker) {
			continue
		}
		for _, start := range []string{"direct", []string{"timeout", "setsid"}[(n+i/2)%2]} {
			var group []cell
			for _, w := range ways(broker) {
				if w.done != "event" || scenarios[n].behaviour != "id-without-effect" { // the event is the effect
					group = append(group, cell{scenarios[n], broker, start, w})
				}
			}
			all = append(all, group)
		}
	}
	return all
}

func allCells() (cells []cell) {
	for n := range scenarios {
		cells = append(cells, slices.Concat(groups(n)...)...)
	}
	return cells
}

// sample draws a broker and a start for each scenario, and observes it fully and in one other way.
func sample(seed uint64) (cells []cell) {
	random := rand.New(rand.NewPCG(seed, 0))
	for n := range scenarios {
		all := groups(n)
		group := all[random.IntN(len(all))]
		cells = append(cells, group[0], group[1+random.IntN(len(group)-1)])
	}
	return cells
}
