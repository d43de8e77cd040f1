package postgres_test

import (
	"testing"

	"spillway/internal/postgres"
)

func TestInDatabase(t *testing.T) {
	t.Parallel()
	for uri, want := range map[string]string{
		"postgres://u:p%2F@h:1/old?sslmode=disable": "postgres://u:p%2F@h:1/new?sslmode=disable",
		"postgres://u@h/?dbname=old":                "postgres://u@h/new",
		"postgres://u@h/old?options=-c%20a%3D1+2":   "postgres://u@h/new?options=-c%20a%3D1%2B2",
		"host=h dbname=old":                         "host=h dbname=old dbname=new",
	} {
		if got, err := postgres.InDatabase(uri, "new"); got != want || err != nil {
			t.Errorf("%s gives %s, %v", uri, got, err)
		}
	}
}
