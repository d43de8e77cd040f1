package cli

import (
	"errors"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"spillway/internal/profile"
)

// quantityFlag lets a flag with a number, or a list of them, take the suffixes of a quantity, as a profile does.
type quantityFlag struct {
	pflag.Value

	quantity profile.Quantity
	typed    string // the value, if it has a suffix
}

// acceptSuffixes makes numeric flags take the suffixes of a quantity.
func acceptSuffixes(flags *pflag.FlagSet, q profile.Quantity, names ...string) {
	for _, name := range names {
		f := flags.Lookup(name)
		f.Value = &quantityFlag{Value: f.Value, quantity: q}
	}
}

func (f *quantityFlag) Set(text string) error {
	f.typed = ""
	if f.Value.Set(text) == nil {
		return nil
	}

	numbers := strings.Split(text, ",")
	for i, number := range numbers {
		x, err := f.quantity.Parse(number)
		if err != nil {
			return err
		}
		numbers[i] = plainNumber(x)
	}
	if f.Value.Set(strings.Join(numbers, ",")) != nil {
		return errors.New(strconv.Quote(text) + " is not " + f.quantity.Examples())
	}
	if !strings.HasSuffix(f.Type(), "Slice") {
		f.typed = text
	}
	return nil
}

// String implements pflag.Value. A suggested command repeats 1M/day as it was typed.
func (f *quantityFlag) String() string {
	if f.typed != "" {
		return f.typed
	}
	return f.Value.String()
}

// ratioFlag is a flag value such as 5% or 0.05.
type ratioFlag float64

func (f *ratioFlag) String() string { return strconv.FormatFloat(100*float64(*f), 'f', -1, 64) + "%" }
func (f *ratioFlag) Type() string   { return "ratio" }

var errRatio = errors.New("want a percentage or ratio such as 5% or 0.05")

func (f *ratioFlag) Set(text string) error {
	x, err := profile.Fraction.Parse(text)
	if err != nil || x < 0 || x > 1 {
		return errRatio
	}
	*f = ratioFlag(x)
	return nil
}
