package profile

import (
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"spillway/internal/secret"
)

// Redacted returns a copy of the profile whose secrets are masked; see secret.Conceal.
func (p *Profile) Redacted() *Profile { return p.mapTexts(mask) }

// mask is the textMapper that masks secrets.
func mask(path, name, text string) string {
	isSection := (name == "service" || name == "service.env") && strings.HasPrefix(text, "{")
	if isSection { // as after --set
		return RedactDocument(text)
	}
	return secret.Conceal(roleOf(path, name), name, text)
}

// commandKey matches the keys of commands, and of their arguments.
var commandKey = regexp.MustCompile(`^(?:service\.(?:command|build|also|done\.command)|setup\.command|effect\.command)(?:\.|$)`)

// roleOf returns the role of a text. For a value of a sweep or of plan.set, name is its key.
func roleOf(path, name string) secret.Role {
	switch {
	case strings.HasPrefix(path, "service.env."), strings.HasPrefix(name, "service.env."):
		return secret.Variable
	case commandKey.MatchString(path), commandKey.MatchString(name):
		return secret.Argument
	default:
		return secret.Text
	}
}

// RedactedValue returns the value of a --set with its secrets masked.
func RedactedValue(key, value string) string { return mask("", key, value) }

// RedactedAxes returns a copy of the axes of a sweep whose values have their secrets masked.
func RedactedAxes(axes []Axis) []Axis {
	return (&Profile{Sweep: Sweep{Vary: axes}}).Redacted().Sweep.Vary
}

// AddSecrets adds the values that Redacted masks to a set.
func (p *Profile) AddSecrets(to *secret.Set) {
	p.mapTexts(func(path, name, text string) string {
		to.ScanConcealed(roleOf(path, name), name, text)
		return text
	})
}

// MaskedKeys returns the keys whose secrets were masked when the profile was saved. It skips
// description, labels and plan, which do not affect a run.
func (p *Profile) MaskedKeys() (paths []string) {
	effective := *p
	effective.Description = ""
	effective.Labels = nil
	effective.Plan = nil
	effective.mapTexts(func(path, name, text string) string {
		if isMasked(name, text) {
			paths = append(paths, path)
		}
		return text
	})
	return paths
}

func isMasked(name, text string) bool {
	return secret.HasTag(text) || slices.ContainsFunc(secret.Find(name, text), func(found string) bool {
		return found == secret.Placeholder || slices.Contains(secret.Find("", found), secret.Placeholder) // an earlier release masked a part of it
	})
}

// WithSecretsOf returns a copy of a saved profile that borrows other's value for each masked one, if
// they are equal apart from the secrets. Unlike with Recovered, the value may not be the saved one.
func (p *Profile) WithSecretsOf(other *Profile) *Profile {
	texts := map[string]string{}
	other.mapTexts(func(path, _, text string) string {
		texts[path] = text
		return text
	})
	return p.mapTexts(func(path, name, text string) string {
		unmasked, found := texts[path]
		if found && isMasked(name, text) && secret.Untagged(mask(path, name, unmasked)) == secret.Untagged(mask(path, name, text)) {
			return unmasked
		}
		return text
	})
}

// RedactRecorded masks the secrets in the JSON profile of a result. The rest of the document is unchanged.
func RedactRecorded(document []byte) []byte {
	var written map[string]any
	if json.Unmarshal(document, &written) != nil {
		return document
	}
	p := new(Profile)
	newDecoder(&node{}).value(treeOf(written), reflect.ValueOf(p).Elem(), "") // ignore problems, as RecordedSettings does
	p.mapTexts(func(path, name, text string) string {
		if masked := mask(path, name, text); masked != text {
			isSecretUnderAnyName := secret.Mask("", text) == secret.Untagged(masked)
			if isSecretUnderAnyName || strings.HasPrefix(path, "sweep.") { // replace it everywhere
				name = ""
			}
			name, _ = secret.HeaderName(name)
			document = replaceValue(document, name, text, masked)
		}
		return text
	})
	return document
}

