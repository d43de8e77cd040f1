package model

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"

	"golang.org/x/sync/errgroup"
)

// Map calls f for each item, on every CPU, and returns the results in the order of the items. Its error is that of the
// first item that failed. A panic continues in the caller's goroutine, where the advice of a run can recover from it.
func Map[T, R any](items []T, f func(T) (R, error)) ([]R, error) {
	results := make([]R, len(items))
	errs := make([]error, len(items))
	panics := make([]error, len(items))

	var group errgroup.Group
	group.SetLimit(runtime.GOMAXPROCS(0))
	for i, item := range items {
		group.Go(func() error {
			defer keepPanic(&panics[i])
			results[i], errs[i] = f(item)
			return nil
		})
	}
	_ = group.Wait() // errs has them

	if cause := cmp.Or(panics...); cause != nil {
		panic(cause)
	}
	return results, cmp.Or(errs...)
}

// All runs independent steps on every CPU, and returns the error of the first that failed.
func All(steps ...func() error) error {
	_, err := Map(steps, func(step func() error) (struct{}, error) { return struct{}{}, step() })
	return err
}

// Indexes returns 0 to n-1.
func Indexes(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

// Memo remembers the results of a slow function. The zero value is empty, and goroutines may share it.
type Memo[K comparable, V any] struct {
	mu      sync.Mutex
	results map[K]func() (V, error)
}

// Get returns the result for a key, which compute must determine. It calls compute at most once for each key.
func (m *Memo[K, V]) Get(key K, compute func() (V, error)) (V, error) {
	m.mu.Lock()
	if m.results == nil {
		m.results = map[K]func() (V, error){}
	}
	if m.results[key] == nil {
		m.results[key] = sync.OnceValues(compute)
	}
	result := m.results[key]
	m.mu.Unlock()

	return result()
}

// keepPanic must be deferred. It prints the stack, which the caller's goroutine does not have.
func keepPanic(into *error) {
	if cause := recover(); cause != nil {
		debug.PrintStack()
		*into = fmt.Errorf("%v", cause)
	}
}
