package postgres

import (
	"context"
	"math/rand/v2"
	"time"

	"spillway/internal/broker"
)

// Timeout and backoff of Await. The first pause is short, since an unreachable database is usually
// only busy. Later pauses grow, with jitter, so that waiting processes do not all retry together.
const (
	awaitTimeout  = 60 * time.Second
	awaitMinPause = 50 * time.Millisecond
	awaitMaxPause = 2 * time.Second
)

// Await opens a database that is known to exist, retrying after any error for up to awaitTimeout.
// onFailure is called with the error of each failed attempt.
func Await(ctx context.Context, cfg Config, onFailure func(why error)) (*DB, error) {
	ctx, cancel := context.WithTimeout(ctx, awaitTimeout)
	defer cancel()
	for pause := awaitMinPause; ; pause = min(2*pause, awaitMaxPause) {
		db, err := Open(ctx, cfg)
		if err == nil {
			return db, nil
		}
		onFailure(err)
		if !broker.Wait(ctx, pause/2+rand.N(pause)) {
			return nil, err
		}
	}
}
