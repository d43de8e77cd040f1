package commits

import (
	"context"
	"slices"

	"spillway/internal/observe/attribution"
	"spillway/internal/postgres/decoding"
)

// A fault should hit every code path of the service (see attribution.Path). This file tells it which paths are
// still unmet, that is, not hit yet.

// UnmetShapes returns the regular shapes besides the given ones, and the types of message without any.
func (o *Observer) UnmetShapes(met []attribution.Path) []attribution.Path {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.unmet(o.paths.Shapes(), met)
}

// UnmetTables is like UnmetShapes, for the tables at which writes have failed. A fault names the rare ones, but
// does not wait for them.
func (o *Observer) UnmetTables(failed []decoding.Failure) (regular, rare []attribution.Path) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var met []attribution.Path
	for _, f := range failed {
		met = append(met,
			attribution.Path{Type: attribution.AnyType, Writes: f.Table},
			attribution.Path{Type: o.paths.TypeOfFailure(f.Table, f.XID), Writes: f.Table})
	}
	rare = slices.DeleteFunc(o.paths.RareTables(), func(p attribution.Path) bool { return slices.Contains(met, p) })
	return o.unmet(o.paths.Tables(), met), rare
}

// UnmetTypes returns the types of which no message was seen to fail.
func (o *Observer) UnmetTypes() []attribution.Path {
	var met []attribution.Path
	for seq := range o.wiring.Messages.Span() {
		if o.wiring.Failed(seq) {
			met = append(met, attribution.Path{Type: o.wiring.TypeOf(seq)})
		}
	}
	return o.unmet(nil, met)
}

// unmet returns the paths that are not in met. If there are several types of message, a type that has no path counts
// as a path of its own.
func (o *Observer) unmet(paths, met []attribution.Path) []attribution.Path {
	types := o.cfg.Profile.Message.Versions
	for i := range types {
		if len(types) > 1 && !slices.ContainsFunc(paths, func(p attribution.Path) bool { return p.Type == i }) {
			paths = append(paths, attribution.Path{Type: i})
		}
	}
	return slices.DeleteFunc(paths, func(p attribution.Path) bool { return slices.Contains(met, p) })
}

// FailWrites makes some writes fail for each table that the service has written.
func (o *Observer) FailWrites(ctx context.Context, at decoding.Moment) (*decoding.Failures, error) {
	o.mu.Lock()
	tables := o.log.Tables()
	o.paths.Watch()
	o.mu.Unlock()
	spacing := decoding.TwoRows
	if p := o.cfg.Profile; len(p.Message.Versions) > 1 {
		spacing = decoding.EachBlock(len(p.Message.Versions), p.Load.Aggregates.Open)
	}
	return decoding.FailWrites(ctx, o.cfg.Reader.Pool, int(o.failures.Add(1)), tables, at, spacing)
}
