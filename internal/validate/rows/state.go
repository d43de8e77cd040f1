package rows

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// State has the rows that a run has changed, as they were at its end. Rows that it left alone are not in it,
// so the size of a table does not matter.
type State struct {
	run    *Run
	tables map[string][]*row // in the order of their first changes
	// Mixed has the tables in which Only could not separate the changes of some messages from the others.
	Mixed map[string]bool

	// These caches are nil until their first use.
	keys    []parentKey                   // see primaryKeys
	parents map[parentKey]map[string]*row // see parentOf
	uuids   map[string]bool               // see hasUUID
}

// row is the history of one row.
type row struct {
	before  Row // nil if the run has inserted it; otherwise it is a seeded row
	after   Row // nil if the run has deleted it
	changes []*Change
}

func (r *row) isSeeded() bool { return r.before != nil }

func (r *row) isDeleted() bool { return r.after == nil }

// eachWritten calls each with every column that the row's changes have written, possibly more than
// once.
func (r *row) eachWritten(each func(column string)) {
	for _, c := range r.changes {
		for _, column := range c.Updated {
			each(column)
		}
		if c.Old == nil || c.New == nil { // an insert or a delete writes every column
			for _, v := range slices.Concat(c.Old, c.New) {
				each(v.Column)
			}
		}
	}
}

// State adds up the changes. A change finds its row by the whole old row, so a table needs no key.
func (r *Run) State() *State {
	s := &State{run: r, tables: map[string][]*row{}}
	live := map[string]map[string][]*row{} // the rows that exist at this point, by table and valuesKey
	for i := range r.Changes {
		c := &r.Changes[i]
		if c.isTruncation() {
			s.truncate(c, live[c.Table])
			continue
		}
		if live[c.Table] == nil {
			live[c.Table] = map[string][]*row{}
		}
		changed := takeRow(live[c.Table], c.Old)
		if changed == nil { // an insert, or the first change of a seeded row
			changed = &row{before: c.Old}
			s.tables[c.Table] = append(s.tables[c.Table], changed)
		}
		changed.after = c.New
		changed.changes = append(changed.changes, c)
		if c.New != nil {
			key := c.New.valuesKey()
			live[c.Table][key] = append(live[c.Table][key], changed)
		}
	}
	return s
}

// takeRow removes and returns a row with the given values, or nil.
func takeRow(live map[string][]*row, values Row) *row {
	key := values.valuesKey()
	rows := live[key]
	if values == nil || len(rows) == 0 {
		return nil
	}
	live[key] = rows[:len(rows)-1]
	if len(rows) == 1 {
		delete(live, key)
	}
	return rows[len(rows)-1]
}

// truncate deletes the known rows of a table. The commit does not show the seeded rows, so one
// empty deleted row at the front of the table is a placeholder for all of them.
func (s *State) truncate(c *Change, live map[string][]*row) {
	for _, rows := range live {
		for _, r := range rows {
			r.after = nil
			r.changes = append(r.changes, c)
		}
	}
	clear(live)
	rows := s.tables[c.Table]
	hasPlaceholder := len(rows) > 0 && rows[0].changes[0].isTruncation() // from an earlier truncation
	if !hasPlaceholder {
		s.tables[c.Table] = slices.Insert(rows, 0, &row{before: Row{}, changes: []*Change{c}})
	}
}

// valuesKey returns a text that only equal rows share.
func (r Row) valuesKey() string {
	var b strings.Builder
	for _, v := range r {
		b.WriteString(v.Column + "\x00" + strconv.Itoa(len(v.Text)) + ":")
		b.WriteString(v.Text)
	}
	return b.String()
}

// Only returns the state as if only the messages that keep accepts had made changes. The changes of
// other messages can be undone only if they were the last of their row. Any other row keeps all its
// changes, and its table is marked as Mixed. Bookkeeping changes play no part in that decision.
func (s *State) Only(keep func(owner int64) bool) *State {
	only := &State{run: s.run, tables: map[string][]*row{}, Mixed: map[string]bool{}}
	dropped := func(c *Change) bool { return !c.Bookkeeping && !keep(c.Owner) }
	kept := func(c *Change) bool { return !c.Bookkeeping && keep(c.Owner) }
	for table, rows := range s.tables {
		for _, r := range rows {
			switch cut := slices.IndexFunc(r.changes, dropped); {
			case cut < 0: // no change is dropped
			case slices.ContainsFunc(r.changes[cut:], kept): // a kept change builds on a dropped one
				only.Mixed[table] = true
			case cut == 0: // every change is dropped
				continue
			default:
				r = &row{before: r.before, after: r.changes[cut-1].New, changes: r.changes[:cut]}
			}
			only.tables[table] = append(only.tables[table], r)
		}
	}
	return only
}

// Tables returns the tables that have a changed row.
func (s *State) Tables() []string { return slices.Sorted(maps.Keys(s.tables)) }

// HasUnowned reports whether a table has a change that belongs to no single message.
func (s *State) HasUnowned(table string) bool {
	return slices.ContainsFunc(s.tables[table], func(r *row) bool {
		return slices.ContainsFunc(r.changes, func(c *Change) bool { return c.Owner == Unowned && !c.Bookkeeping })
	})
}

// parentKey is a column that a foreign key refers to.
type parentKey struct{ table, column string }

// primaryKeys returns the primary keys that consist of one column.
func (s *State) primaryKeys() []parentKey {
	if s.keys == nil {
		s.keys = []parentKey{}
		for _, table := range s.Tables() {
			schema := s.run.Tables[table]
			if columns := schema.primaryKey(); len(columns) == 1 {
				s.keys = append(s.keys, parentKey{table, columns[0]})
			}
		}
	}
	return s.keys
}

// parentOf returns the row that a foreign key with this value refers to, or nil unless the run has inserted that row.
func (s *State) parentOf(key parentKey, value string) *row {
	if s.parents[key] == nil {
		if s.parents == nil {
			s.parents = map[parentKey]map[string]*row{}
		}
		s.parents[key] = map[string]*row{}
		for _, r := range s.tables[key.table] {
			if text, found := r.changes[0].New.columnText(key.column); found && !r.isSeeded() {
				s.parents[key][text] = r
			}
		}
	}
	return s.parents[key][value]
}

// hasUUID reports whether any row of the run ever contained the UUID. id must be in lower case.
func (s *State) hasUUID(id string) bool {
	if s.uuids == nil {
		s.uuids = map[string]bool{}
		for i := range s.run.Changes {
			for _, v := range slices.Concat(s.run.Changes[i].Old, s.run.Changes[i].New) {
				for _, found := range uuidPattern.FindAllString(v.Text, -1) {
					s.uuids[strings.ToLower(found)] = true
				}
			}
		}
	}
	return s.uuids[id]
}
