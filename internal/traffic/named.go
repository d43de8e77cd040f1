package traffic

import "spillway/internal/profile"

// FileNamesByKey returns the files that a profile names, by profile key, such as "message.body".
func FileNamesByKey(p *profile.Profile) map[string]string {
	names := map[string]string{}
	for _, f := range filesOf(p) {
		names[f.key] = *f.name
	}
	return names
}
