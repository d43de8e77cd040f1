package run

import (
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/workers/retry"
)

// countValidParked counts the parked and expired messages that could have been handled. invalid is the
// number of parked messages that were deliberately invalid.
func countValidParked(p *profile.Profile, m *result.Messages, invalid int64) {
	excused := unprocessable(p, m, invalid)
	parked := max(0, m.Parked-excused)
	m.ParkedValid, m.ExpiredValid = &parked, new(max(0, m.Parked+m.Expired-excused)-parked)
}

// unprocessable returns how many parked messages no consumer could have handled: the deliberately
// invalid ones, those with an unknown schema version, and those that waited in vain for an earlier
// event.
func unprocessable(p *profile.Profile, m *result.Messages, invalid int64) int64 {
	if p.Load.Schemas.V3 > 0 {
		invalid += m.ParkedByReason[string(retry.UnknownSchema)]
	}
	if invalid > 0 || m.Confirmed < m.Offered { // if an event is missing, later events of the same order wait for it and time out
		invalid += m.ParkedByReason[string(retry.VersionMissing)]
	}
	return invalid
}
