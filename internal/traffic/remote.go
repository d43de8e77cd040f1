package traffic

import (
	"context"
	"fmt"

	"spillway/internal/event"
	"spillway/internal/profile/settings"
)

// Remote controls the publishers of a run in other processes. Its methods mirror those of Load.
type Remote interface {
	// Run makes the remote publishers publish, and passes their events to observer. It returns when
	// every message has its final outcome, or some time after ctx is done.
	Run(ctx context.Context, observer event.LoadObserver) error
	// Begin starts the publishers' schedules, based on the current origin of the run's clock.
	Begin()
	// Walked returns a channel that is closed when the schedules of all publishers have ended.
	Walked() <-chan struct{}
	Stop()
	// Punctuality returns the timing of each process.
	Punctuality() []Punctuality
}

// remoteGenerator adapts a Remote to the generator interface.
type remoteGenerator struct {
	Remote
	observer event.LoadObserver
}

// Run implements generator.
func (g remoteGenerator) Run(ctx context.Context) error { return g.Remote.Run(ctx, g.observer) }

// newRemote prepares the messages and the shape, which the run needs even though other processes
// publish.
func (ld *Load) newRemote() (generator, error) {
	if _, err := ld.buildMessages(); err != nil {
		return nil, err
	}
	l := &ld.cfg.Profile.Load
	if !l.Closed() {
		shape, err := settings.Shape(l, ld.cfg.Files.replayShape)
		if err != nil {
			return nil, fmt.Errorf("load.shape: %w", err)
		}
		ld.shape = shape
	}
	return remoteGenerator{ld.cfg.Remote, ld.observer}, nil
}
