package compare

import (
	"cmp"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/profile"
)

// readableSetting converts recorded settings of type t for display. Durations get their unit, and
// lists of sections are keyed by index so that a difference names a single field. Empty lists are
// dropped.
func readableSetting(node any, t reflect.Type) any {
	if t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct {
		if node == nil {
			return map[string]any{}
		}
		t = t.Elem()
	}
	switch node := node.(type) {
	case float64:
		if t == reflect.TypeFor[time.Duration]() {
			return time.Duration(math.Round(node * float64(time.Second))).String()
		}
	case map[string]any:
		if t.Kind() == reflect.Struct {
			for i := range t.NumField() {
				key := t.Field(i).Tag.Get("yaml")
				if value, found := node[key]; found {
					node[key] = readableSetting(value, t.Field(i).Type)
				}
			}
		}
	case []any:
		if t.Kind() == reflect.Slice {
			return readableList(node, t.Elem())
		}
	}
	return node
}

func readableList(list []any, item reflect.Type) any {
	switch {
	case len(list) == 0 || item.Kind() == reflect.Struct:
		byIndex := map[string]any{}
		for i := range list {
			byIndex[strconv.Itoa(i)] = readableSetting(list[i], item)
		}
		return byIndex
	case item == reflect.TypeFor[time.Duration]():
		texts := make([]string, len(list))
		for i := range list {
			texts[i], _ = readableSetting(list[i], item).(string)
		}
		return "[" + strings.Join(texts, ", ") + "]"
	default:
		return list
	}
}

// listIndex matches a list index in a path.
var listIndex = regexp.MustCompile(`\.\d+(\.|$)`)

// withUnits adds each setting's unit. For a list item that only one side has, it keeps just the
// required fields, since the others are mostly defaults.
func withUnits(all []Difference) (out []Difference) {
	for _, d := range all {
		path := listIndex.ReplaceAllString(d.Path, "[]$1")
		if field, found := profile.FieldAt(path); found {
			isInList := path != d.Path
			isOneSided := d.A == Absent || d.B == Absent
			isStatedForClass := profile.IsClassSetting(d.Path) && !slices.Contains([]string{d.A, d.B}, cmp.Or(field.Default, "null"))
			if isInList && isOneSided && !field.Required && !isStatedForClass {
				continue
			}
			d.Unit = field.Unit
		}
		out = append(out, d)
	}
	return out
}
