package attribution

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/validate/rows"
	"spillway/internal/validate/writes"
)

// Path is a code path of a service, identified by a type of message and what it writes.
type Path struct {
	Type   int    // an item of message.versions, or AnyType
	Writes string // a table, the shape of a transaction, or "" for all
}

// AnyType stands for the type of a commit if all messages have one type, or if it is unknown.
const AnyType = -1

func (p Path) String() string {
	if p.Type == AnyType {
		return p.Writes
	}
	return strings.TrimPrefix(p.Writes+" of message.versions."+strconv.Itoa(p.Type), " of ")
}

// Path returns the path of the transaction's shape. In a drill, the path of a transaction with only updates also
// names the columns, as in "jobs (update) setting locked_at", to distinguish taking a job from finishing it.
func (t *Transaction) Path(messageType int) Path {
	path := Path{messageType, t.Shape()}
	if t.rows == nil || slices.ContainsFunc(t.rows.changes, func(c keptChange) bool { return c.Old == nil || c.New == nil }) {
		return path
	}
	columns := map[string]bool{}
	for i := range t.rows.changes {
		for _, name := range t.rows.changes[i].Updated {
			columns[name] = true
		}
	}
	if len(columns) > 0 {
		path.Writes += " setting " + strings.Join(slices.Sorted(maps.Keys(columns)), " and ")
	}
	return path
}

// Paths counts the commits on each path. A batch counts once for each of its messages.
type Paths struct {
	rules          *rows.Rules
	shapes, tables map[Path]int64
	ofMessages     map[string]bool     // the tables that a commit for a message has written
	writers        map[string][]writer // by table, the commits since Watch whose message type is known
}

// writer is a commit. A transaction gets its id at its first write, so ids follow the order of the deliveries.
type writer struct {
	xid         uint32
	messageType int
}

// maxWriters is the number of commits that are kept for a table.
const maxWriters = 4096

// NewPaths returns a count without commits.
func NewPaths(rules *rows.Rules) *Paths {
	return &Paths{rules: rules, shapes: map[Path]int64{}, tables: map[Path]int64{}, ofMessages: map[string]bool{}}
}

// Watch starts to keep what TypeOfFailure needs.
func (p *Paths) Watch() {
	if p.writers == nil {
		p.writers = map[string][]writer{}
	}
}

// Add counts a commit that wrote more than bookkeeping.
func (p *Paths) Add(t *Transaction, messageType int, xid uint32) {
	messages := int64(max(1, len(t.named())))
	countUpToLimit(p.shapes, t.Path(messageType), messages)
	for _, table := range slices.DeleteFunc(t.Tables(), p.rules.IgnoresTable) {
		countUpToLimit(p.tables, Path{messageType, table}, messages)
		if len(t.named()) > 0 && len(p.ofMessages) < writes.MaxTables {
			p.ofMessages[table] = true
		}
		if p.writers != nil && messageType != AnyType && len(p.writers[table]) < maxWriters {
			p.writers[table] = append(p.writers[table], writer{xid, messageType})
		}
	}
}

func countUpToLimit(commits map[Path]int64, path Path, n int64) {
	if commits[path] > 0 || len(commits) < writes.MaxTables {
		commits[path] += n
	}
}

// Shapes returns the regular shapes of transactions (see Transaction.Shape), the most frequent first.
func (p *Paths) Shapes() []Path { return regular(p.shapes) }

// Tables returns the tables that are written regularly, the most frequent first.
func (p *Paths) Tables() []Path { return regular(p.tables) }

// RareTables returns the other tables that messages write.
func (p *Paths) RareTables() (rare []Path) {
	regular := p.Tables()
	for _, table := range slices.Sorted(maps.Keys(p.ofMessages)) {
		if !slices.ContainsFunc(regular, func(path Path) bool { return path.Writes == table }) {
			rare = append(rare, Path{AnyType, table})
		}
	}
	return rare
}

// regular returns the paths, the most frequent first. It omits rare paths, which may not recur: those with less than
// a tenth of the highest count. It also omits a path of AnyType if a path of a known type has the same writes.
func regular(commits map[Path]int64) []Path {
	var most int64
	hasType := map[string]bool{}
	for path, n := range commits {
		most = max(most, n)
		hasType[path.Writes] = hasType[path.Writes] || path.Type != AnyType
	}
	all := slices.SortedFunc(maps.Keys(commits), func(a, b Path) int {
		return cmp.Or(cmp.Compare(commits[b], commits[a]), strings.Compare(a.Writes, b.Writes), a.Type-b.Type)
	})
	return slices.DeleteFunc(all, func(path Path) bool {
		isRare := 10*commits[path] < most
		isCovered := path.Type == AnyType && hasType[path.Writes]
		return isRare || isCovered
	})
}

// TypeOfFailure returns the type of message whose transaction failed at a table, or AnyType. No commit shows that
// transaction. But types arrive in blocks, so it has the type of the table's writers before and after it, if they agree.
func (p *Paths) TypeOfFailure(table string, xid uint32) int {
	distance := func(w writer) int32 { return int32(w.xid - xid) } //nolint:gosec // ids wrap around
	writers := slices.SortedFunc(slices.Values(p.writers[table]), func(a, b writer) int { return cmp.Compare(distance(a), distance(b)) })
	next := slices.IndexFunc(writers, func(w writer) bool { return distance(w) >= 0 })
	if next < 1 || writers[next-1].messageType != writers[next].messageType {
		return AnyType
	}
	return writers[next].messageType
}
