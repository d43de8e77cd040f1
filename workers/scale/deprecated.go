package scale

import "cmp"

// resolveDeprecated returns s with Least and Most in place of an unset Min and Max.
func (s Settings) resolveDeprecated() Settings {
	s.Min, s.Max = cmp.Or(s.Min, s.Least), cmp.Or(s.Max, s.Most)
	return s
}
