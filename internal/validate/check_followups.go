package validate

import (
	"strings"

	"spillway/internal/result"
)

// checkFollowUps returns the check of a consumer's events, if a drill has compared any.
func (j checker) checkFollowUps() result.Checks {
	if j.result.Service == nil || j.result.Service.FollowUps == nil {
		return nil
	}
	c := result.Check{Name: result.CheckFollowUps}
	switch found := j.result.Service.FollowUps; {
	case found.Lost > 0:
		c = c.With(result.CheckFail, "%s lacked a follow-up event", result.Plural(int(found.Lost), "message"))
	case found.NotChecked != "":
		c = c.With(result.CheckUnknown, "%s", found.NotChecked)
	default:
		c = c.With(result.CheckPass, "no event is missing on %s", strings.Join(found.Checked, ", "))
	}
	return result.Checks{c}
}
