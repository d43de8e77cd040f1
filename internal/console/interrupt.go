package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"spillway/internal/sys/interrupt"
)

const acknowledgement = "interrupted: stopping and cleaning up; press Ctrl-C again to abort\n"

// redrawingPanels counts the open panels on this process's terminal. Such a panel prints the acknowledgement
// itself, since it would erase a line that another writer has put below it.
var redrawingPanels atomic.Int32

// AcknowledgeInterrupt prints a line at the first Ctrl-C, since a drain or a cleanup can take minutes.
// The function that it returns waits for that line, and prevents a later one.
func AcknowledgeInterrupt(ctx context.Context, stderr io.Writer) (finish func()) {
	acknowledge := func() {
		if errors.Is(context.Cause(ctx), interrupt.ErrInterrupted) && redrawingPanels.Load() == 0 {
			fmt.Fprint(stderr, acknowledgement)
		}
	}
	printed := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(printed)
		acknowledge()
	})
	return func() {
		if stop() {
			acknowledge() // a command can return before its context has started the function above
		} else {
			<-printed
		}
	}
}
