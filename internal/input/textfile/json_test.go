package textfile

import "testing"

func TestJSON_resaved(t *testing.T) {
	t.Parallel()
	type file struct {
		Count int64
		Seed  uint64
		Share float64
	}
	want := file{12, 1<<64 - 1, 0.5}
	for name, text := range map[string]string{
		"as it was written":      `{"Count": 12, "Seed": 18446744073709551615, "Share": 0.5}`,
		"with a byte order mark": "\ufeff" + `{"Count": 12, "Seed": 18446744073709551615, "Share": 0.5}`,
		"with fractions":         `{"Count": 12.0, "Seed": 18446744073709551615.0, "Share": 0.50}`,
		"with exponents":         `{"Count": 1.2e1, "Seed": 18446744073709551615, "Share": 5e-1}`,
	} {
		var got file
		if err := JSON([]byte(text), &got); err != nil || got != want {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
	for _, text := range []string{`{"Count": 12.5}`, `{"Count": 1e999999999}`, `{"Count": 1e-999999999}`, `{"Count": "12"}`, `{`} {
		if err := JSON([]byte(text), new(file)); err == nil {
			t.Errorf("%s is taken", text)
		}
	}
}
