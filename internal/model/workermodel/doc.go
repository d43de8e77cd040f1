// Package workermodel predicts the built-in workers. Calibrate extracts the times of broker and database from runs, and
// the profile gives those of the handlers. New makes a Model of some settings in each scenario, Judge says what that
// misses and where its messages waited, and Untested says what the runs do not vouch for. Predict simulates a profile
// as it is. docs/reference/plan.md lists what the model ignores.
//
// Terms, besides those of package model:
//   - A handler does its work (workers.service), which stands for a call to a dependency, and then spends database time
//     on its commit.
//   - A stack is a broker with its database. All work queues of all stacks get the same load, so a model's profile
//     describes one queue, whereas the scenario and the figures have the totals.
//   - The ceiling is the rate at which a stack is saturated.
//   - A forecast is the median result of several simulated runs. A parameter named events limits the simulator's events
//     in one run, and so its cost; a larger system is scaled down to fit.
//   - A campaign is the backlog of one class, which waits at the start.
//
// Invariant: only a run that saturated a server shows that server's ceiling.
package workermodel
