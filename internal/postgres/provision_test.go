package postgres_test

import (
	"testing"

	"spillway/internal/postgres"
)

func TestSKU(t *testing.T) {
	t.Parallel()
	if a, b := postgres.SKU(123), postgres.SKU(12345678); a != "SKU-000123" || b != "SKU-12345678" {
		t.Errorf("names are %s and %s", a, b)
	}
}