// replaceValue replaces a JSON string wherever it follows name, or everywhere if name is "".
func replaceValue(document []byte, name, from, to string) []byte {
	encode := func(text string) string {
		encoded, _ := json.Marshal(text) // a string always encodes
		return string(encoded)
	}
	pattern := regexp.QuoteMeta(encode(from))
	if name != "" {
		pattern = regexp.QuoteMeta(encode(name)) + `\s*[:,]\s*` + pattern
	}
	return regexp.MustCompile(pattern).ReplaceAllFunc(document, func(match []byte) []byte {
		return slices.Concat(match[:len(match)-len(encode(from))], []byte(encode(to)))
	})
}

// textMapper returns the replacement for a string in a profile. name is the variable, header or
// flag that the string is the value of, or "" if unknown. For a request's header, and for a key that
// only says where a secret is, it is the whole path.
type textMapper func(path, name, text string) string

// mapTexts returns a copy of the profile with f applied to every string.
func (p *Profile) mapTexts(f textMapper) *Profile {
	mapped := *p
	f.apply(reflect.ValueOf(&mapped).Elem(), "", "")
	return &mapped
}

// apply updates v in place. It copies slices and maps first, since the original profile shares
// them.
func (m textMapper) apply(v reflect.Value, path, name string) {
	switch v.Kind() {
	case reflect.String:
		if secret.IsLocation(path) {
			name = path
		}
		v.SetString(m(path, name, v.String()))
	case reflect.Struct:
		if axis, isAxis := v.Addr().Interface().(*Axis); isAxis {
			m.applyToList(reflect.ValueOf(&axis.Values).Elem(), join(path, "values"), axis.Key)
			return
		}
		for i := range keyCount(v.Type()) {
			m.apply(v.Field(i), join(path, yamlKey(v.Type().Field(i))), "")
		}
	case reflect.Pointer:
		if plan, isPlan := v.Interface().(*Plan); isPlan && plan != nil {
			v.Set(reflect.ValueOf(m.mappedPlan(*plan)))
		}
	case reflect.Slice:
		m.applyToList(v, path, name)
	case reflect.Map:
		m.applyToMap(v, path)
	}
}

// mappedPlan maps the values in the sets of the section plan, each under the name of its key.
func (m textMapper) mappedPlan(plan Plan) *Plan {
	plan.Set = m.mappedSets(plan.Set, "plan")
	plan.Scenarios = slices.Clone(plan.Scenarios)
	for i, s := range plan.Scenarios {
		plan.Scenarios[i].Set = m.mappedSets(s.Set, join(scenariosKey, strconv.Itoa(i)))
	}
	return &plan
}

func (m textMapper) mappedSets(sets []string, section string) []string {
	sets = slices.Clone(sets)
	for i, set := range sets {
		if key, value, hasValue := strings.Cut(set, "="); hasValue {
			sets[i] = key + "=" + m(section+".set."+strconv.Itoa(i), key, value)
		}
	}
	return sets
}

func (m textMapper) applyToMap(v reflect.Value, path string) {
	if v.Len() == 0 {
		return
	}
	mapped := reflect.MakeMap(v.Type())
	for _, key := range sortedKeys(v) {
		value := reflect.New(v.Type().Elem()).Elem()
		value.Set(v.MapIndex(key))
		m.apply(value, join(path, key.String()), entryName(path, key.String(), value))
		mapped.SetMapIndex(key, value)
	}
	v.Set(mapped)
}

// entryName returns the name that a textMapper gets for an entry of the map at path.
func entryName(path, key string, value reflect.Value) string {
	if value.Kind() == reflect.Slice { // a command is not the value of its key
		return ""
	}
	if _, isHeader := secret.HeaderName(join(path, key)); isHeader {
		return join(path, key)
	}
	return key
}

// applyToList is apply for a slice. It treats an item that follows a flag, as in [migrate,
// --password, hunter2], as the flag's value.
func (m textMapper) applyToList(v reflect.Value, path, name string) {
	if v.Len() == 0 {
		return
	}
	items := reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v)
	for i := range items.Len() {
		itemName := name
		if i > 0 && isFlag(v.Index(i-1)) && !isFlag(v.Index(i)) {
			itemName = v.Index(i - 1).String()
		}
		m.apply(items.Index(i), join(path, strconv.Itoa(i)), itemName)
	}
	v.Set(items)
}

func isFlag(item reflect.Value) bool {
	return item.Kind() == reflect.String && item.Len() > 0 && item.String()[0] == '-'
}
