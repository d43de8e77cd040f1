package process

import "testing"

func TestCheckout_Redirect(t *testing.T) {
	t.Parallel()
	c := NewCheckout("/copy", ".", "/app", "/home/me/link")
	for text, want := range map[string]string{
		"/app": "/copy", "/app/app/main": "/copy/app/main", "--path=/app:/app/lib:/usr/app": "--path=/copy:/copy/lib:/usr/app",
		"cd /home/me/link && exec '/app/x'": "cd /copy && exec '/copy/x'", "file:///app/x": "file:///copy/x",
		"/apple": "/apple", "/app-2/x": "/app-2/x", "./app": "./app", "postgres://db:5432/app": "postgres://db:5432/app",
	} {
		if got := c.Redirect(text); got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}
