package remotewrite

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"

	"github.com/prometheus/common/model"
)

// maxQueryBytes limits the response to a query. The times of a run of a week take 13 MB.
const maxQueryBytes = 64 << 20

// Held is what a receiver has of a run. The zero value is nothing.
type Held struct {
	// QueryErr says why the receiver could not be asked. Only what it accepted during the run is known then.
	QueryErr error

	times []int64 // of the samples, in Unix milliseconds, ascending
}

// Held asks the receiver for the samples of the run's info series, which accompanies all others.
func (c *Client) Held(ctx context.Context, r *Run) (held Held) {
	from := r.times[0] - MaxInterval.Milliseconds()
	to := r.end() + MaxInterval.Milliseconds()
	found, err := c.query(ctx, fmt.Sprintf("spillway_run_info{run_id=%q}[%dms]", r.id, to-from), to)
	if err != nil {
		return Held{QueryErr: err, times: c.receiptsOf(r.dir, r.id).read()}
	}

	for _, stream := range found {
		for _, sample := range stream.Values {
			held.times = append(held.times, int64(sample.Timestamp))
		}
	}
	slices.Sort(held.times)
	return held
}

// endOpenSeries returns a stale marker for each series of the run that the receiver would still show at that time.
// A live run has other labels than a stored one, so a sum over both would count twice.
func (c *Client) endOpenSeries(ctx context.Context, r *Run, at int64) ([]Sample, error) {
	found, err := c.query(ctx, fmt.Sprintf("{run_id=%q}", r.id), at)

	var open []Sample
	for _, stream := range found {
		var labels []label
		for name, value := range stream.Metric {
			if name != model.MetricNameLabel {
				labels = append(labels, label{string(name), string(value)})
			}
		}
		open = append(open, Sample{series: newSeries(string(stream.Metric[model.MetricNameLabel]), nil, labels)})
	}
	return staleMarkers(open, nil, at), err
}

// query evaluates an expression with the HTTP API of Prometheus, beside the URL for writing.
func (c *Client) query(ctx context.Context, expression string, at int64) (model.Matrix, error) {
	address := *c.url
	address.Path = path.Join(path.Dir(address.Path), "query")
	if c.url.Path == "/api/v1/push" {
		address.Path = "/prometheus" + address.Path // the default of Mimir's -http.prometheus-http-prefix
	}
	parameters := address.Query()
	parameters.Set("query", expression)
	parameters.Set("time", model.Time(at).String())
	address.RawQuery = parameters.Encode()

	ctx, cancel := context.WithTimeout(ctx, c.limits.requestTimeout)
	defer cancel()
	request := (&http.Request{Method: http.MethodGet, URL: &address, Header: http.Header{}}).WithContext(ctx)
	response, err := c.transport.base.RoundTrip(c.transport.withHeaders(request)) // follows no redirect
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()

	var body struct {
		Status string
		Data   struct{ Result model.Matrix }
	}
	if json.NewDecoder(io.LimitReader(response.Body, maxQueryBytes)).Decode(&body) != nil || body.Status != "success" {
		return nil, fmt.Errorf("HTTP %d without the result of a query", response.StatusCode)
	}
	return body.Data.Result, nil
}
