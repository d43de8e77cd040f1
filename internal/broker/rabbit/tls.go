package rabbit

import (
	"cmp"

	"spillway/internal/broker/admin"
)

// TLS is the TLS configuration common to all drivers. It applies only to amqps and https addresses.
type TLS = admin.TLS

// ErrBadTLS is admin.ErrBadTLS.
var ErrBadTLS = admin.ErrBadTLS

// withURIDefaults fills unset fields from the URI's query parameters (cacertfile, certfile,
// keyfile, server_name_indication).
func withURIDefaults(t TLS, e endpoint) TLS {
	t.CAFile, t.ServerName = cmp.Or(t.CAFile, e.CACertFile), cmp.Or(t.ServerName, e.ServerName)
	if t.CertFile == "" && t.KeyFile == "" {
		t.CertFile, t.KeyFile = e.CertFile, e.KeyFile
	}
	return t
}
