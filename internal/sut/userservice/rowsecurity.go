package userservice

import (
	"context"

	"spillway/internal/postgres/decoding"
	"spillway/internal/sut"
	"spillway/internal/validate"
)

// readRowSecurity finds the tables whose row-level security policies the service bypasses. The service must still be
// running, since its sessions show its role.
func (ev *evidence) readRowSecurity(ctx context.Context) {
	if ev.work == nil || !ev.Profile.Service.UsesDatabase() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sut.StepTimeout)
	defer cancel()
	var err error
	for range 2 {
		if ev.bypasses, err = decoding.Bypasses(ctx, ev.service.db.Pool(), ev.work.Roles(ctx)); err == nil {
			return
		}
		ev.service.db.Pool().Reset() // a fault may have broken its connections
	}
	ev.Logf("row-level security was not checked: %v", err)
}

// reportRowSecurity warns of the bypassed policies of the tables that the service may have written.
func (d *diagnoser) reportRowSecurity(f *validate.Findings) {
	e := validate.RowSecurity{OwnServer: d.OwnDatabase}
	for _, b := range d.evidence.bypasses {
		if d.evidence.commits.MayHaveWritten(b.Table) {
			e.Bypasses = append(e.Bypasses, validate.Bypass(b))
		}
	}
	f.RowSecurity(e)
}
