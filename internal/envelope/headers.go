package envelope

import (
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Header names on the wire.
const (
	headerRun                = "x-run"
	headerInstance           = "x-instance"
	headerSeq                = "x-seq"
	headerScheduledAt        = "x-scheduled-at"
	headerSentAt             = "x-sent-at"
	headerRetryAttempt       = "x-retry-attempt"
	headerTraceParent        = "traceparent"
	headerErrorClass         = "x-error-class"
	headerLastError          = "x-last-error"
	headerFirstFailedAt      = "x-first-failed-at"
	headerOriginalExchange   = "x-original-exchange"
	headerOriginalRoutingKey = "x-original-routing-key"
	headerSchemaVersion      = "x-schema-version"
	headerProducer           = "x-producer"
	headerWorkerVersion      = "x-worker-version"
	headerRedrivenAt         = "x-redriven-at"
	headerDeadline           = "x-deadline"
	headerRetriedAt          = "x-retried-at"
	headerRetryDelay         = "x-retry-delay"
	headerWaitingSince       = "x-waiting-since"
	headerDeliveryCount      = "x-delivery-count" // set by the broker
	headerAcquiredCount      = "x-acquired-count" // set by the broker
)

// IsReserved reports whether a header belongs to spillway or to the broker, including the routing
// headers CC and BCC. A copy of the message does not inherit these; all other headers belong to the
// producer.
func IsReserved(key string) bool {
	switch key {
	case headerRun, headerInstance, headerSeq, headerScheduledAt, headerSentAt, headerRetryAttempt, headerTraceParent, headerErrorClass, headerLastError,
		headerFirstFailedAt, headerOriginalExchange, headerOriginalRoutingKey, headerSchemaVersion, headerProducer, headerWorkerVersion, headerRedrivenAt,
		headerDeadline, headerRetriedAt, headerRetryDelay, headerWaitingSince, "CC", "BCC":
		return true
	default:
		return IsSetByBroker(key)
	}
}

// IsSetByBroker reports whether the broker sets a header to record a message's history.
func IsSetByBroker(key string) bool {
	switch key {
	case headerDeliveryCount, headerAcquiredCount, "x-death":
		return true
	default:
		return strings.HasPrefix(key, "x-first-death-") || strings.HasPrefix(key, "x-last-death-")
	}
}

// MaxErrorRunes limits the error text that a message carries. Longer text is truncated.
const MaxErrorRunes = 512

// maxRetries limits the retry count read from a header, so that a foreign value cannot overflow
// Attempt.
const maxRetries = 1<<31 - 2

// NoSeq is the sequence number of a message that has none.
const NoSeq int64 = -1

// Headers is the metadata of a message other than its properties. Times are microseconds since the
// Unix epoch; 0 means absent.
type Headers struct {
	Run         string
	Instance    int
	Seq         int64 // NoSeq when absent
	ScheduledAt int64 // when the message was due
	SentAt      int64 // when this copy was first written to the broker
	Retries     int   // retries so far; absent is 0, and the attempt is Retries + 1
	TraceParent string
	RedrivenAt  int64 // when the message was moved back from the parking queue, which resets its retry budget
	Deadline    int64 // when the producer's TTL ends; kept across retries as a business deadline
	RetriedAt   int64 // when this copy was written to its retry queue
	RetryDelay  int64 // the TTL of that retry queue, in microseconds
	// WaitingSince is when the message was first deferred to wait for earlier versions of its
	// order; 0 if it is not waiting.
	WaitingSince int64
	Failure      Failure // zero until the first failure
}

// Failure is the failure history of a message.
type Failure struct {
	Class              string
	LastError          string // at most MaxErrorRunes runes
	FirstFailedAt      int64
	OriginalExchange   string
	OriginalRoutingKey string // the key before the first retry changed it
	SchemaVersion      int
	Producer           string
	WorkerVersion      string
}

// Attempt returns the 1-based attempt number of a delivery. It ignores x-death, which the broker
// does not update for republished messages.
func (h *Headers) Attempt() int { return h.Retries + 1 }

// HeaderWriter receives the entries of a header table.
type HeaderWriter interface {
	Text(key, value string)
	Integer(key string, value int64)
}

// Write writes every header that is present to w.
func (h *Headers) Write(w HeaderWriter) {
	writeText(w, headerRun, h.Run)
	if h.Seq != NoSeq {
		w.Integer(headerSeq, h.Seq)
		w.Integer(headerInstance, int64(h.Instance))
	}
	writeInteger(w, headerScheduledAt, h.ScheduledAt)
	writeInteger(w, headerSentAt, h.SentAt)
	writeInteger(w, headerRetryAttempt, int64(h.Retries))
	writeText(w, headerTraceParent, h.TraceParent)
	writeInteger(w, headerRedrivenAt, h.RedrivenAt)
	writeInteger(w, headerDeadline, h.Deadline)
	writeInteger(w, headerRetriedAt, h.RetriedAt)
	writeInteger(w, headerRetryDelay, h.RetryDelay)
	writeInteger(w, headerWaitingSince, h.WaitingSince)
	h.Failure.write(w)
}

func (f *Failure) write(w HeaderWriter) {
	writeText(w, headerErrorClass, f.Class)
	if f.LastError != "" {
		w.Text(headerLastError, CutRunes(f.LastError, MaxErrorRunes))
	}
	writeInteger(w, headerFirstFailedAt, f.FirstFailedAt)
	writeText(w, headerOriginalExchange, f.OriginalExchange)
	writeText(w, headerOriginalRoutingKey, f.OriginalRoutingKey)
	writeInteger(w, headerSchemaVersion, int64(f.SchemaVersion))
	writeText(w, headerProducer, f.Producer)
	writeText(w, headerWorkerVersion, f.WorkerVersion)
}

func writeText(w HeaderWriter, key, value string) {
	if value != "" {
		w.Text(key, value)
	}
}

func writeInteger(w HeaderWriter, key string, value int64) {
	if value != 0 {
		w.Integer(key, value)
	}
}

// HeaderReader builds Headers from the entries of a header table. It implements HeaderWriter,
// through which it receives the entries in any order. Unknown keys and values of the wrong type
// count as absent, so that a foreign message cannot stop a worker. The zero value is ready to use.
type HeaderReader struct {
	headers Headers
	hasSeq  bool // x-seq was present; 0 is a valid sequence number
	// DeliveryCount is the number of earlier failed deliveries, which quorum queues report in a
	// header.
	DeliveryCount int
	// AcquiredCount is the number of earlier deliveries with any result (RabbitMQ 4.3 and later).
	AcquiredCount int
}

// Headers returns what was read.
func (r *HeaderReader) Headers() Headers {
	if !r.hasSeq {
		r.headers.Seq = NoSeq
	}
	return r.headers
}

// Text implements HeaderWriter. It stores the value if key is one of spillway's text headers.
func (r *HeaderReader) Text(key, value string) {
	h := &r.headers
	f := &r.headers.Failure
	switch key {
	case headerRun:
		h.Run = value
	case headerTraceParent:
		h.TraceParent = value
	case headerErrorClass:
		f.Class = value
	case headerLastError:
		f.LastError = value
	case headerOriginalExchange:
		f.OriginalExchange = value
	case headerOriginalRoutingKey:
		f.OriginalRoutingKey = value
	case headerProducer:
		f.Producer = value
	case headerWorkerVersion:
		f.WorkerVersion = value
	}
}

// Integer implements HeaderWriter. It stores the value if key is a known integer header.
func (r *HeaderReader) Integer(key string, value int64) {
	h := &r.headers
	switch key {
	case headerSeq:
		h.Seq = value
		r.hasSeq = true
	case headerInstance:
		h.Instance = int(value)
	case headerScheduledAt:
		h.ScheduledAt = value
	case headerSentAt:
		h.SentAt = value
	case headerRetryAttempt:
		h.Retries = int(min(max(0, value), maxRetries))
	case headerRedrivenAt:
		h.RedrivenAt = value
	case headerDeadline:
		h.Deadline = value
	case headerRetriedAt:
		h.RetriedAt = value
	case headerRetryDelay:
		h.RetryDelay = value
	case headerWaitingSince:
		h.WaitingSince = value
	case headerFirstFailedAt:
		h.Failure.FirstFailedAt = value
	case headerSchemaVersion:
		h.Failure.SchemaVersion = int(value)
	case headerDeliveryCount:
		r.DeliveryCount = int(value)
	case headerAcquiredCount:
		r.AcquiredCount = int(value)
	}
}

// Parse reads a header whose value is encoded as a string, whatever its type, and reports whether
// it is reserved (see IsReserved).
func (r *HeaderReader) Parse(key, value string) (reserved bool) {
	if !IsReserved(key) {
		return false
	}
	r.Text(key, value)
	if strings.LastIndexByte(value, '-') > 0 {
		return true // not a number but a run or trace id: skip ParseInt, which would allocate for its error
	}
	if n, err := strconv.ParseInt(value, 10, 64); err == nil {
		r.Integer(key, n)
	}
	return true
}

// ParseHeaders reads a client library's header table. Values of unsupported types count as absent.
func ParseHeaders(t map[string]any) Headers {
	var r HeaderReader
	for key, value := range t {
		switch v := value.(type) {
		case string:
			r.Text(key, v)
		case []byte:
			r.Text(key, string(v))
		default:
			if n, ok := integer(v); ok {
				r.Integer(key, n)
			}
		}
	}
	return r.Headers()
}

func integer(value any) (n int64, ok bool) {
	if at, isTime := value.(time.Time); isTime {
		return at.UnixMicro(), true
	}
	switch v := reflect.ValueOf(value); {
	case v.CanInt():
		return v.Int(), true
	case v.CanUint():
		return int64(v.Uint()), true
	default:
		return 0, false
	}
}

// CutRunes truncates s to at most n runes and replaces invalid UTF-8, which a broker may reject in
// a header.
func CutRunes(s string, n int) string {
	if len(s) <= n && utf8.ValidString(s) {
		return s
	}
	runes := []rune(s)
	return string(runes[:min(n, len(runes))])
}

// HeaderRedrivenAt is the one header that a redrive (moving parked messages back to the work queue)
// adds to a foreign message; see Headers.Foreign.
const HeaderRedrivenAt = headerRedrivenAt

// minMicros is September 2001 in microseconds since the Unix epoch. A current time in seconds or
// milliseconds is below it, and one in nanoseconds is above maxMicros.
const minMicros, maxMicros = 1e15, 1e16

// IsMicros reports whether n is a plausible current time in microseconds. Other producers use the
// same header names with other units.
func IsMicros(n int64) bool { return n >= minMicros && n < maxMicros }

// Foreign reports whether the headers come from neither spillway's load generator nor its workers.
// Header names alone do not show that, since many are common.
func (h *Headers) Foreign() bool {
	generated := h.Run != "" && h.Seq != NoSeq && IsMicros(h.ScheduledAt)
	return !generated && !h.Republished()
}

// Republished reports whether one of spillway's workers published this copy, to retry or park it.
func (h *Headers) Republished() bool {
	return h.Failure.Class != "" && IsMicros(h.Failure.FirstFailedAt) && IsMicros(h.RetriedAt)
}

// IsDeliveryCount reports whether a header counts the deliveries from one queue. The broker adds it
// to a delivery; it is not part of the message.
func IsDeliveryCount(key string) bool {
	return key == headerDeliveryCount || key == headerAcquiredCount
}
