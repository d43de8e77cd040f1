//go:build !linux

package rawio

// WriteNow writes nothing: the caller falls back to a blocking Write.
func (c *Conn) WriteNow([]byte) int { return 0 }

func (c *Conn) write(p []byte) (int, error) { return c.Conn.Write(p) }

func (c *Conn) read(p []byte) (int, error) { return c.Conn.Read(p) }
