package frame

// TextOf returns the text of a header by its name, out of a content header, see Header.Raw; "" where there is none.
func TextOf(raw, name string) string {
	w := wanted{name: name}
	if err := new(Header).Read(raw, &w); err != nil {
		return ""
	}
	return w.text
}

// wanted is the text of one header.
type wanted struct{ name, text string }

// Text implements Sink.
func (w *wanted) Text(key, value string) {
	if key == w.name {
		w.text = value
	}
}

// Integer implements Sink.
func (*wanted) Integer(string, int64) {}
