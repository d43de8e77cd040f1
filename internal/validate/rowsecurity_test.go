package validate

import (
	"slices"
	"strings"
	"testing"
)

func TestRowSecurity(t *testing.T) {
	t.Parallel()
	superuser := []Bypass{{Table: "accounts", Role: "admin", Privileged: true}}
	owner := []Bypass{{Table: "accounts", Quoted: "public.accounts", Role: "app"}}
	for want, e := range map[string]RowSecurity{
		"CREATE ROLE drill":                     {Bypasses: superuser, OwnServer: true},
		"give --postgres one":                   {Bypasses: superuser},
		"ALTER TABLE public.accounts FORCE ROW": {Bypasses: owner},
		"accounts and 2 other tables was not":   {Bypasses: slices.Repeat(owner, 5)},
	} {
		var f Findings
		f.RowSecurity(e)
		if all := f.All(); len(all) != 1 || !strings.Contains(all[0].Message(), want) {
			t.Errorf("got %+v, want one warning with %q", all, want)
		}
	}
}
