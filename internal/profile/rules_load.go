package profile

import (
	"fmt"
	"slices"
)

// checkShape checks each part of the load's shape, and that at least one part offers messages.
func checkShape(v *validator) {
	offers := len(v.Load.Shape) == 0
	for i, part := range v.Load.Shape {
		pathOf := func(key string) string { return fmt.Sprintf("load.shape.%d.%s", i, key) }
		switch part.Kind {
		case "steps":
			if len(part.Levels) == 0 {
				v.report(pathOf("levels"), "is required for steps")
			}
		case "spike":
			if part.At+part.Width > 1 {
				v.report(pathOf("width"), "the spike starts at %v and has width %v, so it ends after its part; want at + width of at most 1", part.At, part.Width)
			}
		case "sine":
			if part.Amplitude > part.Level {
				v.report(pathOf("amplitude"), "%v is above the level, which is %v: the rate would be negative", part.Amplitude, part.Level)
			}
		case PartReplay:
			v.checkReplay(&part, pathOf)
		}
		var def ShapePart
		setDefaults(&def, "load.shape.0")
		v.rejectOtherKeys(&part, &def, append(partKeys[part.Kind], "kind", "share"), fmt.Sprintf("load.shape.%d", i), "does not apply to "+part.Kind)
		offers = offers || part.offers()
	}
	if !offers {
		v.report("load.shape", "every part has level 0, so no message is offered")
	}
}

// partKeys lists the keys that each kind of part accepts in addition to kind and share.
var partKeys = map[string][]string{
	"flat": {"level"}, "ramp": {"from", "to"}, "steps": {"levels"}, "spike": {"level", "peak", "at", "width"},
	"sine": {"level", "amplitude", "cycles"}, PartReplay: {"file"},
}

// checkReplay checks a part of kind replay. pathOf returns the full path of one of its keys.
func (v *validator) checkReplay(p *ShapePart, pathOf func(key string) string) {
	if p.File == "" {
		v.report(pathOf("file"), "is required for replay: a CSV file of arrival times")
	}
	if v.Load.Arrivals != "constant" {
		v.report("load.arrivals", "%s does not apply to a replay, whose file sets the arrival times", v.Load.Arrivals)
	}
}

// offers reports whether the part has a level above 0 anywhere.
func (p *ShapePart) offers() bool {
	switch p.Kind {
	case "ramp":
		return p.From > 0 || p.To > 0
	case "steps":
		for _, level := range p.Levels {
			if level > 0 {
				return true
			}
		}
		return false
	case "spike":
		return p.Level > 0 || (p.Peak > 0 && p.Width > 0)
	case PartReplay: // depends on the file
		return true
	default:
		return p.Level > 0
	}
}

// checkSizes checks that a list of sizes is set exactly when the distribution is list.
func checkSizes(v *validator) {
	s := v.Load.Sizes
	if s.Distribution == "list" && len(s.List) == 0 {
		v.report("load.sizes.list", "is required for the distribution list")
	}
	if s.Distribution != "list" && len(s.List) > 0 {
		v.report("load.sizes.list", "does not apply to the distribution %s", s.Distribution)
	}
}

