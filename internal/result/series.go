package result

import (
	"fmt"
	"io"
	"math"
	"reflect"
	"slices"
	"strconv"

	"spillway/internal/input/textfile"
)

// UnfinishedColumn is the name of the column of Row.Unfinished.
const UnfinishedColumn = "unfinished"

// ElapsedColumn is the name of the column of seconds since the run's start, at the end of each step.
const ElapsedColumn = "elapsed_seconds"

// Row is one second of a run. Counts cover that second; gauges are pointers and hold the value at
// its end, except that ages, RetryDebt and the storm's rates hold its peak. A nil pointer is unknown
// and is written as an empty cell. The fields are the columns of series.csv in order; add new
// ones at the end.
type Row struct {
	Elapsed           float64  `csv:"elapsed_seconds"`
	Phase             string   `csv:"phase"`
	Offered           int64    `csv:"offered"`             // messages that became due
	Sent              int64    `csv:"sent"`                // publishes, republishes included
	Confirmed         int64    `csv:"confirmed"`           // publishes that were confirmed
	Delivered         int64    `csv:"delivered"`           // deliveries to workers
	Applied           *float64 `csv:"applied"`             // first-time effects (goodput); nil if effects are not checked
	Retried           int64    `csv:"retried"`             // retry copies confirmed in a retry queue
	ReturnedFromRetry int64    `csv:"returned_from_retry"` // deliveries with an attempt above 1
	Parked            int64    `csv:"parked"`
	Shed              int64    `csv:"shed"`       // due but not sent
	Duplicates        int64    `csv:"duplicates"` // deliveries absorbed by the inbox
	Ready             *float64 `csv:"ready"`      // messages in the work queue
	Unacked           *float64 `csv:"unacked"`    // delivered, unsettled
	RetryDebt         *float64 `csv:"retry_debt"` // messages waiting in the retry queues
	OldestWork        *float64 `csv:"oldest_work_seconds"`
	OldestRetry       *float64 `csv:"oldest_retry_seconds"`
	OldestUnsettled   *float64 `csv:"oldest_unsettled_seconds"`
	InFlight          *float64 `csv:"in_flight"` // published, unconfirmed
	BreakerState      string   `csv:"breaker_state"`
	Fault             string   `csv:"fault"`    // kinds of the active faults, joined by "+"
	Returned          int64    `csv:"returned"` // publishes returned as unroutable
	Nacked            int64    `csv:"nacked"`   // publishes that were nacked
	Unknown           int64    `csv:"unknown"`  // publishes with no confirm or nack
	Refused           int64    `csv:"refused"`  // business refusals committed
	Acked             int64    `csv:"acked"`    // deliveries settled
	OldestParking     *float64 `csv:"oldest_parking_seconds"`
	BlockedSecs       *float64 `csv:"blocked_seconds"` // time blocked by the broker during this second

	StormReturns *float64 `csv:"storm_returns_per_second"` // the highest rate of returns from the retry queues in any bin of this second; see Storm
	ConfirmP50   *float64 `csv:"confirm_p50_seconds"`      // latency of the confirms in this second; nil without any, and in the warm-up
	ConfirmP99   *float64 `csv:"confirm_p99_seconds"`

	SojournP50  *float64 `csv:"sojourn_p50_seconds"` // of the messages that were seen to be done in this second; nil without any, and in the warm-up
	SojournP99  *float64 `csv:"sojourn_p99_seconds"`
	ResponseP50 *float64 `csv:"response_p50_seconds"` // likewise, of the HTTP requests that ended
	ResponseP99 *float64 `csv:"response_p99_seconds"`
	Status2xx   *float64 `csv:"status_2xx"` // HTTP requests that ended in this second; nil for a load of messages
	Status3xx   *float64 `csv:"status_3xx"`
	Status4xx   *float64 `csv:"status_4xx"`
	Status5xx   *float64 `csv:"status_5xx"`
	StatusOther *float64 `csv:"status_other"` // a timeout, a broken or refused connection, a shed request, or a status beyond those above

	StormSmoothed *float64 `csv:"storm_smoothed_per_second"` // the retry storm size in this second; its maximum is Storm.SmoothedPerSecond
	OutboxPending *float64 `csv:"outbox_pending"`            // the most unconfirmed rows in this second; nil without an outbox

	// Unfinished counts the messages that are due, and neither finished, nor in a retry tier, nor in a running handler.
	// For a user's service, it is nil until the audit.
	Unfinished *float64 `csv:"unfinished"`

	// See ServerUsage.
	BrokerCores    *float64 `csv:"broker_cpu_cores"`
	DatabaseCores  *float64 `csv:"database_cpu_cores"`
	BrokerResident *float64 `csv:"broker_resident_bytes"`

	Classes []ClassRow // their columns follow, named by ClassPath
	Queues  []QueueRow // their columns come last, named by QueuePath
}

