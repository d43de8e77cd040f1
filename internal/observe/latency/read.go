package latency

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// ErrOutOfBounds is returned by ReadLog for a log with samples that a Recorder cannot hold.
var ErrOutOfBounds = errors.New("samples outside the bounds of a recorder")

// ReadLog returns a recorder with all intervals of a log merged. Its out-of-range counts are zero,
// because the log has them only as a comment. Lines that are not intervals are skipped, as the
// format requires. It is an error if an interval cannot be decoded, or has values outside a
// Recorder's bounds.
func ReadLog(name string, from io.Reader) (*Recorder, error) {
	return ReadIntervals(name, from, nil, func(time.Duration, []time.Duration) {})
}

// ReadIntervals is like ReadLog, and also calls visit for each interval. It passes the interval's
// end, as an offset from the start of the run (that of the first interval), and the interval's
// quantiles qs (see Quantiles), which are nil for an empty interval.
//
// Intervals are decoded sparsely. With the library's own reader, which expands every count, a day
// of logs takes minutes.
func ReadIntervals(name string, from io.Reader, qs []float64, visit func(end time.Duration, quantiles []time.Duration)) (*Recorder, error) {
	r := NewRecorder(name)
	sum := newHistogram()
	origin := math.NaN()
	lines := bufio.NewReader(from)
	for {
		line, err := lines.ReadString('\n')
		last := errors.Is(err, io.EOF)
		if err != nil && !last {
			return nil, fmt.Errorf("read latency log %s: %w", name, err)
		}
		if start, length, encoded, ok := parseInterval(line); ok {
			h, err := hdrhistogram.DecodePacked([]byte(encoded))
			if err != nil {
				return nil, fmt.Errorf("read latency log %s: %w", name, err)
			}
			if dropped := h.MergeInto(sum); dropped > 0 {
				return nil, fmt.Errorf("read latency log %s: %w: %d", name, ErrOutOfBounds, dropped)
			}
			if math.IsNaN(origin) {
				origin = start
			}
			visit(time.Duration(math.Round((start-origin+length)*1e3))*time.Millisecond, quantiles(h, qs))
		}
		if last {
			r.total = sum.Export()
			return r, nil
		}
	}
}

// parseInterval parses an interval line, with an optional leading tag. start and length are in seconds.
func parseInterval(line string) (start, length float64, histogram string, ok bool) {
	if tag, rest, _ := strings.Cut(line, ","); strings.HasPrefix(tag, "Tag=") {
		line = rest
	}
	cells := strings.SplitN(strings.TrimSpace(line), ",", 4)
	if len(cells) < 4 {
		return 0, 0, "", false
	}
	start, err := strconv.ParseFloat(cells[0], 64)
	length, lengthErr := strconv.ParseFloat(cells[1], 64)
	return start, length, cells[3], err == nil && lengthErr == nil
}

// Quantiles returns the quantiles qs (ascending, 0 to 1) of all samples, or nil if there are none.
func (r *Recorder) Quantiles(qs []float64) []time.Duration {
	return quantiles(r.snapshot(), qs)
}

// histogram is the library's dense or packed histogram.
type histogram interface {
	TotalCount() int64
	ValueAtPercentilesSlice(percentiles []float64) []int64
}

func quantiles(h histogram, qs []float64) []time.Duration {
	if h.TotalCount() == 0 || len(qs) == 0 {
		return nil
	}
	percentiles := make([]float64, len(qs))
	for i, q := range qs {
		percentiles[i] = q * 100
	}
	out := make([]time.Duration, len(qs))
	for i, value := range h.ValueAtPercentilesSlice(percentiles) {
		out[i] = time.Duration(value)
	}
	return out
}

// ticksPerHalf is the number of lines per halving of the distance to 100 %, as in the HdrHistogram
// tools.
const ticksPerHalf = 5

// WriteDistribution writes all samples as a percentile distribution in milliseconds, in the .hgrm
// format that HdrHistogram plotters read.
func (r *Recorder) WriteDistribution(w io.Writer) error {
	_, err := r.snapshot().PercentilesPrint(w, ticksPerHalf, float64(time.Millisecond))
	return err
}
