package cli

import (
	"errors"
	"strconv"
	"strings"
)

// ratioFlag is a flag value such as 5% or 0.05.
type ratioFlag float64

func (f *ratioFlag) String() string { return strconv.FormatFloat(100*float64(*f), 'f', -1, 64) + "%" }
func (f *ratioFlag) Type() string   { return "ratio" }

var errRatio = errors.New("want a percentage or ratio such as 5% or 0.05")

func (f *ratioFlag) Set(text string) error {
	number, percent := strings.CutSuffix(strings.TrimSpace(text), "%")
	x, err := strconv.ParseFloat(number, 64)
	if percent {
		x /= 100
	}
	if err != nil || !(x >= 0 && x <= 1) {
		return errRatio
	}
	*f = ratioFlag(x)
	return nil
}
