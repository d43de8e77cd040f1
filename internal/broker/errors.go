package broker

import "errors"

var (
	// ErrClosed is returned by calls on a Publisher or Consumer whose connection has ended.
	ErrClosed = errors.New("the channel is closed")
	// ErrConsumerCancelled is a consumer's Err after the broker cancelled it, because its queue was
	// deleted or the consumer timeout expired. RabbitMQ 4.3 leaves the channel open after such a
	// cancel, and a late ack would reactivate a consumer whose deliveries are no longer read.
	ErrConsumerCancelled = errors.New("the broker cancelled the consumer")
	// ErrBadPrefetch is returned for a prefetch outside 1 to MaxPrefetch.
	ErrBadPrefetch = errors.New("the prefetch is out of range")
	// ErrUnreachable is returned when a connection is refused or times out, or the host name does
	// not resolve.
	ErrUnreachable = errors.New("the broker cannot be reached")
	// ErrLoginRefused is returned when the broker rejects the credentials or the virtual host.
	ErrLoginRefused = errors.New("the broker refused the login")
	// ErrPermissionDenied is returned when the user lacks a permission that the run needs.
	ErrPermissionDenied = errors.New("the broker user lacks a permission")
	// ErrUnavailable is returned when this broker or this machine cannot provide what a profile
	// asks for.
	ErrUnavailable = errors.New("not available here")
	// ErrTooLarge is returned for a message that exceeds a limit of the broker.
	ErrTooLarge = errors.New("too large")
	// ErrUnsafeCopy is returned for a message whose copy would lose a property, reach other queues,
	// or be discarded.
	ErrUnsafeCopy = errors.New("cannot be redriven safely")
	// ErrUnsafeRead is returned for a queue that may give up a message because it was read.
	ErrUnsafeRead = errors.New("cannot be read safely")
	// ErrTooOld is returned for a broker older than the minimum version that the topology needs.
	ErrTooOld = errors.New("the broker is too old")
)
