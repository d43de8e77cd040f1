// Package walltime accounts for the wall time of a command, step by step. The account travels in the
// context, as the regions of runtime/trace do.
//
// Invariant: the steps add up to the wall time. Steps that are in progress together, as in drills that run
// side by side, share that time equally.
package walltime

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"
)

// Step is a kind of work or wait.
type Step int

// The steps, in the order of a run.
const (
	Servers Step = iota // starting and stopping them
	SetUp               // builds, queues, the database, and the profile's setup
	Start               // until the service or the workers are connected
	Load                // with its warm-up and its faults
	Drain               // until the service or the workers have stopped
	Audit               // with the verdict
	CleanUp             // saving the files, and removing what the run has created
	other               // no step is in progress
)

var stepNames = [...]string{"servers", "set-up", "start", "load", "drain", "audit", "clean-up", "other"}

// Account holds the time of each step. It is safe for concurrent use.
type Account struct {
	mu        sync.Mutex // guards all below
	chargedTo time.Time
	active    [other]int // how many of each step are in progress
	spent     [other + 1]time.Duration
	runs      int
}

type contextKey struct{}

// NewContext starts an account, and returns a context that carries it.
func NewContext(ctx context.Context) (context.Context, *Account) {
	a := &Account{chargedTo: time.Now()}
	return context.WithValue(ctx, contextKey{}, a), a
}

// Begin starts a step in the account of ctx, if that has one. Call end once.
func Begin(ctx context.Context, step Step) (end func()) {
	add(ctx, step, 1)
	return func() { add(ctx, step, -1) }
}

// Suspend takes a step that is in progress out of the account, while it waits for other steps. Call resume once.
func Suspend(ctx context.Context, step Step) (resume func()) {
	add(ctx, step, -1)
	return func() { add(ctx, step, 1) }
}

func add(ctx context.Context, step Step, n int) {
	a, ok := ctx.Value(contextKey{}).(*Account)
	if !ok {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.charge()
	a.active[step] += n
	if step == Load && n > 0 {
		a.runs++
	}
}

// charge divides the time since its last call among the steps in progress.
func (a *Account) charge() {
	now := time.Now()
	elapsed := now.Sub(a.chargedTo)
	a.chargedTo = now
	inProgress := 0
	for _, n := range a.active {
		inProgress += n
	}
	if inProgress == 0 {
		a.spent[other] += elapsed
		return
	}
	for step, n := range a.active {
		a.spent[step] += elapsed * time.Duration(n) / time.Duration(inProgress)
	}
}

// Summary returns the account so far as one line, or "" if no run has begun its load.
func (a *Account) Summary() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.runs == 0 {
		return ""
	}
	a.charge()
	var total time.Duration
	var steps []string
	for step, spent := range a.spent {
		total += spent
		steps = append(steps, fmt.Sprintf("%s %.1f", stepNames[step], spent.Seconds()))
	}
	runs := "1 run"
	if a.runs > 1 {
		runs = fmt.Sprintf("%d runs", a.runs)
	}
	return fmt.Sprintf("wall time of %s: %.1f s (%s)", runs, total.Seconds(), strings.Join(steps, ", "))
}

// Sequence is a series of steps, each of which ends when the next begins. The zero value has no step in progress.
type Sequence struct{ end func() }

// Next ends the step in progress, and begins another.
func (s *Sequence) Next(ctx context.Context, step Step) {
	s.End()
	s.end = Begin(ctx, step)
}

// End ends the step in progress, if there is one.
func (s *Sequence) End() {
	if s.end != nil {
		s.end()
		s.end = nil
	}
}
