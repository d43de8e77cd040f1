package sweep

const (
	Finalist  = finalist
	KeyTiers  = keyTiers
	OwnMemory = ownMemory
	Settled   = settled
)

var Cheaper = (*Report).cheaper
