package matrix

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// A service has no service.done, so spillway has only its commits to go by.
type service struct {
	name            string
	program         string // a key of programs, or else a directory of examples
	argument, env   string // of the program, if not the name; and $DEFECT
	defect, shows   string // what is wrong with it, if anything, and a drill that provokes it
	truth           string // a query for the JSON of tables
	effects, ignore string // service.writes, separated by spaces
	body            string // a file in testdata that replaces the message of an example
	aggregates      bool   // the messages of a SKU are the events of one order; a fault may miss that, so no sample has it
	undecidable     bool   // it may be unknown even with service.writes, so no sample has it
}

// tables is what a service's database holds at the end of a run.
type tables struct {
	Applied  int // messages that took effect, were refused, or are stored for later
	Repeated int // messages that took effect more than once
}

// each returns the truth from a query for how often each message took effect.
func each(times string) string {
	return "select json_build_object('applied', count(*) filter (where n > 0), 'repeated', count(*) filter (where n > 1)) from (" + times + ") t (n)"
}

// rows returns the truth of a service that adds a row for each effect.
func rows(table, key string) string {
	return each(fmt.Sprintf("select count(*) from %s group by %s", table, key))
}

// digits returns the truth of a counter. Message n adds 8^(n%8) to the SKU n/8, so each octal digit
// says how often one message took effect.
func digits(table string) string {
	return each("select reserved >> 3 * d & 7 from " + table + ", generate_series(0, 7) d")
}

// claimed is digits for a service that may rightly add nothing for a message that is in the table.
func claimed(table string) string {
	return fmt.Sprintf("select (%s)::jsonb || jsonb_build_object('applied', count(*)) from %s", digits("stock"), table)
}

const (
	steady, duplicate, crash         = "steady-load", "duplicate-delivery", "crash-after-commit"
	lostResponse, serialisation      = "lost-commit-response", "serialization-failure"
	repeats, swallows, claims, marks = "repeats its effect", "acks after an error", "commits the id first", "commits the id last"
	reserved                         = "stock.reserved"
)

// commonDrills are those of every service, the most expensive one last.
var commonDrills = []string{steady, duplicate, lostResponse, serialisation, crash}

var stock, orders, reservations = digits("stock"), rows("orders", "order_id"), rows("reservations", "message_id")

var lostUpdate = service{name: "lost-update", program: "styles", defect: "reads without a lock", shows: duplicate, truth: stock, effects: reserved}

