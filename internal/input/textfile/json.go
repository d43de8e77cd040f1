package textfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"math/big"
	"strconv"
)

// JSON is json.Unmarshal for a file that another program may have re-saved: in any encoding that
// Text accepts, or with integers written as 12.0 or 1.2e1, which are equal to 12 in JSON but which
// Go rejects for integer fields.
func JSON(data []byte, into any) error {
	text, err := Bytes(data)
	if err != nil {
		return err
	}
	err = json.Unmarshal(text, into)
	if _, ok := errors.AsType[*json.UnmarshalTypeError](err); !ok {
		return err
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var tree any
	if decoder.Decode(&tree) != nil {
		return err
	}
	normalised, marshalErr := json.Marshal(normaliseIntegers(tree))
	if marshalErr != nil {
		return err
	}
	return json.Unmarshal(normalised, into)
}

// normaliseIntegers rewrites each integral number in the form that Go parses as an integer.
func normaliseIntegers(value any) any {
	switch value := value.(type) {
	case map[string]any:
		for key, field := range value {
			value[key] = normaliseIntegers(field)
		}
	case []any:
		for i, item := range value {
			value[i] = normaliseIntegers(item)
		}
	case json.Number:
		approx, err := strconv.ParseFloat(value.String(), 64)
		if err != nil || approx > 1<<64 || approx < -1<<63 { // out of range; 1e999999999 would exhaust memory
			return value
		}
		if exact, ok := new(big.Rat).SetString(value.String()); ok && exact.IsInt() {
			return json.Number(exact.Num().String())
		}
	}
	return value
}
