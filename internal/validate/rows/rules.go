package rows

import (
	"regexp"
	"slices"
	"strings"
)

// Rules is what only the user knows: which writes are business effects, and which are bookkeeping. Each
// entry is a table, or a column as table.column.
type Rules struct{ Effects, Ignore []string }

// Name returns the name of a column as the rules list it. If column is "", it returns the name of
// the table.
func Name(table, column string) string {
	if column == "" {
		return table
	}
	return table + "." + column
}

var bookkeepingColumn = regexp.MustCompile(`(?i)(?:^|_)(?:version|offset|seq|sequence|attempts?|retries|tries|deliveries|(?:attempt|retry|(?:re)?delivery)_count)$`)

// IsBookkeeping reports whether a column has the usual name of a number that a duplicate may change without harm.
func IsBookkeeping(column string) bool { return bookkeepingColumn.MatchString(column) }

// entryNames reports whether an entry of the rules names a table or column. The entry may add the schema public.
func entryNames(entry, name string) bool {
	return strings.EqualFold(entry, name) || strings.EqualFold(entry, "public."+name)
}

func isListed(entries []string, name string) bool {
	return slices.ContainsFunc(entries, func(entry string) bool { return entryNames(entry, name) })
}

// Lists reports whether Effects has an entry for exactly this column, or for the table if column is
// "".
func (r *Rules) Lists(table, column string) bool { return isListed(r.Effects, Name(table, column)) }

// Ignores reports whether a column is bookkeeping. An entry for a column outranks that for its table.
func (r *Rules) Ignores(table, column string) bool {
	ignoredWithTable := isListed(r.Ignore, table) && !r.Lists(table, column)
	return ignoredWithTable || isListed(r.Ignore, Name(table, column))
}

// IgnoresPath reports whether a path in a document, such as /lines/*/price, is ignored or lies within one that is.
func (r *Rules) IgnoresPath(table, column, path string) bool {
	if path == "" {
		return r.Ignores(table, column)
	}
	return isListed(r.Ignore, Name(table, column)+path) || r.IgnoresPath(table, column, path[:strings.LastIndex(path, "/")])
}

// IgnoresTable reports whether all writes to a table are bookkeeping.
func (r *Rules) IgnoresTable(table string) bool {
	return isListed(r.Ignore, table) && !r.HasEffectIn(table)
}

// HasEffectIn reports whether a table or one of its columns is an effect.
func (r *Rules) HasEffectIn(table string) bool { return r.Position(table) < len(r.Effects) }

// Position returns the index of the first entry of Effects that is a table or one of its columns, or len(r.Effects).
func (r *Rules) Position(table string) int {
	for i, entry := range r.Effects {
		dot := strings.LastIndex(entry, ".")
		isColumnOfTable := dot > 0 && entryNames(entry[:dot], table)
		if isColumnOfTable || entryNames(entry, table) {
			return i
		}
	}
	return len(r.Effects)
}

// Unwritten returns the entries of Effects that no change of a state has written.
func (r *Rules) Unwritten(s *State) []string {
	unwritten := slices.Clone(r.Effects)
	for table, rows := range s.tables {
		columns := map[string]bool{"": true} // "" stands for the table itself
		for _, row := range rows {
			row.eachWritten(func(column string) { columns[column] = true })
		}
		for column := range columns {
			unwritten = slices.DeleteFunc(unwritten, func(entry string) bool { return entryNames(entry, Name(table, column)) })
		}
	}
	return unwritten
}
