package bottleneck

import (
	"fmt"
	"math"
	"slices"

	"spillway/internal/result"
)

// serviceCPU applies if the service uses all the CPU that it can get: for its handlers, or in a main thread such as an
// event loop. A thread that is never idle but uses little CPU time may only be waiting for a CPU.
func serviceCPU(r *serviceRun) *finding {
	const minCores = significant // of one CPU
	cores := r.serviceCores()
	fillsMainThread := r.mainThreadFull() && cores >= minCores
	if !r.handlersCompute() && !fillsMainThread {
		return nil
	}
	f := &finding{
		names: []string{result.BottleneckCPU}, evidence: r.cpuEvidence(), coversCPU: true,
		advice: advice{text: "Profile the service. More prefetch does not help, and more handlers or instances only if each gets a CPU of its own."},
	}
	if s := r.costliestStatement(); s.calls >= loopCalls { // a statement in a loop costs CPU time too
		f.evidence = joinSentences(f.evidence, s.String())
	}
	if neededCores := cores * r.targetRate() / r.finishedRate; neededCores <= saturated*r.freeCPUs() {
		r.adviseInstances(f)
	}
	return f
}

// handlersCompute reports whether the instances fill their CPUs, and CPU time is most of the time of even the fastest
// message, and of all messages in progress.
func (r *serviceRun) handlersCompute() bool {
	cores := r.serviceCores()
	cpuPerAttempt := cores / r.attemptRate
	dominatesFastest := r.split.fastest > 0 && cpuPerAttempt >= dominant*r.split.fastest
	usableCores := min(r.split.working, r.hostCPUs()) // one for each message in progress
	dominatesAll := cores*r.cpuStretch() >= dominant*usableCores
	return r.mayFillCPU() && dominatesFastest && dominatesAll
}

// isNearCPUCap reports whether the service fills its CPUs, up to a limit that it may be unable to pass: half of the free
// CPUs, or about one for each instance, which is all that threads with a global interpreter lock can use.
func (r *serviceRun) isNearCPUCap() bool {
	const aboutOne = 1.5
	if !r.mayFillCPU() {
		return false
	}
	cores := r.serviceCores()
	return cores >= dominant*r.freeCPUs() || cores <= aboutOne*r.activeInstances()
}

// suspectCPU adds the CPU as a candidate if the service is near a cap on it, or if its main thread is hardly ever idle.
// It then withdraws any advice to do more at once.
func (r *serviceRun) suspectCPU(f *finding) {
	fillsMainThread := r.mainThreadFull() && r.serviceCores() > 0
	mayLimit := fillsMainThread || r.isNearCPUCap()
	if f.coversCPU || !mayLimit {
		return
	}
	advisesMoreAtOnce := slices.Contains(f.names, result.BottleneckPrefetch) || slices.Contains(f.names, result.BottleneckConcurrency)
	if !f.shared && advisesMoreAtOnce { // the advice for a limit that all instances share adds no capacity anyway
		f.advice = advice{text: "More handlers or prefetch help only if it has CPU to spare."}
	}
	f.names = append(f.names, result.BottleneckCPU)
	f.evidence = joinSentences(f.evidence, r.cpuEvidence())
	f.advice.text = joinSentences(f.advice.text, "Profile the service.")
}

func (r *serviceRun) mainThreadFull() bool { return orNaN(r.util.MainThread) >= saturated }

// mayFillCPU reports whether the service may have saturated one CPU per instance, or all CPUs if there are fewer.
func (r *serviceRun) mayFillCPU() bool {
	return r.serviceCores()*r.cpuStretch() >= saturated*min(r.activeInstances(), r.hostCPUs())
}

// cpuStretch returns the factor by which other programs may slow down a computation: 2 if they use half of the
// machine. Its cap keeps a mostly idle service from being suspected.
func (r *serviceRun) cpuStretch() float64 {
	const maxStretch = 3
	return min(maxStretch, r.hostCPUs()/r.freeCPUs())
}

func (r *serviceRun) hostCPUs() float64 { return float64(max(1, r.result.Environment.Host.CPUs)) }

// freeCPUs returns the number of CPUs that other programs leave to the run.
func (r *serviceRun) freeCPUs() float64 {
	return r.hostCPUs() * max(0, 1-orZero(r.result.Process.OthersShareOfMachine))
}

// serviceCores returns the mean number of CPUs that the service used, or NaN.
func (r *serviceRun) serviceCores() float64 {
	if r.result.Service == nil || r.attemptRate == 0 {
		return math.NaN()
	}
	return orNaN(r.result.Service.CPUCores)
}

func (r *serviceRun) cpuEvidence() string {
	text := fmt.Sprintf("The service uses %s of CPU time per message, %s CPUs in all",
		formatSeconds(r.serviceCores()/r.attemptRate), numberText(r.serviceCores()))
	if others := orZero(r.result.Process.OthersShareOfMachine); others >= significant {
		text += ", while other programs use " + percentText(others) + " of the machine"
	}
	if r.mainThreadFull() {
		text += "; a main thread is busy " + percentText(*r.util.MainThread) + " of the time"
	}
	return text + "."
}
