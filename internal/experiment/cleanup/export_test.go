package cleanup

import "errors"

// Abandon is the death of the maker, as the watchdog sees it, and waits until its work is done.
func (c *Watchdog) Abandon() error { return errors.Join(c.in.Close(), c.cmd.Wait()) }
