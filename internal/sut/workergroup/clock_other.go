//go:build !linux

package workergroup

import "time"

func monotonic() (time.Duration, bool) { return 0, false }
