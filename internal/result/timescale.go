package result

import "encoding/json"

// TimeScale returns the factor by which the run shortened its retry delays, and whether it did. A time of such a run
// stands for that time divided by the factor: its production time. For a user's service, that holds only if its retries
// waited in the broker (see ShortenedDelays.Incomplete); otherwise the factor is 1.
func (r *Result) TimeScale() (scale float64, shortened bool) {
	if scale = r.statedScale(); scale == 1 {
		return 1, false
	}
	if s := r.Service; s != nil && (s.Shortened == nil || s.Shortened.Incomplete != "") {
		return 1, false
	}
	return scale, true
}

// statedScale returns topology.time_scale, or 1 if that shortens nothing.
func (r *Result) statedScale() float64 {
	var p struct {
		Topology struct {
			TimeScale float64 `json:"time_scale"`
		} `json:"topology"`
	}
	_ = json.Unmarshal(r.Profile, &p) // without a profile, nothing is known to be shortened
	if scale := p.Topology.TimeScale; scale > 0 {
		return min(scale, 1)
	}
	return 1
}
