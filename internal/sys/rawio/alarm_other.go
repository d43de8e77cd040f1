//go:build !linux

package rawio

// NewAlarm returns nil: the runtime's timer does the whole of a sleep.
func NewAlarm() Alarm { return nil }
