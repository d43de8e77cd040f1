package result

// Errors groups the errors of a run by text, most frequent first.
type Errors struct {
	Handlers []ErrorCount `json:"handlers"`
}

// ErrorCount is the number of handler failures with one error.
type ErrorCount struct {
	Text  string `json:"text"`  // with secrets masked; "" stands for all errors of the class that are not listed
	Class string `json:"class"` // transient, permanent or unknown
	Count int64  `json:"count"` // attempts, warm-up included
}
