package profiles

import (
	"bytes"
	"io/fs"
	"slices"

	"spillway/internal/profile"
)

// IsBuiltIn reports whether source is a built-in profile or drill, or an unchanged copy of one,
// such as the file in a checkout.
func IsBuiltIn(source profile.Source) bool {
	top, _ := fs.Glob(FS, "*"+extension) // the patterns are valid
	drills, _ := fs.Glob(FS, drillsDir+"*"+extension)
	return slices.ContainsFunc(slices.Concat(top, drills), func(path string) bool {
		data, err := FS.ReadFile(path)
		return err == nil && bytes.Equal(data, source.Data)
	})
}

// Parse is like profile.Parse, but adapts a built-in profile, which is written for RabbitMQ, to the
// selected broker; see profile.ParseAdapted.
func Parse(source profile.Source, sets []profile.Set, checks ...profile.Check) (*profile.Profile, error) {
	if IsBuiltIn(source) {
		return profile.ParseAdapted(source, sets, checks...)
	}
	return profile.Parse(source, sets, checks...)
}
