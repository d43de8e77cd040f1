package sample

import (
	"encoding/json"
	"slices"
	"strings"

	"spillway/internal/validate/rows"
)

// This file finds the fields of a sample in the rows that it wrote.

// place is a column that has the value of a field.
type place struct {
	table, column string
	columnType    string
	whole         bool   // the column has nothing else, unlike one with the whole message
	parent        string // the table with an earlier row that the value refers to, or ""
}

// maxChanges bounds the search. One message rarely changes more rows.
const maxChanges = 200

// placesOf returns the columns in which a run with one message has stored a field.
func placesOf(f field, run *rows.Run) (places []place) {
	for _, c := range run.Changes[:min(len(run.Changes), maxChanges)] {
		row := c.New
		if row == nil {
			row = c.Old
		}
		for _, v := range row {
			column := run.Tables[c.Table].Columns[v.Column]
			found, whole := f.isIn(v, column)
			if isKeyOfOldRow := c.Old != nil && v.Column == "id" && v.Text == f.value; isKeyOfOldRow && f.names(c.Table) {
				found = true
				whole = true
			}
			if !found {
				continue
			}
			p := place{table: c.Table, column: v.Column, columnType: column.Type, whole: whole, parent: parentOf(v, &c, run)}
			if !slices.Contains(places, p) {
				places = append(places, p)
			}
		}
	}
	return places
}

// parentOf returns the table with an earlier row that a value of a change refers to, or "".
func parentOf(v rows.Value, c *rows.Change, run *rows.Run) string {
	column := run.Tables[c.Table].Columns[v.Column]
	isOldValue := c.Old != nil && (c.New == nil || !slices.Contains(c.Updated, v.Column))
	switch {
	case isOldValue && !inserts(run, c.Table, v.Column, v.Text):
		return c.Table
	case column.Parent != "" && !inserts(run, column.Parent, column.ParentColumn, v.Text):
		return column.Parent
	default:
		return ""
	}
}

// inserts reports whether a run has inserted a row with a value.
func inserts(run *rows.Run, table, column, text string) bool {
	return slices.ContainsFunc(run.Changes, func(c rows.Change) bool {
		return c.Table == table && c.Old == nil && slices.ContainsFunc(c.New, func(v rows.Value) bool { return v.Column == column && v.Text == text })
	})
}

// isIn reports whether a column has the field's value, and whether that is all it has.
func (f field) isIn(v rows.Value, column rows.Column) (found, whole bool) {
	const unmistakable = 6 // characters; a shorter value, such as 1, needs a column of a similar name
	value := f.value
	if f.quoted {
		_ = json.Unmarshal([]byte(`"`+f.value+`"`), &value) // the document is valid
	}
	isLong := len(value) >= unmistakable
	switch {
	case value == "":
		return false, false
	case strings.EqualFold(v.Text, value), column.Type == "numeric" && withoutScale(v.Text) == withoutScale(value),
		column.Type == "uuid" && strings.EqualFold(strings.ReplaceAll(v.Text, "-", ""), value):
		return isLong || f.isNamedLike(v.Column, column.Serial), true
	case strings.HasPrefix(column.Type, "timestamp"):
		return f.isTime() && strings.HasPrefix(v.Text, value[:len("2006-01-02")]) && f.isNamedLike(v.Column, false), true
	case isLong:
		return strings.Contains(v.Text, value) || strings.Contains(v.Text, f.value), false
	default:
		return strings.Contains(strings.NewReplacer(`"`, "", " ", "").Replace(v.Text), f.name()+":"+f.value), false
	}
}

// withoutScale removes the zeros with which a numeric column pads a fraction, as in 42.70.
func withoutScale(number string) string {
	if !strings.Contains(number, ".") {
		return number
	}
	return strings.TrimSuffix(strings.TrimRight(number, "0"), ".")
}

// names reports whether the field is the id of a table's rows, as seatId is for seats.
func (f field) names(table string) bool {
	entity := f.entity()
	return entity != "" && strings.Contains(strings.ToLower(notAlnum.ReplaceAllString(table, "")), entity)
}

// isNamedLike reports whether the field may be the source of a column. A serial has small numbers of its own.
func (f field) isNamedLike(column string, isSerial bool) bool {
	name := strings.ToLower(notAlnum.ReplaceAllString(f.name(), ""))
	column = strings.ToLower(notAlnum.ReplaceAllString(column, ""))
	if isSerial {
		mayBeRowID := column == "id" && f.isNamedLikeID() && f.value != "1"
		return name == column || mayBeRowID
	}
	return strings.Contains(column, name) || strings.Contains(name, column)
}