// ClassRow is the part of a Row that one message class has.
type ClassRow struct {
	OldestUnsettled *float64 `csv:"oldest_unsettled_seconds"`
	ConfirmP99      *float64 `csv:"confirm_p99_seconds"`
	StormSmoothed   *float64 `csv:"storm_smoothed_per_second"`
	Applied         *float64 `csv:"applied"`
	SojournP99      *float64 `csv:"sojourn_p99_seconds"`
	Unfinished      *float64 `csv:"unfinished"`
}

// QueueRow is the part of a Row that one item of topology.queues has.
type QueueRow struct {
	OldestUnsettled *float64 `csv:"oldest_unsettled_seconds"`
	Ready           *float64 `csv:"ready"` // in all of its queues
}

// SeriesColumns returns the columns that every series.csv has.
func SeriesColumns() []string { return columnNames[Row]("") }

// PartColumns returns the columns of Row.Classes and Row.Queues.
func PartColumns(classes, queues []string) (names []string) {
	for _, class := range classes {
		names = append(names, columnNames[ClassRow](ClassPath(class, ""))...)
	}
	for _, queue := range queues {
		names = append(names, columnNames[QueueRow](QueuePath(queue, ""))...)
	}
	return names
}

func columnNames[T any](prefix string) (names []string) {
	for f := range reflect.TypeFor[T]().Fields() {
		if name := f.Tag.Get("csv"); name != "" {
			names = append(names, prefix+name)
		}
	}
	return names
}

// SeriesWriter writes series.csv, one row per second. Each row is flushed, so that the series
// survives a crash. It is not safe for concurrent use. The caller closes the underlying file.
type SeriesWriter struct{ csv textfile.TableWriter }

// NewSeriesWriter writes the header. See PartColumns.
func NewSeriesWriter(w io.Writer, partColumns ...string) (*SeriesWriter, error) {
	s := &SeriesWriter{textfile.NewTableWriter(w)}
	if err := s.line(append(SeriesColumns(), partColumns...)); err != nil {
		return nil, err
	}
	return s, nil
}

// Write writes one row. The cells of the columns that were not measured stay empty.
func (s *SeriesWriter) Write(r Row, notMeasured ...string) error {
	cells := appendCells(nil, r, notMeasured)
	for _, class := range r.Classes {
		cells = appendCells(cells, class, notMeasured)
	}
	for _, queue := range r.Queues {
		cells = appendCells(cells, queue, notMeasured)
	}
	return s.line(cells)
}

func appendCells(cells []string, row any, notMeasured []string) []string {
	for f, v := range reflect.ValueOf(row).Fields() {
		switch name := f.Tag.Get("csv"); {
		case name == "":
		case slices.Contains(notMeasured, name):
			cells = append(cells, "")
		default:
			cells = append(cells, cell(v.Interface()))
		}
	}
	return cells
}

func (s *SeriesWriter) line(cells []string) error {
	if err := s.csv.Write(cells); err != nil {
		return err
	}
	s.csv.Flush()
	return s.csv.Error()
}

// cell formats a value. Floats are rounded to six decimals, without trailing zeros.
func cell(value any) string {
	const micro = 1e6
	switch x := value.(type) {
	case *float64:
		if x == nil {
			return ""
		}
		return cell(*x)
	case float64:
		return strconv.FormatFloat(math.Round(x*micro)/micro, 'f', -1, 64)
	default:
		return fmt.Sprint(x)
	}
}
