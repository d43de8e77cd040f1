//go:build servers

package decoding_test

import (
	"slices"
	"testing"

	"spillway/internal/postgres"
	"spillway/internal/postgres/decoding"
	"spillway/internal/testutil/must"
)

func TestBypasses(t *testing.T) {
	t.Parallel()
	c := database(t, `create table plain (); create table enabled (); create table forced ();
		alter table enabled enable row level security; alter table forced enable row level security, force row level security`)
	role := func(suffix, options string) uint32 {
		name := c.Slot + suffix
		exec(t, c.Pool, "create role "+name+" "+options, "comment on role "+name+" is '"+postgres.RoleMark(c.Slot)+"'")
		var oid uint32
		must.Do(t, c.Pool.QueryRow(t.Context(), "select oid from pg_roles where rolname = $1", name).Scan(&oid))
		return oid
	}
	owner := role("_owner", "")
	member := role("_member", "in role "+c.Slot+"_owner")
	exempt := role("_exempt", "bypassrls")
	ordinary := role("_ordinary", "")
	exec(t, c.Pool, "alter table enabled owner to "+c.Slot+"_owner", "alter table forced owner to "+c.Slot+"_owner")
	for name, row := range map[string]struct {
		roles []uint32
		want  []string
	}{
		"the pool's superuser":   {nil, []string{"enabled", "forced"}},
		"BYPASSRLS":              {[]uint32{exempt}, []string{"enabled", "forced"}},
		"the owner":              {[]uint32{owner}, []string{"enabled"}},
		"a member of the owner":  {[]uint32{member}, []string{"enabled"}},
		"an ordinary role":       {[]uint32{ordinary}, nil},
		"SET ROLE to such a one": {[]uint32{exempt, ordinary}, nil},
	} {
		var got []string
		for _, b := range must.Get(decoding.Bypasses(t.Context(), c.Pool, row.roles))(t) {
			got = append(got, b.Table)
		}
		if !slices.Equal(got, row.want) {
			t.Errorf("%s: %v, want %v", name, got, row.want)
		}
	}
}
