package userservice

import (
	"context"

	"spillway/internal/postgres/decoding"
	"spillway/internal/sut"
	"spillway/internal/validate"
)

// readRowSecurity finds the tables whose policies do not apply to the service. That must still be running, since
// its sessions show its role.
func (u *System) readRowSecurity(ctx context.Context) {
	if u.work == nil || !u.Profile.Service.UsesDatabase() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sut.StepTimeout)
	defer cancel()
	var err error
	for range 2 {
		if u.bypasses, err = decoding.Bypasses(ctx, u.db.Pool(), u.work.Roles(ctx)); err == nil {
			return
		}
		u.db.Pool().Reset() // a fault may have broken its connections
	}
	u.Logf("row-level security was not checked: %v", err)
}

// reportRowSecurity warns of the bypassed policies of the tables that the service may have written.
func (u *System) reportRowSecurity(f *validate.Findings) {
	e := validate.RowSecurity{OwnServer: u.OwnDatabase}
	for _, b := range u.bypasses {
		if u.commits.MayHaveWritten(b.Table) {
			e.Bypasses = append(e.Bypasses, validate.Bypass(b))
		}
	}
	f.RowSecurity(e)
}