// checkIneffectiveKeys rejects values that have no effect given the other settings, since a user
// who sets a key expects an effect. Default values are accepted, because a saved profile lists
// every key.
func checkIneffectiveKeys(v *validator) {
	l := &v.Load
	mode := v.Publish.Mode
	v.reject(noEffect, []rejection{
		{"load.size", l.Size != 512 && l.Sizes.Distribution != "fixed", "load.sizes.distribution is " + l.Sizes.Distribution + ", and only fixed uses this key"},
		{"load.publishers", l.Publishers != 1 && mode != "direct", "publish.mode is " + mode + ", and only direct uses this key"},
		{"load.sku_draw.exponent", l.SKUDraw.Exponent != 1 && l.SKUDraw.Distribution != "zipf", "the distribution is " + l.SKUDraw.Distribution + ", and only zipf has an exponent"},
		{"load.hot_key_share", l.HotKeyShare > 0 && !v.RoutesByKey() && !v.Service.Configured(), "any worker can take any message here; a key chooses the worker in a Kafka consumer group, and with order.policy sharded"},
		{"inbox.events.relay", v.Inbox.Events.Relay == eventsOn && !v.NeedsDatabase(), "inbox.strategy is none, so there are no refusals"},
		{"inbox.events.kill_share", v.Inbox.Events.KillShare > 0 && !v.RelaysEvents(), "no relay runs: inbox.events.relay is " + v.Inbox.Events.Relay + ", and " + v.describeRefusals()},
		{"inbox.retention.policy", v.Inbox.Retention.Policy != RetainAll && !v.NeedsDatabase(), "inbox.strategy is none, so there is no inbox"},
		{"network.database_delay", v.Network.DatabaseDelay > 0 && !v.NeedsDatabase(), "inbox.strategy is none, so there is no database"},
		{"publish.replay.share", v.Publish.Replay.Share > 0 && mode != "direct", "publish.mode is " + mode + ", and only direct supports replays"},
		{"publish.kill_share", v.Publish.KillShare > 0 && mode == "direct", "publish.mode is direct, which has only one step"},
	})
}

// noEffect is the message prefix for a key that has no effect.
const noEffect = "has no effect: "

// reject reports each rejection that applies, with prefix before its message.
func (v *validator) reject(prefix string, rows []rejection) {
	for _, r := range rows {
		if r.applies && v.valid(r.key) {
			v.report(r.key, "%s%s", prefix, r.message)
		}
	}
}

// checkClosedMode rejects schedule settings in closed mode, and publish modes that have no confirm
// window of their own.
func checkClosedMode(v *validator) {
	if !v.Load.Closed() {
		return
	}
	v.reject("", []rejection{
		{"load.shape", len(v.Load.Shape) > 0, "does not apply to load.mode closed, which has no schedule"},
		{"load.arrivals", v.Load.Arrivals != "constant", v.Load.Arrivals + " does not apply to load.mode closed, which has no schedule"},
		{"publish.mode", v.Publish.Mode != "direct", v.Publish.Mode + " has no confirm window to keep full; load.mode closed needs direct"},
	})
}

// maxBacklog is the largest load.backlog: 50 GB on the broker at the default message size.
const maxBacklog = 100_000_000

// checkBacklog rejects settings with which a backlog cannot be published ahead of the consumers.
func checkBacklog(v *validator) {
	l := &v.Load
	backlog := l.TotalBacklog()
	if backlog == 0 {
		return
	}
	key := "load.backlog"
	if l.Backlog == 0 {
		key = classPath(slices.IndexFunc(l.Classes, func(c Class) bool { return c.Backlog > 0 })) + ".backlog"
	}
	limit := int64(v.Topology.MaxLength)
	v.reject("", []rejection{
		{key, v.Service.Configured() && len(v.Service.Command) == 0,
			"needs consumers that the run can stop, but this service is already running; set service.command, or remove " + key},
		{key, backlog > maxBacklog, "makes a backlog of more than 100 million messages in all; lower it"},
		{"load.mode", l.Closed(), "closed cannot follow " + key + "; use open, with load.rate 0 for no further load"},
		{"load.warmup", l.Warmup > 0, "must be 0s with " + key + ": the measured load starts with the consumers"},
		{"load.shape", l.BacklogOnly() && len(l.Shape) > 0, "has no effect with load.rate 0; set a rate for the load on top of the backlog"},
		{"publish.mode", v.Publish.Mode != "direct", v.Publish.Mode + " is not supported with " + key + "; use direct"},
		{"topology.max_length", limit > 0 && limit < backlog, fmt.Sprintf("a queue of %d messages cannot hold %s, which makes a backlog of %d", limit, key, backlog)},
	})
}
