package queueing

import (
	"errors"
	"fmt"
	"math"
)

// Errors of FitUSL.
var (
	// ErrFewPoints is returned when there are fewer than MinPoints different levels of concurrency.
	ErrFewPoints = errors.New("too few levels of concurrency to fit the scalability law")
	// ErrBadPoint is returned for a point whose concurrency or throughput is not positive.
	ErrBadPoint = errors.New("a point of a sweep needs concurrency and throughput above 0")
)

// MinPoints is the number of distinct concurrency levels that a fit needs. A three-parameter curve
// fits any three points exactly.
const MinPoints = 4

// Point is the throughput measured at one concurrency.
type Point struct {
	Concurrency float64 // busy handlers
	Throughput  float64 // messages per second
}

// USL is the Universal Scalability Law, which models the throughput of handlers that share a
// resource.
//
//	X(N) = γ N / (1 + α (N - 1) + β N (N - 1))
//
//	N  handlers                             γ  throughput of one handler, messages per second
//	α  contention: the serialised fraction  β  coherence: the cost per pair of handlers
//
// (N. J. Gunther, Guerrilla Capacity Planning, 2007, chapter 4.)
type USL struct {
	Single     float64 // γ, the throughput of a single handler
	Contention float64 // α
	Coherence  float64 // β
}

// Throughput returns X(n), in messages per second.
func (u USL) Throughput(n float64) float64 { return u.Single * n / u.divisor(n) }

func (u USL) divisor(n float64) float64 { return 1 + u.Contention*(n-1) + u.Coherence*n*(n-1) }

// FitUSL fits the law to the points by least squares. A negative coefficient is treated as noise:
// it is fixed at 0 and the others are refitted. Errors wrap ErrFewPoints or ErrBadPoint.
func FitUSL(points []Point) (USL, error) {
	levels := make(map[float64]bool)
	for _, p := range points {
		isPositive := p.Concurrency > 0 && p.Throughput > 0 // false for NaN
		if !isPositive || math.IsInf(p.Concurrency+p.Throughput, 0) {
			return USL{}, fmt.Errorf("%w: %v at %v", ErrBadPoint, p.Throughput, p.Concurrency)
		}
		levels[p.Concurrency] = true
	}

	if len(levels) < MinPoints {
		return USL{}, fmt.Errorf("%w: %d, want %d", ErrFewPoints, len(levels), MinPoints)
	}

	best := USL{}
	minResidual := math.Inf(1)

	// Fit all of γ, α and β, then without β, without α, and without both. The best fit that is not negative wins.
	for _, free := range [][3]bool{{true, true, true}, {true, true, false}, {true, false, true}, {true, false, false}} {
		u := fitParameters(points, free)
		if residual := u.squaredError(points); u.Contention >= 0 && u.Coherence >= 0 && residual < minResidual*(1-minImprovement) {
			best = u
			minResidual = residual
		}
	}
	return best, nil
}

// Parameters of the Levenberg-Marquardt iteration.
const (
	maxIterations  = 200   // far more than the dozen that real sweeps take
	minImprovement = 1e-12 // minimum relative reduction of the residual
	initialDamping = 1e-3  // more damping gives smaller steps
	maxDamping     = 1e12  // steps are negligible beyond it
)

// squaredError returns the residual sum of squares.
func (u USL) squaredError(points []Point) float64 {
	sum := 0.0
	for _, p := range points {
		deviation := p.Throughput - u.Throughput(p.Concurrency)
		sum += deviation * deviation
	}
	return sum
}

// fitParameters fits the law by Levenberg-Marquardt iteration. free selects which of γ, α and β are
// fitted; the others stay 0.
func fitParameters(points []Point, free [3]bool) USL {
	u := USL{Single: initialGuess(points)}
	minResidual := u.squaredError(points)
	damp := initialDamping
	for range maxIterations {
		matrix, gradient := u.normalEquations(points, free)
		for i := range matrix {
			matrix[i][i] *= 1 + damp
		}

		step := solveLinearSystem(matrix, gradient)
		next := USL{u.Single + step[0], u.Contention + step[1], u.Coherence + step[2]}
		residual := next.squaredError(points)
		if !(residual < minResidual) { // no better, or NaN: try a smaller step
			if damp *= 10; damp > maxDamping {
				break
			}
			continue
		}

		done := residual >= minResidual*(1-minImprovement)
		u = next
		minResidual = residual
		damp /= 10

		if done {
			break
		}
	}

	return u
}

// initialGuess returns the highest per-handler throughput of any point.
func initialGuess(points []Point) float64 {
	single := 0.0
	for _, p := range points {
		single = max(single, p.Throughput/p.Concurrency)
	}
	return single
}

// normalEquations returns the normal equations of one linearised step. A fixed parameter gets the
// equation step = 0.
func (u USL) normalEquations(points []Point, free [3]bool) (matrix [3][3]float64, gradient [3]float64) {
	for _, p := range points {
		n := p.Concurrency
		d := u.divisor(p.Concurrency)

		x := u.Throughput(n)
		slopes := [3]float64{n / d, -x * (n - 1) / d, -x * n * (n - 1) / d} // ∂X/∂γ, ∂X/∂α, ∂X/∂β
		for i := range slopes {
			if !free[i] {
				continue
			}
			gradient[i] += slopes[i] * (p.Throughput - x)
			for j := range slopes {
				if free[j] {
					matrix[i][j] += slopes[i] * slopes[j]
				}
			}
		}
	}

	for i := range free {
		if !free[i] {
			matrix[i][i] = 1
		}
	}
	return matrix, gradient
}

// solveLinearSystem solves three linear equations by Cramer's rule. It returns zeros if the matrix
// is singular.
func solveLinearSystem(m [3][3]float64, right [3]float64) (out [3]float64) {
	det := determinant(m)
	if det == 0 {
		return out
	}

	for column := range out {
		replaced := m
		for row := range replaced {
			replaced[row][column] = right[row]
		}
		out[column] = determinant(replaced) / det
	}
	return out
}

func determinant(m [3][3]float64) float64 {
	return m[0][0]*(m[1][1]*m[2][2]-m[1][2]*m[2][1]) -
		m[0][1]*(m[1][0]*m[2][2]-m[1][2]*m[2][0]) +
		m[0][2]*(m[1][0]*m[2][1]-m[1][1]*m[2][0])
}
