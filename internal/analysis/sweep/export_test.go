package sweep

const (
	Finalist  = finalist
	KeyTiers  = keyTiers
	OwnMemory = ownMemoryPath
	Settled   = settledPath
)

func Cheaper(r *Report, a, b int) Tie { return r.grid().cheaperCell(a, b) }
