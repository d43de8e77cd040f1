package profile

import "testing"

func TestCompactBodies_refuseWhatNeedsAWholeOne(t *testing.T) {
	t.Parallel()
	const load = "name: a\nload:\n  rate: 100\n  duration: 20s\n"
	needs := map[string]string{
		"  bad: [{kind: bad-json, share: 0.1}]":          "load.bad: needs a whole body, and load.size is 479; raise that to 480",
		"  schemas: {v2: 0.1}":                           "load.schemas: needs a whole body",
		"  aggregates: {versions: 2}":                    "load.aggregates.versions: needs a whole body",
		"effect: {kind: command, command: [./a]}":        "effect.command: needs a whole body",
		"effect: {kind: http, url: 'http://127.0.0.1/'}": "effect.url: needs a whole body",
	}
	refused(t, load+"  size: 479\n", needs)
	for text := range needs {
		parseText(t, load+"  size: 480\n"+text+"\n")
	}
	parseText(t, load+"  size: 12\n")
	refused(t, load, map[string]string{"  size: 11": "load.size"})
}

func TestConfirmWindow_limitsTheBytesInFlight(t *testing.T) {
	t.Parallel()
	const load = "name: a\nload: {rate: 100, duration: 20s, "
	refused(t, load, map[string]string{
		"confirm_window: 32769}":                                 "load.confirm_window",
		"confirm_window: 32768, size: 32769}":                    "exceed the limit of 1 GiB in flight; want at most 32767",
		"confirm_window: 32768, size: 32768, publishers: 2}":     "want at most 16384",
		"confirm_window: 32768, sizes: {distribution: uniform}}": "bodies of 65536 bytes",
		"confirm_window: 1001, size: 1MiB, publishers: 100}":     "want at most 1000",
	})
	parseText(t, load+"confirm_window: 32768, size: 32768}\n")
	parseText(t, load+"confirm_window: 1000, size: 1MiB, publishers: 100}\n")
}
