//go:build !linux

package rawio

// NewAlarm returns nil: callers fall back to the runtime's timer.
func NewAlarm() Alarm { return nil }
