package scale

import "cmp"

// resolveDeprecated returns s with an unset Min or Max taken from Least or Most.
func (s Settings) resolveDeprecated() Settings {
	s.Min = cmp.Or(s.Min, s.Least)
	s.Max = cmp.Or(s.Max, s.Most)
	return s
}
