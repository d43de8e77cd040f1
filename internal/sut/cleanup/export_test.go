//go:build servers

package cleanup

import "errors"

// Abandon simulates the death of the parent, and waits for the watchdog to exit.
func (w *Watchdog) Abandon() error { return errors.Join(w.in.Close(), w.cmd.Wait()) }
