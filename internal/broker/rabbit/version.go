package rabbit

import (
	"context"
	"fmt"

	"spillway/internal/broker"
)

// Oldest RabbitMQ with at-least-once dead-lettering and message TTL on quorum queues.
const (
	oldestMajor = 3
	oldestMinor = 10
)

const productRabbitMQ = "RabbitMQ"

// Server connects and returns the product and version from the server properties. For RabbitMQ
// older than 3.10 it also returns broker.ErrTooOld.
func (d *Driver) Server(ctx context.Context) (product, version string, err error) {
	c, err := d.dial(ctx, "spillway preflight")
	if err != nil {
		return "", "", err
	}
	product, _ = c.Properties["product"].(string)
	version, _ = c.Properties["version"].(string)
	if err := c.close(ctx); err != nil {
		return product, version, err
	}
	return product, version, checkVersion(product, version, c.endpoint)
}

func checkVersion(product, version string, e endpoint) error {
	major, minor, ok := MajorMinor(version)
	if product != productRabbitMQ || !ok {
		return nil // other products have their own version numbers
	}
	if major > oldestMajor || (major == oldestMajor && minor >= oldestMinor) {
		return nil
	}
	return fmt.Errorf("%w: %s is RabbitMQ %s, and at-least-once dead-lettering needs %d.%d or later: upgrade it, or give another address",
		broker.ErrTooOld, e, version, oldestMajor, oldestMinor)
}

// MajorMinor parses the first two numbers of a version.
func MajorMinor(version string) (major, minor int, ok bool) {
	n, _ := fmt.Sscanf(version, "%d.%d", &major, &minor)
	return major, minor, n == 2
}
