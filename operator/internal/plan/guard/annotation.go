package guard

// Option returns the key of the annotation by which a guarded workload sets an option, such as paused.
func Option(name string) string { return optionPrefix + name }
