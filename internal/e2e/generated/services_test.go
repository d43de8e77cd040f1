//go:build servers

package generated

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// The statements have placeholders for a message's ID, its ORDER, its SKU and its amount X, and for the time NOW.

// A columnType has the SQL type of the column v, its first value, and how an amount changes it.
type columnType struct{ sql, zero, step string }

func inDocument(v, typ, factor string) string {
	return fmt.Sprintf("jsonb_set(%[1]s, '{n}', to_jsonb((%[1]s->>'n')::%[2]s + X%[3]s))", v, typ, factor)
}

const document = `'{"n": 0}'`

var columnTypes = map[string]columnType{
	"int":            {"int", "0", "v + X"},
	"numeric":        {"numeric(12, 2)", "0", "v + X / 4.0"},
	"domain":         {"amount", "0", "v + X"},
	"money":          {"money", "0", "v + (X * 100)::numeric::money"},
	"float8":         {"float8", "0", "v + X * 0.1::float8"},
	"real":           {"real", "0", "v + (X * 0.1)::real"},
	"text number":    {"text", "'0'", "(v::int + X)::text"},
	"interval":       {"interval", "'0'", "v + X * interval '1 min'"},
	"date":           {"date", "NOW::date", "v + X"},
	"timestamp":      {"timestamp", "NOW at time zone 'Asia/Kolkata'", "v + X * interval '1 hour'"},
	"timestamptz":    {"timestamptz", "NOW", "v + X * interval '1 hour'"},
	"fixed time":     {"timestamptz", "'2100-01-01 00:00:07Z'", "v + X * interval '1 hour'"},
	"epoch ms":       {"bigint", "extract(epoch from NOW) * 1000", "v + X * 3600000"},
	"jsonb":          {"jsonb", document, inDocument("v", "int", "")},
	"json text":      {"text", document, inDocument("v::jsonb", "int", "") + "::text"},
	"jsonb float":    {"jsonb", document, inDocument("v", "float8", " * 0.1::float8")},
	"jsonb with key": {"jsonb", document, inDocument("v", "int", "") + " || jsonb_build_object('of', k, 'at', NOW)"},
	"jsonb map":      {"jsonb", "'{}'", "v || jsonb_build_object(ID, coalesce((v->>ID)::int, 0) + X)"},
	"jsonb list":     {"jsonb", "'[]'", "v || jsonb_build_object('id', gen_random_uuid(), 'cause', ID, 'n', X)"},
	"array":          {"int[]", "'{}'", "v || X"},
	"id array":       {"text[]", "'{}'", "v || (ID || ':' || X)"},
	"text log":       {"text", "''", "v || ID || ':' || X || ','"},
	"bytea":          {"bytea", "''", "v || int4send(X)"},
}

var keys = map[string]string{
	"serial":   "bigserial",
	"uuid":     "uuid default gen_random_uuid()",
	"sequence": "bigint default coalesce(nextval('numbers'))", // as if the application called it
}

var noises = map[string]string{"none": "null", "updated_at": "NOW::text", "token": "md5(random()::text)", "last id": "ID"}

var patterns = []string{
	"seeded", "upsert", "own row", "transfer", "append", "anonymous", "child", "outbox",
	"running balance", "last writer", "sold out", "batch", "minute bucket", "hour bucket",
}

const (
	sound, repeat, skip            = "none", "repeat", "skip"
	doubleAmount, wrongRow, cancel = "double amount", "wrong row", "skip and repeat"
)

var defects = []string{sound, sound, sound, sound, sound, repeat, skip, doubleAmount, wrongRow, cancel}

// A service is a way of writing each message to the table t, after its id to the table inbox.
type service struct {
	Pattern, Type, Key, Storage, Noise, Defect string
	CountsAttempts                             bool // a redelivery updates its row in the inbox
	WithoutInbox                               bool
	OnWire                                     bool   // a proxy sees its deliveries
	LateEvents                                 string // the profile's key
}

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

func drawService(r *rand.Rand) service {
	s := service{
		Pattern: pick(r, patterns), Type: pick(r, slices.Sorted(maps.Keys(columnTypes))), Key: pick(r, slices.Sorted(maps.Keys(keys))),
		Storage: "plain", Noise: pick(r, slices.Sorted(maps.Keys(noises))), Defect: pick(r, defects), CountsAttempts: r.IntN(2) == 0,
	}
	switch share := r.IntN(100); {
	case share < 3: // its verdict is always unknown
		s.Storage = "unlogged"
	case share < 23:
		s.Storage = "partitioned"
	}
	return s
}

