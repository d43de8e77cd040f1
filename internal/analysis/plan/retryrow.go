package plan

import (
	"strconv"
	"time"

	"spillway/internal/model"
	"spillway/internal/result"
)

// RetryRow has the figures of a consumer in an outage, for one choice of retry settings. The
// figures are null without an outage, and if the instances do not keep up with the load. A service's drain time lasts until every
// message from before the end of the outage is handled or parked.
type RetryRow struct {
	Name            string        `json:"name"` // current or recommended
	Instances       int           `json:"instances"`
	DelaysSeconds   []float64     `json:"delays_seconds"` // further retries use the last
	Attempts        int           `json:"attempts"`
	Breaker         bool          `json:"breaker,omitempty"`
	OrMoreAttempts  bool          `json:"or_more_attempts,omitempty"` // no run saw the service give up, so Attempts and SurvivesSeconds are lower bounds
	SurvivesSeconds float64       `json:"survives_seconds"`           // the longest outage after which every message has an attempt left
	Simulated       model.Figures `json:"simulated"`
	Least           model.Figures `json:"least"`
	Greatest        model.Figures `json:"greatest"`
}

func (r *RetryRow) delayDurations() (delays []time.Duration) {
	for _, s := range r.DelaysSeconds {
		delays = append(delays, model.Seconds(s).Round(time.Millisecond))
	}
	return delays
}

// AttemptsText returns the attempts, such as "5" or "at least 5".
func (r *RetryRow) AttemptsText() string { return r.lowerBoundPrefix() + strconv.Itoa(r.Attempts) }

// SurvivesText returns the longest outage that leaves every message an attempt.
func (r *RetryRow) SurvivesText() string {
	return r.lowerBoundPrefix() + result.DurationText(r.SurvivesSeconds)
}

func (r *RetryRow) lowerBoundPrefix() string {
	if r.OrMoreAttempts {
		return "at least "
	}
	return ""
}

// DelaysText returns the delays, such as "30s, 5m".
func (r *RetryRow) DelaysText() string { return model.DelayNames(r.delayDurations()) }

// NewRetryRow returns the settings as a RetryRow, without predicted figures.
func NewRetryRow(r model.Retries, name string, instances int) RetryRow {
	row := RetryRow{
		Name:            name,
		Instances:       instances,
		DelaysSeconds:   []float64{},
		Attempts:        r.Attempts,
		SurvivesSeconds: r.LongestSurvivedOutage().Seconds(),
	}

	for _, d := range r.Delays {
		row.DelaysSeconds = append(row.DelaysSeconds, d.Seconds())
	}
	return row
}
