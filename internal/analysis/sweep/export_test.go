package sweep

const (
	Finalist  = finalist
	KeyTiers  = keyTiers
	OwnMemory = ownMemoryPath
	Settled   = settledPath
)

var Cheaper = (*Report).cheaperCell
