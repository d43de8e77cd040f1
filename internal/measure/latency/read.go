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

// ReadLog returns a recorder with every interval of a log merged. Its out-of-range counts are zero: the format has no
// place for them but a comment. A line that is no interval is passed over, as the format asks; an interval that cannot
// be decoded is an error, and so is one whose values lie outside a Recorder's bounds.
func ReadLog(name string, from io.Reader) (*Recorder, error) {
	return ReadIntervals(name, from, nil, func(time.Duration, []time.Duration) {})
}

// ReadIntervals is ReadLog that also tells of each interval: its end, counted from the start of the log's first interval and so of the
// run, and its own quantiles qs, see Quantiles; they are nil for an interval without samples.
//
// An interval is decoded into the few counts that are not zero: with all of them, as the library's own reader has it, the logs of a day take minutes.
func ReadIntervals(name string, from io.Reader, qs []float64, tell func(end time.Duration, quantiles []time.Duration)) (*Recorder, error) {
	r, sum, began := NewRecorder(name), newHistogram(), math.NaN()
	lines := bufio.NewReader(from)
	for {
		line, err := lines.ReadString('\n')
		last := errors.Is(err, io.EOF)
		if err != nil && !last {
			return nil, fmt.Errorf("read latency log %s: %w", name, err)
		}
		if start, length, encoded, is := interval(line); is {
			h, err := hdrhistogram.DecodePacked([]byte(encoded))
			if err != nil {
				return nil, fmt.Errorf("read latency log %s: %w", name, err)
			}
			if dropped := h.MergeInto(sum); dropped > 0 {
				return nil, fmt.Errorf("read latency log %s: %w: %d", name, ErrOutOfBounds, dropped)
			}
			if math.IsNaN(began) {
				began = start
			}
			tell(time.Duration(math.Round((start-began+length)*1e3))*time.Millisecond, quantiles(h, qs))
		}
		if last {
			r.total = sum.Export()
			return r, nil
		}
	}
}

// interval reads a line with an interval: its start and its length in seconds, and its histogram. A tag may stand in front.
func interval(line string) (start, length float64, histogram string, is bool) {
	if tag, rest, _ := strings.Cut(line, ","); strings.HasPrefix(tag, "Tag=") {
		line = rest
	}
	cells := strings.SplitN(strings.TrimSpace(line), ",", 4)
	if len(cells) < 4 {
		return 0, 0, "", false
	}
	start, err := strconv.ParseFloat(cells[0], 64)
	length, again := strconv.ParseFloat(cells[1], 64)
	return start, length, cells[3], err == nil && again == nil
}

// Quantiles returns the durations that the shares qs, 0 to 1 and rising, of all samples do not exceed, and nil when there are none.
func (r *Recorder) Quantiles(qs []float64) []time.Duration {
	return quantiles(r.snapshot(), qs)
}

// samplesOf is a histogram of the library, with all counts or those alone that are not zero.
type samplesOf interface {
	TotalCount() int64
	ValueAtPercentilesSlice(percentiles []float64) []int64
}

func quantiles(h samplesOf, qs []float64) []time.Duration {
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

// ticksPerHalf is how many lines a distribution has for each halving of the distance to 100 %: what the tools of the
// HdrHistogram family write.
const ticksPerHalf = 5

// WriteDistribution writes all samples as a percentile distribution in milliseconds, the text format (.hgrm) that plotters of
// the HdrHistogram family read.
func (r *Recorder) WriteDistribution(w io.Writer) error {
	_, err := r.snapshot().PercentilesPrint(w, ticksPerHalf, float64(time.Millisecond))
	return err
}
