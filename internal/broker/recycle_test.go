package broker_test

import (
	"reflect"
	"testing"

	"spillway/internal/broker"
)

func TestRecycle_clearsDelivery(t *testing.T) {
	t.Parallel()
	body := []byte("kept")
	for range 100 { // a pool may drop some
		d := broker.NewDelivery()
		if !reflect.ValueOf(*d).IsZero() || string(body) != "kept" {
			t.Fatalf("a new delivery is %+v, and the last body %q", d, body)
		}
		d.Tag, d.Headers.Retries, d.Body = 7, 2, body
		d.Recycle()
	}
}
