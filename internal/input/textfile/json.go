package textfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"math/big"
	"strconv"
)

// JSON is json.Unmarshal for a file that another program may have saved again: in another encoding, as Text takes them, or with whole numbers
// such as 12.0 and 1.2e1, which JSON does not tell from 12, and Go does.
func JSON(data []byte, into any) error {
	text, err := Bytes(data)
	if err != nil {
		return err
	}
	err = json.Unmarshal(text, into)
	if _, ok := errors.AsType[*json.UnmarshalTypeError](err); !ok {
		return err
	}
	numbers := json.NewDecoder(bytes.NewReader(text))
	numbers.UseNumber()
	var tree any
	if numbers.Decode(&tree) != nil {
		return err
	}
	whole, again := json.Marshal(wholeNumbers(tree))
	if again != nil {
		return err
	}
	return json.Unmarshal(whole, into)
}

// wholeNumbers writes each number without a fraction as Go reads integers.
func wholeNumbers(value any) any {
	switch value := value.(type) {
	case map[string]any:
		for key, below := range value {
			value[key] = wholeNumbers(below)
		}
	case []any:
		for i, item := range value {
			value[i] = wholeNumbers(item)
		}
	case json.Number:
		size, err := strconv.ParseFloat(value.String(), 64)
		if err != nil || size > 1<<64 || size < -1<<63 { // no integer of ours, and 1e999999999 would take all memory
			return value
		}
		if exact, ok := new(big.Rat).SetString(value.String()); ok && exact.IsInt() {
			return json.Number(exact.Num().String())
		}
	}
	return value
}
