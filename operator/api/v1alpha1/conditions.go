package v1alpha1

// Condition types of a LiStatefulSet. They follow kstatus: Ready is positive, Reconciling and Stalled are abnormal and never
// True together.
const (
	// ConditionReady is True when every wanted pod is available at its wanted revision and nothing is open.
	ConditionReady = "Ready"
	// ConditionReconciling is True while an operation is open and goes on by itself.
	ConditionReconciling = "Reconciling"
	// ConditionStalled is True when somebody has to look: denied, invalid template, progress deadline exceeded.
	ConditionStalled = "Stalled"
	// ConditionTemplateValid is False when spec.template cannot be used; the message names the field.
	ConditionTemplateValid = "TemplateValid"
	// ConditionApplicationAgreed is False when the sets of one application name different policies or ACMs.
	ConditionApplicationAgreed = "ApplicationAgreed"
	// ConditionClaimsAsWanted is False while existing claims are smaller than spec.volumeClaimTemplates want, or cannot follow.
	ConditionClaimsAsWanted = "ClaimsAsWanted"
	// ConditionEvictionGuarded is False when a second PodDisruptionBudget selects the set's pods, or the operator keeps none.
	ConditionEvictionGuarded = "EvictionGuarded"
	// ConditionServiceFits is False while a Service that the set names gives its pods no DNS names; absent otherwise.
	ConditionServiceFits = "ServiceFits"
	// ConditionOverrideActive is True while an override is in force; absent when there never was one.
	ConditionOverrideActive = "OverrideActive"
	// ConditionTerminating is True on a StatefulPod whose Pod is past its grace period and still there.
	ConditionTerminating = "Terminating"
	// ConditionPolicyAccepted is False on a set whose ACM refuses the newest content of its policy; absent otherwise.
	ConditionPolicyAccepted = "PolicyAccepted"
	// ConditionMembersVisible is False while the ACM gets no answer from a Ready pod, or members belong to a StatefulSet outside the
	// application. It is absent when the policy looks at pods only.
	ConditionMembersVisible = "MembersVisible"
	// ConditionComplete is True on an Operation whose instances have all ended.
	ConditionComplete = "Complete"
	// ConditionAvailable is the availability of a StatefulPod.
	ConditionAvailable = "Available"
	// ConditionPodLost is True on a StatefulPod whose Pod was removed by somebody else; the message names the cause.
	ConditionPodLost = "PodLost"
	// ConditionPodAccepted is False on a StatefulPod whose Pod or claim the API server refuses; the message says why.
	ConditionPodAccepted = "PodAccepted"
	// ConditionClaimsReady is False while a claim is missing or terminating.
	ConditionClaimsReady = "ClaimsReady"
)
