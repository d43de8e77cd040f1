package workers

// Again is the former name of RetryBy.
//
// Deprecated: Use RetryBy.
type Again = RetryBy

// Former names of the values of RetryBy.
//
// Deprecated: Use RetryByCopy, RetryByReject and RetryByNack.
const (
	AgainByCopy   = RetryByCopy
	AgainByReject = RetryByReject
	AgainByNack   = RetryByNack
)

// Patience is the former name of WaitLimits.
//
// Deprecated: Use WaitLimits.
type Patience = WaitLimits

// withDeprecated returns c with its deprecated fields set.
func (c Concurrency) withDeprecated() Concurrency {
	c.Least = c.Min
	c.Most = c.Max
	return c
}
