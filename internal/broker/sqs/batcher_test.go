package sqs

import (
	"slices"
	"testing"
	"testing/synctest"
)

func TestBatcher_onlyFullBatchesRunConcurrently(t *testing.T) {
	t.Parallel()
	for limit, want := range map[int][]int{1: {10}, 3: {10, 10}} {
		synctest.Test(t, func(t *testing.T) {
			sent, response := make(chan int, 10), make(chan struct{})
			b := newBatcher(limit, nil, func(batch []int) {
				sent <- len(batch)
				<-response
			})
			b.add(make([]int, 25)...)
			synctest.Wait()
			var first []int
			for len(sent) > 0 {
				first = append(first, <-sent)
			}
			if !slices.Equal(first, want) {
				t.Errorf("with %d at most, the first batches had %v, want %v", limit, first, want)
			}
			close(response)
			b.flush()
			total := 0
			for len(sent) > 0 {
				total += <-sent
			}
			for _, n := range first {
				total += n
			}
			if total != 25 {
				t.Errorf("%d of 25 were sent", total)
			}
		})
	}
}

func TestBatcher_eager(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sent, response := make(chan int, 3), make(chan struct{})
		b := newBatcher(2, nil, func(batch []int) {
			sent <- len(batch)
			<-response
		})
		b.eager = true
		for i := range 3 {
			b.add(i)
		}
		synctest.Wait()
		if len(sent) != 2 {
			t.Errorf("%d requests in flight, want the limit of 2", len(sent))
		}
		close(response)
		b.flush()
	})
}

func TestBatcher_byteLimit(t *testing.T) {
	t.Parallel()
	var got [][]int
	b := newBatcher(1, func(size int) int { return size }, func(batch []int) { got = append(got, batch) })
	b.waiting = []int{maxBatchBytes + 1, maxBatchBytes / 2, maxBatchBytes / 2, 1} // the server rejects the first
	b.add()
	b.flush()
	if want := [][]int{{maxBatchBytes + 1}, {maxBatchBytes / 2, maxBatchBytes / 2}, {1}}; !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("sent were %v, want %v", got, want)
	}
}
