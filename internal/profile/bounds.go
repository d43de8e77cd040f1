package profile

import (
	"reflect"
	"strings"
)

// This file handles the keys whose bound is another key: Field.AtMost and Field.AtLeast.

// fitBounds moves keys within their bounds. A default always follows its bound. A value from the file
// is lowered only if the bound is overridden, so a file that contradicts itself is still refused. An
// overridden value never changes.
func (d *decoder) fitBounds(p *Profile) {
	for _, f := range keyTable {
		f = p.withBounds(f)
		_, written := d.positions[f.Path]
		if f.AtLeast != "" && !written {
			v := structFieldAt(p, f.Path)
			v.SetInt(max(v.Int(), structFieldAt(p, f.AtLeast).Int()))
		}
		if f.AtMost == "" || p.ignoresBounds(f) {
			continue
		}
		if !written || (d.overridden(f.AtMost) && !d.overridden(f.Path)) {
			d.lowerToBound(p, f)
		}
	}
}

// withBounds returns f with the bounds that it has in this profile: the size of a round replaces the prefetch.
func (p *Profile) withBounds(f Field) Field {
	if f.AtMost == PrefetchKey {
		f.AtMost = p.Workers.PrefetchKey()
	}
	return f
}

func (d *decoder) lowerToBound(p *Profile, f Field) {
	v := structFieldAt(p, f.Path)
	bound := max(1, structFieldAt(p, f.AtMost).Int()) // an invalid bound is 0
	if v.Int() <= bound {
		return
	}
	from := settingText(v)
	v.SetInt(bound)
	if d.overridden(f.AtMost) {
		to := settingText(v)
		p.Adjusted = append(p.Adjusted, Adjustment{Path: f.Path, From: from, To: to, Cause: f.AtMost, CauseValue: to, IsLowering: true})
	}
}

// ignoresBounds reports whether f is a key of the built-in workers in the profile of a user's service.
// checkBuiltinOnlyKeys refuses such a key, and its bounds would only add problems to that one. With topology.queues,
// workers.count is not the total, so checkQueues checks that bound.
func (p *Profile) ignoresBounds(f Field) bool {
	isBuiltinOnly := p.Service.Configured() && strings.HasPrefix(f.Path, "workers.")
	isCheckedWithQueues := len(p.Topology.Queues) > 0 && f.AtMost == "workers.count"
	return isBuiltinOnly || isCheckedWithQueues
}

// overridden reports whether the value of a key is from a Set, and not from the file or a default.
func (d *decoder) overridden(path string) bool {
	at, written := d.positions[path]
	return written && at.line == 0 && at.file != "" // a recorded profile has no positions at all
}

// checkBounds checks a key against the keys named by its AtMost and AtLeast.
func (v *validator) checkBounds(f Field) {
	f = v.withBounds(f)
	for _, b := range []struct {
		other, relation, remedy string
		breached                func(value, other int64) bool
	}{
		{f.AtMost, "above", "lower it or raise", func(value, other int64) bool { return value > other }},
		{f.AtLeast, "below", "raise it or lower", func(value, other int64) bool { return value < other }},
	} {
		isComparable := b.other != "" && v.valid(f.Path) && v.valid(b.other)
		if !isComparable || v.ignoresBounds(f) {
			continue
		}
		value := structFieldAt(v.Profile, f.Path)
		other := structFieldAt(v.Profile, b.other)
		if !b.breached(value.Int(), other.Int()) {
			continue
		}
		v.report(f.Path, "%v is %s %s, which is %v; %s %s", value.Interface(), b.relation, b.other, other.Interface(), b.remedy, b.other)
		if v.d.overridden(f.Path) {
			v.d.offerFix(setTo(b.other, value.Interface()))
		}
		if v.d.overridden(f.Path) || v.d.overridden(b.other) {
			v.d.offerFix(setTo(f.Path, other.Interface()))
		}
	}
}

// settingText formats a word, an integer or a duration as --set takes it.
func settingText(v reflect.Value) string { return setTo("", v.Interface()).Value }