var services = []service{
	{name: "audit", program: "styles", truth: orders, effects: "orders", ignore: "audit marks.beats"},
	{name: "batch", program: "styles", truth: stock, effects: reserved},
	{name: "deferred", program: "styles", truth: claimed("jobs"), effects: reserved},
	{name: "hashed", program: "styles", truth: stock, effects: reserved, undecidable: true},
	{name: "newest-only", program: "styles", truth: claimed("inbox"), effects: reserved, undecidable: true},
	{name: "per-line", program: "styles", effects: "parts",
		truth: each("select count(*) / case when substr(order_id, 7)::int < 50 then 2 else 3 end from parts group by order_id")},
	{name: "random", program: "styles", truth: stock, effects: reserved + " stock.points", undecidable: true},
	{name: "refusing", program: "styles", truth: claimed("inbox"), effects: reserved},
	{name: "revision", program: "styles", truth: rows("latest", "order_id"), effects: "latest latest.count", ignore: "latest.revision"},
	{name: "rewrite", program: "styles", truth: orders, effects: "orders"},
	{name: "sold-out", program: "styles", truth: claimed("inbox"), effects: reserved},
	{name: "states", program: "styles", truth: stock, effects: reserved + " inbox.status"},
	{name: "status", program: "styles", truth: stock, effects: reserved + " inbox.status", ignore: "inbox.attempts"},

	{name: "audit-swallow", program: "styles", argument: "audit", env: "swallow", defect: swallows, shows: serialisation,
		truth: orders, effects: "orders", ignore: "audit marks.beats"},
	{name: "batch-any-new", program: "styles", defect: "applies all of a batch with a new id", shows: duplicate, truth: stock, effects: reserved},
	{name: "batch-unchecked", program: "styles", defect: repeats, shows: duplicate, truth: stock, effects: reserved},
	{name: "claim-first", program: "styles", defect: claims, shows: crash, truth: stock, effects: reserved},
	{name: "counter", program: "styles", defect: repeats, shows: duplicate, truth: stock, effects: reserved},
	{name: "early-ack", program: "styles", argument: "inbox", env: "early-ack", defect: "acks first", shows: serialisation, truth: orders, effects: "orders"},
	{name: "effect-first", program: "styles", defect: marks, shows: crash, truth: stock, effects: reserved},
	{name: "last-id", program: "styles", defect: "remembers only the last id", shows: duplicate, truth: stock, effects: reserved},
	lostUpdate,
	{name: "outbox-only", program: "styles", defect: repeats, shows: duplicate, effects: "outbox",
		truth: rows(`(select string_to_table(rtrim(@published, E'\n'), E'\n') union select id || ' ' || (payload->>'cause') from outbox) e (line)`, "split_part(line, ' ', 2)")},
	{name: "renewal", program: "styles", defect: repeats, shows: duplicate, effects: "plans plans.until",
		truth: each("select extract(day from until - '2100-01-01Z') from plans")},
	{name: "status-swallow", program: "styles", argument: "status", env: "swallow", defect: swallows, shows: serialisation,
		truth: stock, effects: reserved + " inbox.status", ignore: "inbox.attempts"},
	{name: "unchecked", program: "styles", defect: repeats, shows: duplicate, truth: stock, effects: reserved},
	{name: "unlogged", program: "styles", defect: repeats, shows: duplicate, truth: rows("scratch", "id"), effects: "scratch", undecidable: true},
	{name: "watermark", program: "styles", defect: "skips late events", shows: serialisation, truth: stock, effects: reserved, aggregates: true},
	{name: "upsert-add", program: "styles", defect: repeats, shows: duplicate, effects: "latest latest.count",
		truth: each("select count >> substr(order_id, 7)::int % 8 * 3 from latest")},

	{name: "asyncpg", program: "asyncpg", truth: stock, effects: reserved},
	{name: "django", program: "django", truth: rows("shop_order", "number"), effects: "shop_order"},
	{name: "django-atomic", program: "django", truth: digits("shop_stock"), effects: "shop_order shop_line shop_stock.reserved"},
	{name: "django-autocommit", program: "django", defect: "has no transaction", shows: lostResponse,
		truth: each("select count(*) from shop_line group by stock_id, count"), effects: "shop_order shop_line shop_stock.reserved"},
	{name: "sqlalchemy", program: "sqlalchemy", truth: stock, effects: reserved + " orders lines outbox", ignore: "outbox.sent stock.version"},
	{name: "sqlalchemy-steps", program: "sqlalchemy", truth: stock, effects: reserved + " orders orders.status lines", ignore: "stock.version"},
	{name: "sqlalchemy-marks-late", program: "sqlalchemy", defect: marks, shows: lostResponse, truth: stock, effects: reserved + " outbox", ignore: "outbox.sent stock.version"},
	{name: "hibernate-version", program: "hibernate", truth: stock, effects: reserved + " purchase line", ignore: "stock.version"},
	{name: "hibernate-catch", program: "hibernate", defect: "takes any error for a duplicate", shows: serialisation,
		truth: stock, effects: reserved + " purchase line", ignore: "stock.version"},
	{name: "typeorm-upsert", program: "typeorm", truth: rows("shipment", "number"), effects: "shipment", ignore: "shipment.version"},
	{name: "typeorm-save", program: "typeorm", defect: repeats, shows: duplicate, truth: rows("invoice", "number"), effects: "invoice item"},
	{name: "prisma-transaction", program: "prisma", truth: digits(`"Stock"`), effects: "Order Line Stock.reserved"},
	{name: "prisma-upsert", program: "prisma", defect: "counts after an upsert", shows: duplicate, truth: digits(`"Stock"`), effects: "Order Line Stock.reserved"},

	{name: "pgx", program: "inventory", truth: reservations, effects: "reservations " + reserved},
	{name: "pika", program: "inventory-python", body: "single.json", effects: reserved,
		truth: "select json_build_object('applied', least(n, sum), 'repeated', greatest(sum - n, 0)) from (select count(*) n from processed_messages) p, (select sum(reserved) from stock) s"},
	{name: "spring", program: "spring", truth: reservations, effects: "reservations"},
	{name: "spring-dup", program: "spring", env: "not-idempotent", defect: repeats, shows: duplicate, truth: reservations, effects: "reservations"},
	{name: "spring-swallow", program: "spring", env: "swallow-errors", defect: swallows, shows: serialisation, truth: reservations, effects: "reservations"},
	{name: "celery", program: "celery", truth: reservations, effects: "reservations"},
	{name: "celery-dup", program: "celery", env: "not-idempotent", defect: repeats, shows: duplicate, truth: reservations, effects: "reservations"},
	{name: "nest", program: "nestjs", truth: reservations, effects: "reservations"},
	{name: "nest-auto-ack", program: "nestjs", env: "auto-ack", defect: "consumes without acks", shows: serialisation, truth: reservations, effects: "reservations"},
}

// A suite is one call of spillway drill, whose drills share their reference runs.
type suite struct {
	service
	writes bool // whether the profile has service.writes
	drills []string
}

func (s suite) String() string {
	if s.writes {
		return s.name + "/with-writes"
	}
	return s.name + "/without-writes"
}

func allSuites() (suites []suite) {
	for _, s := range slices.Backward(services) { // the slow ones first
		drills := commonDrills
		if s.env == "early-ack" {
			drills = append(slices.Clone(drills), "crash-before-ack")
		}
		suites = append(suites, suite{s, true, drills}, suite{s, false, drills})
	}
	return suites
}

// sampleSuites draws a sound and a defective style, and a service with an ORM in Python. Each gets
// one drill, with service.writes.
func sampleSuites(seed uint64) (suites []suite) {
	random := rand.New(rand.NewPCG(seed, 1))
	for _, wanted := range []func(service) bool{
		func(s service) bool { return s.program == "django" || s.program == "sqlalchemy" },
		func(s service) bool { return s.program == "styles" && s.defect != "" },
		func(s service) bool { return s.program == "styles" && s.defect == "" },
	} {
		all := slices.DeleteFunc(slices.Clone(services), func(s service) bool { return s.undecidable || s.aggregates || s.name == lostUpdate.name || !wanted(s) })
		s := all[random.IntN(len(all))]
		drill := s.shows
		if drill == "" {
			drill = commonDrills[1+random.IntN(len(commonDrills)-2)] // neither the reference run nor the crashes
		}
		suites = append(suites, suite{s, true, []string{drill}})
	}
	return suites
}
