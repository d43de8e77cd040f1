package envelope

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

func TestInstantsAreWrittenAsByTheLibraryAndReadBack(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		at := time.Date(random.IntN(10_200)-100, 1, random.IntN(366), 0, 0, random.IntN(86_400), random.IntN(1e9), time.FixedZone("", 3600))
		at = at.Truncate(time.Duration(math.Pow10(random.IntN(10))))
		want := at.UTC().Format(time.RFC3339Nano)
		if got := string(appendInstant([]byte("at "), at)); got != "at "+want {
			t.Fatalf("%s is written as %q", want, got)
		}
		year := at.UTC().Year()
		if got, ok := parseInstant(want); ok != (year >= 0 && year <= 9999) || ok && !got.Equal(at) {
			t.Fatalf("%s is read as %v (%t)", want, got, ok)
		}
	}
}

func TestAnInstantWithAnyByteChangedIsRefusedOrReadAsByTheLibrary(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"2024-02-29T23:59:59.123456789Z", "2000-10-31T20:00:00Z", "2026-01-01T00:00:00.5Z"} {
		for at := range len(text) {
			readAsByTheLibrary(t, text[:at]+text[at+1:])
			for c := range 256 {
				readAsByTheLibrary(t, text[:at]+string([]byte{byte(c)})+text[at+1:])
			}
		}
	}
}

func FuzzParseInstant(f *testing.F) {
	f.Add("2024-02-29T23:59:59.123456789Z")
	f.Fuzz(readAsByTheLibrary)
}

func readAsByTheLibrary(t *testing.T, text string) {
	t.Helper()
	var want time.Time
	err := want.UnmarshalText([]byte(text))
	if got, ok := parseInstant(text); ok && (err != nil || !got.Equal(want)) {
		t.Fatalf("%q is read as %v; the library says %v, %v", text, got, want, err)
	}
}
