package v1alpha1

// AtOnce says which pods may be down together: Pod, Zone, Set, or the key of a node label whose values are the zones.
// The three words may have any case.
//
// +kubebuilder:validation:Pattern=`^([a-z0-9][-a-z0-9.]{0,252}/)?[A-Za-z0-9][-A-Za-z0-9_.]{0,62}$`
type AtOnce string

// The values of AtOnce that are no label.
const (
	// AtOncePod is the default: only maxUnavailable says how many pods may be down.
	AtOncePod AtOnce = "Pod"
	// AtOnceZone stands for the node label topology.kubernetes.io/zone.
	AtOnceZone AtOnce = "Zone"
	// AtOnceSet is for an application that has one set for each zone.
	AtOnceSet AtOnce = "Set"
)
