package loadgen

import "spillway/internal/sys/rawio"

// Alarm is a high-resolution timer for short sleeps.
//
// Deprecated: Only a Generator needs one, and spillway supplies it.
type Alarm = rawio.Alarm

// NewAlarm returns an alarm, or nil if the kernel has no precise timer.
//
// Deprecated: Only a Generator needs one, and spillway supplies it.
func NewAlarm() Alarm { return rawio.NewAlarm() }
