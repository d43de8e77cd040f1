package admin

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
)

// TLS configures server verification and the client certificate. The zero value trusts the system's
// root certificates, presents no certificate, and expects the host name of the URI.
type TLS struct {
	CAFile     string // PEM; replaces the system's roots
	CertFile   string // PEM; client certificate, together with KeyFile
	KeyFile    string
	ServerName string // expected name and SNI, when it differs from the host of the address
}

// ErrBadTLS is wrapped for invalid TLS settings, such as a file that cannot be read or has no
// certificate.
var ErrBadTLS = errors.New("invalid TLS settings")

// IsSet reports whether any setting differs from the default.
func (t TLS) IsSet() bool { return t != TLS{} }

// Load reads the files. Clone the result for each connection.
func (t TLS) Load() (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: t.ServerName}
	if t.CAFile != "" {
		pem, err := os.ReadFile(t.CAFile)
		if err != nil {
			return nil, fmt.Errorf("%w: read the CA file: %w", ErrBadTLS, err)
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%w: no certificate in %s", ErrBadTLS, t.CAFile)
		}
	}
	if (t.CertFile == "") != (t.KeyFile == "") {
		return nil, fmt.Errorf("%w: a client certificate needs both a certificate file and a key file", ErrBadTLS)
	}
	if t.CertFile != "" {
		pair, err := tls.LoadX509KeyPair(t.CertFile, t.KeyFile)
		if err != nil {
			return nil, fmt.Errorf("%w: load the client certificate: %w", ErrBadTLS, err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}
