package main

import (
	"fmt"
	"sync/atomic"
	"time"
)

// counter measures the throughput, which is reported at exit.
type counter struct {
	n     atomic.Int64
	first time.Time
}

func (c *counter) add() {
	if c.n.Add(1) == 1 {
		c.first = time.Now()
	}
}

// String must not be called concurrently with add.
func (c *counter) String() string {
	n := c.n.Load()
	if n == 0 {
		return "handled no messages"
	}
	return fmt.Sprintf("handled %d messages, %.1f a second", n, float64(n)/time.Since(c.first).Seconds())
}
