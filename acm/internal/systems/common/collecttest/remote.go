package collecttest

import (
	"maps"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/operator/api/v1alpha1"
)

// Remote returns a need as the ACM gets it for an application that owns these pods. The parameters are JSON.
func Remote(pods *facts.Snapshot, action, subject, parameters string) agent.Remote {
	owned := maps.Collect(pods.Pods().All())
	for name, p := range owned {
		copied := *p
		copied.Owned = true
		owned[name] = &copied
	}
	return agent.Remote{
		Application: Application, Pods: facts.NewStore(nil).Apply(facts.Changes{Pods: owned}).Pods(), Clock: clock.RealClock{},
		Need: v1alpha1.Need{Action: action, Subject: subject, Parameters: &runtime.RawExtension{Raw: []byte(parameters)}},
	}
}
