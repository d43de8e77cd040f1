package cleanup

import "errors"

// Abandon simulates the death of the parent, and waits for the watchdog to exit.
func (c *Watchdog) Abandon() error { return errors.Join(c.in.Close(), c.cmd.Wait()) }
