package diagnosis

const OutputThreshold = outputThreshold