// isBlindSpot reports whether the defect leaves the same rows, in commits that do not each name one message.
// docs/guides/limits.md lists that as a limit.
func (s service) isBlindSpot() bool { return s.Pattern == "batch" && s.Defect == cancel }

func (s service) effects() []string {
	switch s.Pattern {
	case history:
		return []string{"t.v", "parent"}
	case previousValue:
		return []string{"t.v", "t.previous"}
	}
	if slices.Contains([]string{"append", "anonymous", "child", "outbox", "running balance", "sold out"}, s.Pattern) {
		return []string{"t", "t.v"}
	}
	if (s.Pattern == "upsert" || s.Pattern == "own row") && slices.Contains([]string{"int", "numeric", "domain", "float8"}, s.Type) {
		return []string{"t"} // a table covers its sums
	}
	return []string{"t.v"}
}

func (s service) schema() string {
	table := fmt.Sprintf("table t (id %s, k text, parent %s references parent, v %[3]s, previous %[3]s, version int default 0, noise text, primary key (id",
		keys[s.Key], map[bool]string{true: "uuid", false: "bigint"}[s.Key == "uuid"], columnTypes[s.Type].sql)
	table = map[string]string{
		"plain": "create " + table + "))", "unlogged": "create unlogged " + table + "))",
		"partitioned": "create " + table + `, k)) partition by hash (k);
create table t_0 partition of t for values with (modulus 2, remainder 0); create table t_1 partition of t for values with (modulus 2, remainder 1)`,
	}[s.Storage]
	return `create domain amount as numeric(12, 2); create sequence numbers;
create table inbox (id uuid primary key, attempts int default 1); create table quota (free int);
create table parent (id ` + keys[s.Key] + " primary key, k text unique);\n" + table
}

func (s service) zero() string {
	return "(" + columnTypes[s.Type].zero + ")::" + columnTypes[s.Type].sql
}

// seed returns the statement that fills the tables for n messages.
func (s service) seed(n int) string {
	switch s.Pattern {
	case "seeded", "transfer", "last writer", "batch", balance, credit:
		return "insert into t (k, v) select 'sku-' || g, " + s.zero() + " from generate_series(0, 5) g"
	case "sold out":
		return fmt.Sprintf("insert into quota values (%d)", 2*n)
	default:
		return "select"
	}
}

// statements returns the effect of one message.
func (s service) statements() []string {
	if raceDefects[s.Pattern] != nil {
		return s.racingStatements()
	}
	step, noise := columnTypes[s.Type].step, noises[s.Noise]
	update := func(k, step string) string {
		return fmt.Sprintf("update t set v = %s, noise = %s where k = %s", step, noise, k)
	}
	upsert := func(k string) []string {
		return []string{fmt.Sprintf("insert into t (k, v) select %[1]s, %[2]s where not exists (select from t where k = %[1]s)", k, s.zero()), update(k, step)}
	}
	insert := func(k, parent, from string) string {
		return fmt.Sprintf("insert into t (k, parent, v, noise) select k, %s, %s, %s from (select %s k, %s v) s", parent, step, noise, k, from)
	}
	switch s.Pattern {
	case "upsert":
		return upsert("SKU")
	case "own row":
		return upsert("ORDER")
	case "transfer":
		return []string{update("SKU", strings.ReplaceAll(step, "X", "(-X)")), update("'sku-5'", step)}
	case "append", "outbox":
		return []string{insert("ORDER", "null", s.zero())}
	case "anonymous":
		return []string{insert("SKU", "null", s.zero())}
	case "child":
		return []string{"insert into parent (k) values (ORDER) on conflict do nothing", insert("'line'::text", "(select id from parent p where p.k = ORDER)", s.zero())}
	case "running balance":
		return append(upsert("SKU"), "insert into t (k, v) select ORDER, v from t where k = SKU")
	case "last writer":
		return []string{update("SKU", fmt.Sprintf("(select %s from (select %s v) s)", step, s.zero()))}
	case "sold out":
		return []string{insert("ORDER", "null", s.zero()) + " where (select free from quota) >= X", "update quota set free = free - X where free >= X"}
	case "minute bucket", "hour bucket":
		return upsert("SKU || ' ' || date_trunc('" + strings.Fields(s.Pattern)[0] + "', NOW)")
	default:
		return []string{update("SKU", step)}
	}
}

