package solve

import (
	"math"
	"slices"

	"spillway/internal/model"
)

// sizer finds the smallest sizes of one design. Each item, such as a queue, has a size, such as its number of workers. It
// moves all items in each simulation, since the evidence says which of them is too small.
type sizer struct {
	ranges []Range
	judge  func(sizes []int) (*model.Verdict, error)
}

// The evidence about several items varies by chance, so a sizing has limits. One item needs at most two steps for each bit of its range.
const (
	maxSizes  = 40
	maxStalls = 3
)

// smallest searches outwards from some sizes, and then bisects. The outcome has no design and no handlers yet.
func (z *sizer) smallest(sizes []int) (*Outcome, error) {
	brackets := newBrackets(z.ranges)
	best := &Outcome{}
	var ofSmaller []model.Miss
	var progress progress
	for range maxSizes {
		v, err := z.judge(sizes)
		if err != nil {
			return nil, err
		}

		o := outcomeAt(sizes, v)
		short := z.shortItems(o, best)
		if len(short) > 0 {
			ofSmaller = o.obstacle
		}
		if o.rank() > best.rank() || (o.IsMet && o.rank() == best.rank() && len(short) == 0) {
			best = o
		}
		progress.add(o)
		if !best.IsMet && z.isDeadEnd(o, short) {
			return o, nil
		}

		next := nextSizes(brackets, sizes, short, best.IsMet)
		if slices.Equal(next, sizes) || (!best.IsMet && progress.stalls == maxStalls) {
			break
		}
		sizes = next
	}

	if !best.IsMet {
		return progress.nearest, nil
	}
	if best.HasMargin() {
		best.obstacle = ofSmaller
	}
	return best, nil
}

// stopAtPeak ends the range at the first peak that no larger size beats, since a bisection could step over it. It returns
// the sizes to start from.
func (z *sizer) stopAtPeak(start []int) ([]int, error) {
	r := z.ranges[0]
	peaks := slices.DeleteFunc(slices.Clone(r.Peaks), func(size int) bool { return size < r.Least || size >= r.Most })
	if len(peaks) == 0 {
		return start, nil
	}

	best := &Outcome{Sizes: []int{r.Most}}
	for _, size := range append(peaks, r.Most) {
		v, err := z.judge([]int{size})
		if err != nil {
			return nil, err
		}
		if o := outcomeAt([]int{size}, v); o.rank() > best.rank() {
			best = o
		}
		if best.HasMargin() {
			break
		}
	}
	z.ranges = upTo(z.ranges, best.Sizes)
	return []int{min(start[0], best.Sizes[0])}, nil
}

// nextSizes moves each item within its bracket. None shrinks while another is short, unless some sizes were enough for all.
func nextSizes(brackets []bracket, sizes, short []int, wasMet bool) []int {
	next := slices.Clone(sizes)
	for i := range next {
		if isShort := slices.Contains(short, i); isShort || wasMet || len(short) == 0 {
			next[i] = brackets[i].next(sizes[i], isShort)
		}
	}
	return next
}

// progress follows the failures of a sizing.
type progress struct {
	nearest *Outcome // to its limits; the latest of equal ones
	stalls  int      // the failures that came hardly nearer than earlier ones
}

func (p *progress) add(o *Outcome) {
	const nearer = 0.98
	now := excess(o.obstacle)
	lowest := math.Inf(1)
	if p.nearest != nil {
		lowest = excess(p.nearest.obstacle)
	}

	// A miss that only lacks handlers is no stall, since the doubling steps soon end it or reach the largest size.
	endsAtLargestSize := len(beyondHandlers(o.obstacle)) == 0 && (len(o.Sizes) == 1 || math.IsInf(now, 1))
	if now >= nearer*lowest && !endsAtLargestSize {
		p.stalls++
	}
	if now <= lowest {
		p.nearest = o
	}
}

func outcomeAt(sizes []int, v *model.Verdict) *Outcome {
	o := &Outcome{Sizes: sizes, IsMet: v.IsMet(), obstacle: v.Misses, isSimulated: v.IsSimulated}
	if o.IsMet {
		o.MarginMisses = v.MarginMisses
		o.obstacle = v.MarginMisses
	}
	return o
}

// rank is higher for the better of two outcomes, whatever they cost.
func (o *Outcome) rank() int {
	switch {
	case o.HasMargin():
		return 2
	case o.IsMet:
		return 1
	default:
		return 0
	}
}

// shortItems returns the items that are too small. Settings without the whole margin get all of it that handlers can buy.
func (z *sizer) shortItems(o, best *Outcome) []int {
	switch {
	case o.rank() < best.rank(): // other sizes did better, so any miss comes from these
		if items := model.ItemsWhere(func(model.Evidence) bool { return true }, o.obstacle...); len(items) > 0 {
			return items
		}
		return model.Indexes(len(o.Sizes))
	case o.IsMet:
		return raisable(model.ItemsWhere(model.Evidence.WaitsForAHandler, o.obstacle...), o.Sizes, z.ranges)
	default:
		return model.ItemsWhere(model.Evidence.LacksHandlers, o.obstacle...)
	}
}

// isDeadEnd reports whether a failure stays at any sizes.
func (z *sizer) isDeadEnd(o *Outcome, short []int) bool {
	if len(short) == 0 { // a miss may come from too many handlers, as a retry storm does
		return slices.ContainsFunc(o.obstacle, func(m model.Miss) bool { return len(model.ItemsWhere(model.Evidence.MayHaveTooManyHandlers, m)) == 0 })
	}

	// Parked messages may not stay, since more handlers change which messages fail.
	needsRemedy := slices.ContainsFunc(beyondHandlers(o.obstacle), func(m model.Miss) bool { return m.Concern() != model.AboutParking })
	return needsRemedy || len(raisable(short, o.Sizes, z.ranges)) == 0
}

// raisable returns those of some items that are below their largest size.
func raisable(items, sizes []int, ranges []Range) []int {
	return slices.DeleteFunc(slices.Clone(items), func(i int) bool { return sizes[i] >= ranges[i].Most })
}

// bracket encloses the smallest size of one item.
type bracket struct {
	Range

	tooSmall int
	enough   int // 0 until a size was
	step     int // it doubles until both ends are known
}

func newBrackets(ranges []Range) (brackets []bracket) {
	const firstSteps = 16
	for _, r := range ranges {
		brackets = append(brackets, bracket{Range: r, tooSmall: r.Least - 1, step: max(1, (r.Most-r.Least)/firstSteps)})
	}
	return brackets
}

// next returns the size to try after another. That is the same size once the search is over.
func (b *bracket) next(size int, isShort bool) int {
	switch {
	case !isShort:
		b.enough = size
	case size == b.enough: // it was enough only beside other sizes of the other items
		*b = bracket{Range: b.Range, tooSmall: size, step: 1 + size/20}
	default:
		b.tooSmall = size
	}

	step := b.step
	b.step = min(2*step, b.Most)
	switch {
	case b.enough == 0:
		return min(b.Most, size+step)
	case b.tooSmall < b.Least && b.enough-step > b.Least:
		return b.enough - step
	default:
		return (b.tooSmall + b.enough + 1) / 2
	}
}