// An effect is what a delivery writes.
type effect struct {
	sku, order, amount int
	message            int64
}

// A delivery is an attempt at a message. Without an effect, it only writes the inbox.
type delivery struct {
	message    int64
	effect     *effect
	rolledBack bool
	readsEarly bool // before the previous delivery has committed
}

// A drill is a service with its messages, and what it makes of them under faults.
type drill struct {
	service
	size       int      // its number of messages
	messages   []effect // some more, for a longer reference run
	deliveries []delivery
	parked     int64 // a message that is never applied, or -1
}

// drawDrill returns the case of a seed with n messages. Faults reorder, roll back and redeliver them.
func drawDrill(r *rand.Rand, n int) drill {
	d := drill{service: drawService(r), size: n, parked: -1}
	for i := range n + n/3 {
		d.messages = append(d.messages, effect{sku: r.IntN(5), order: i, amount: 1 + r.IntN(5)})
		if d.Pattern == "last writer" { // so that the last one shows
			d.messages[i].amount = 1 + i
		}
	}
	delay, order := map[int64]float64{}, []int64{}
	for m := range int64(n) {
		delay[m], order = float64(m)+4*r.Float64(), append(order, m)
	}
	slices.SortFunc(order, func(a, b int64) int { return cmp.Compare(delay[a], delay[b]) })
	if r.IntN(5) == 0 {
		d.parked = order[n/2]
		order = slices.Delete(order, n/2, n/2+1)
	}
	victim, other := d.victims(r, order)
	for _, m := range order {
		if r.IntN(10) == 0 {
			d.deliveries = append(d.deliveries, delivery{message: m, effect: &d.messages[m], rolledBack: true})
		}
		d.deliveries = append(d.deliveries, delivery{message: m, effect: &d.messages[m]})
		if m == victim {
			d.deliveries[len(d.deliveries)-1].effect = d.spoil(victim, other)
		}
	}
	d.redeliver(r, order, other)
	return d
}

// victims chooses the message whose effect is wrong, and the one that is repeated, so that both matter.
func (d *drill) victims(r *rand.Rand, order []int64) (victim, other int64) {
	candidates := order
	if d.Pattern == "sold out" { // the later ones may rightly have no effect
		candidates = order[:max(2, len(order)/5)]
	}
	chosen := r.Perm(len(candidates))
	victim, other = candidates[chosen[0]], candidates[chosen[1]]
	if d.Pattern == "last writer" {
		victim, other = order[len(order)-1], order[0]
	} else {
		d.messages[other].amount = d.messages[victim].amount // so that a loss and a duplicate can cancel
	}
	d.messages[other].sku = d.messages[victim].sku
	return victim, other
}

// spoil returns the effect of the victim.
func (d *drill) spoil(victim, other int64) *effect {
	e := d.messages[victim]
	switch d.Defect {
	case skip, cancel:
		return nil
	case doubleAmount:
		e.amount *= 2
	case wrongRow:
		e.sku, e.order = (e.sku+1)%5, int(other)
	}
	return &e
}

// addDefect gives one more delivery a wrong amount.
func (d *drill) addDefect(r *rand.Rand) {
	for _, i := range r.Perm(len(d.deliveries)) {
		if x := &d.deliveries[i]; x.effect != nil && !x.rolledBack {
			x.effect = new(*x.effect)
			x.effect.amount += 7
			return
		}
	}
}

// redeliver adds deliveries that the service knows for duplicates, and one that a defect applies again.
func (d *drill) redeliver(r *rand.Rand, order []int64, other int64) {
	if d.Defect == repeat || d.Defect == cancel {
		at := len(d.deliveries)
		if d.Pattern == "sold out" {
			at = 1 + slices.IndexFunc(d.deliveries, func(x delivery) bool { return x.message == other && !x.rolledBack })
		}
		d.deliveries = slices.Insert(d.deliveries, at, delivery{message: other, effect: &d.messages[other]})
	}
	for range len(order) / 6 {
		d.deliveries = append(d.deliveries, delivery{message: pick(r, order)})
	}
}
