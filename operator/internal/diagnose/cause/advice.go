package cause

import (
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/waitreason"
)

// advice describes how a wait ends, and which commands help. The Cause's message says what the wait is.
type advice struct {
	endsWhen      string
	ways, details []way
	// findOut completes "find out", for a wait without a known repair. The first of details helps with that.
	findOut string
	// needsPerson is true if only a user can end the wait. oftenStuck is true if it can end by itself, but seldom does.
	needsPerson, oftenStuck bool
	// uncertain is true if nothing says whether the wait ends by itself.
	uncertain bool
	// progresses is true if a member reports that it is on its way, as while it copies its data.
	progresses bool
	// podDown is true if a pod does not serve, underWay if an approved step is being carried out, and queued if other pods or the
	// next request come first.
	podDown, underWay, queued bool
	// followsFromDownPod is true if any pod that is down or in flight causes this reason for all other pods.
	followsFromDownPod bool
	// blocksNoStep is true for a problem that needs attention, but makes no step wait.
	blocksNoStep bool
	// ofPolicy is true if a rule of the policy gave the reason.
	ofPolicy bool
	// verdictsMeaningless is true if no verdict means anything while the cause lasts.
	verdictsMeaningless bool
	// repairOnly is true if going ahead without the policy would not help, or is for the owner of the nodes to decide.
	repairOnly bool
	// whomToAsk names who can end the wait if the team cannot.
	whomToAsk string
}

// Whom a team has to ask.
const (
	platformRunsNodes      = "the platform team, which runs the nodes"
	platformRunsAssent     = "the platform team, which runs Assent's operator and ACM"
	platformAllowsRebuilds = "the platform team, which can install config/components/rebuild, or set the Helm value rebuild"
	platformSetsFloor      = "the platform team, whose floor policy holds the step; no Policy of yours can lift it"
)

const podAvailable = "its Pod is available"

// whyItFails is what a person has to find out about a pod that does not serve.
const whyItFails = "why it fails"

var (
	adviceRetried  = advice{endsWhen: "the operator has retried the request, which it does by itself", queued: true, repairOnly: true, whomToAsk: platformRunsAssent}
	adviceNoAnswer = advice{
		endsWhen: "an ACM answers in time", oftenStuck: true, findOut: "whether the ACM runs", ways: []way{callOff, forceStep, suspendAssent}, details: []way{acmPods},
		whomToAsk: platformRunsAssent,
	}
	adviceNoFacts = advice{
		endsWhen: "the ACM gets fresh facts from the application", uncertain: true, followsFromDownPod: true, findOut: "why the ACM cannot read the application",
		ways: []way{callOff, forceStep}, details: []way{acmLog},
	}
	adviceBadPolicy = advice{endsWhen: "the policy is corrected", needsPerson: true, ways: []way{editPolicy, callOff, forceStep}}
	adviceNoWayBack = advice{endsWhen: "the next Pod fits its node, or the change is called off", needsPerson: true, ways: []way{takeBack, editSet, forceStep}, details: []way{listNodes}}
	// Without its finalizer, the pod could start while its PVs are split between two names.
	adviceGiveBack      = advice{endsWhen: "give-back has finished", podDown: true, needsPerson: true, ways: []way{resumeGiveBack}, details: []way{describePod}}
	adviceMemberRemoved = advice{
		endsWhen: "you have added the member again, as its bundle's page says, or the scale-in is finished", podDown: true, needsPerson: true,
		ways: []way{finishScaleIn}, details: []way{podLog},
	}
)

// byCode has the advice for the system's reason codes. A policy that uses the same code does not get this advice.
var byCode = map[string]advice{
	CodeNodeUnreachable: {endsWhen: "the node is back, or is declared lost", podDown: true, oftenStuck: true, findOut: "whether the machine is off", ways: []way{outOfService, rebuildOffDeadNode}, details: []way{describeNode}, repairOnly: true, whomToAsk: platformRunsNodes},
	CodeNodeClosed:      {endsWhen: "its node is schedulable again", podDown: true, ways: []way{openNode, rebuildOffRetiredNode, consentOnRetiredNode}, repairOnly: true, whomToAsk: platformRunsNodes},
	CodeUnschedulable:   {endsWhen: "a node has room for the Pod", podDown: true, oftenStuck: true, findOut: "why no node fits", ways: []way{reopenLastNode, takeBack, editSetIfAtFault}, details: []way{describePod}, whomToAsk: platformRunsNodes},
	CodeImage:           {endsWhen: "the image can be pulled", podDown: true, oftenStuck: true, ways: []way{setImage, takeBack}, details: []way{describePod}},
	CodeCrashes:         {endsWhen: "the container stays up", podDown: true, oftenStuck: true, findOut: whyItFails, ways: []way{rebuildCorruptMember, takeBack}, details: []way{podLog}},
	CodeNotReady:        {endsWhen: podAvailable, podDown: true, findOut: "why it is not Ready", ways: []way{restartIfStuck}, details: []way{podLog, describePod}},
	CodeMemberDown:      {endsWhen: "the member is healthy again", podDown: true, oftenStuck: true, findOut: whyItFails, ways: []way{restartIfStuck}, details: []way{podLog}},
	CodeMemberCondition: {endsWhen: "the member no longer reports that", podDown: true, findOut: "what the member needs", details: []way{podLog}},
	CodeMissing:         {endsWhen: "the workload's controller has created the Pod", podDown: true, findOut: "why it is not created", ways: []way{editSetIfAtFault}, details: []way{describeSet}},
	CodeFinalizer:       {endsWhen: "the finalizer's controller removes it", podDown: true, needsPerson: true, findOut: "what the finalizer's controller waits for", ways: []way{dropFinalizers}, details: []way{describePod}},
	CodeTerminating:     {endsWhen: "the old Pod is gone", podDown: true, needsPerson: true, findOut: "whether its process still runs", ways: []way{forceDelete}, details: []way{describePod}},
	CodePVCUnusable:     {endsWhen: pvcGone, podDown: true, oftenStuck: true, findOut: "what keeps the PVC", ways: []way{releasePVCs}, details: []way{describePVCs}},
	CodePVCLost:         {endsWhen: "the node is back with its disk, or the pod has new PVCs", podDown: true, needsPerson: true, findOut: "whether the node returns, and whether other members have the data", ways: []way{replaceLostPVCs, rebuildLostMember, consentToRebuild}, details: []way{describePVCs}},
	CodeUnderWay:        {endsWhen: "Kubernetes has carried the step out", underWay: true, details: []way{describePod}},

	acmrequest.CodeNotAsked:        {endsWhen: "the operator has sent its request, and an ACM has answered", queued: true, details: []way{operatorPods}, whomToAsk: platformRunsAssent},
	acmrequest.CodeUnavailable:     adviceNoAnswer,
	acmrequest.CodeTimeout:         adviceNoAnswer,
	acmrequest.CodeNotDeciding:     adviceRetried,
	acmrequest.CodeGrantExpired:    adviceRetried,
	acmrequest.CodeStateChanged:    adviceRetried,
	acmrequest.CodeForced:          {endsWhen: "the forced step is done", queued: true, repairOnly: true},
	acmrequest.CodeMalformed:       {endsWhen: "the versions of the operator and the ACM are compatible", needsPerson: true, ways: []way{callOff, forceStep}, details: []way{acmLog}, whomToAsk: platformRunsAssent},
	acmrequest.CodeRefused:         {endsWhen: "the ACM accepts the operator's request", needsPerson: true, ways: []way{callOff, forceStep}, details: []way{acmLog}, whomToAsk: platformRunsAssent},
	acmrequest.CodeCapFull:         {endsWhen: "one more pod may be down", queued: true, followsFromDownPod: true, ways: []way{callOff}},
	acmrequest.CodePodBusy:         {endsWhen: "the pod's other step or state in the message has ended", queued: true, followsFromDownPod: true},
	acmrequest.CodeOnlyCopy:        {endsWhen: "another pod has the data, the node stays, or the team gives the data up", oftenStuck: true, followsFromDownPod: true, ways: []way{declareReplicas, giveUpDisk, callOff}, repairOnly: true},
	acmrequest.CodeSwaps:           {endsWhen: "one of the open swaps ends", queued: true, followsFromDownPod: true, ways: []way{allowMoreSwaps}},
	acmrequest.CodePreparing:       {endsWhen: "the other pod has finished preparing its step", queued: true, followsFromDownPod: true},
	acmrequest.CodeFactsBehind:     {endsWhen: "the ACM has collected facts from after the last step, which happens by itself", queued: true, followsFromDownPod: true, whomToAsk: platformRunsAssent},
	acmrequest.CodeActionFailed:    {endsWhen: "the action's call succeeds; it is retried automatically", oftenStuck: true, ways: []way{editPolicy, callOff, forceStep}},
	acmrequest.CodeEvictionRefused: {endsWhen: "the cluster's admission rule allows the eviction; it is tried again", oftenStuck: true, ways: []way{callOff, forceStep}},
	acmrequest.CodePaused:          {endsWhen: "the set is resumed", needsPerson: true, ways: []way{resumeSet}, repairOnly: true},
	acmrequest.CodeConflict:        {endsWhen: "all sets of the application name the same policy and ACM", needsPerson: true, ways: []way{alignPolicies}, repairOnly: true},
	acmrequest.CodePodRefused:      {endsWhen: "the API server accepts the Pod", podDown: true, needsPerson: true, ways: []way{enlargeQuota, takeBack, editRefusedSet}, details: []way{describeQuota}, repairOnly: true},
	acmrequest.CodeNodeGroup:       {endsWhen: "that many pods may be down at once, or the drain is called off", needsPerson: true, ways: []way{callOff, groupPodsOfNode}, whomToAsk: platformRunsNodes},
	acmrequest.CodeNodeDenied:      {endsWhen: "the denied pod may leave too, or the drain is called off", needsPerson: true, ways: []way{callOff}, details: []way{whyNode}, whomToAsk: platformRunsNodes},
	acmrequest.CodeNoPlace:         {endsWhen: "another node is schedulable, or the pod has waited for ten minutes", uncertain: true, ways: []way{callOff, forceStep}, details: []way{listNodes}, whomToAsk: platformRunsNodes},
	acmrequest.CodeNodeTurn:        {endsWhen: "the nodes before this one are back, and no other application holds it", queued: true, followsFromDownPod: true, ways: []way{callOff}, details: []way{whyNode}, repairOnly: true, whomToAsk: platformRunsNodes},
	acmrequest.CodeNodeOthers:      {endsWhen: "the other applications on the node are approved too", queued: true, followsFromDownPod: true, details: []way{whyNode}, whomToAsk: platformRunsNodes},
	acmrequest.CodeOwnerBusy:       {endsWhen: "the owner's status says that its work is over", ways: []way{callOff, forceStep}},
	acmrequest.CodeSizeUnknown:     {endsWhen: "the Policy has spec.size, or the pods' owner reports its size", needsPerson: true, ways: []way{writeSize, callOff, forceStep}, repairOnly: true},
	acmrequest.CodePVCDeleted:      {endsWhen: "the data is safe: " + waitreason.PVCDeletedAdvice, needsPerson: true, ways: []way{giveUpPVC, callOff}, details: []way{describePVCs}, repairOnly: true},

	acmrequest.CodeRolloutUntried: {endsWhen: "the first pod has been healthy for long enough", followsFromDownPod: true, ways: []way{callOff}},
	acmrequest.CodeRolloutFailed: {
		endsWhen: "the updated pod stays healthy, or you take the release back or fix it", followsFromDownPod: true, oftenStuck: true, findOut: whyItFails,
		ways: []way{callOff, forceStep}, details: []way{logOfSubject},
	},
	acmrequest.CodeRebuildRefused: {
		endsWhen: "the problem in the message is corrected, or the rebuild is called off", needsPerson: true, ways: []way{leaveWithoutRebuild, callOff, forceRelease},
		repairOnly: true, whomToAsk: platformRunsAssent,
	},
	acmrequest.CodeRebuildNotDeclared: {
		endsWhen: "the policy says that an empty member rejoins, or the rebuild is called off", needsPerson: true,
		ways: []way{declareRejoining, leaveWithoutRebuild, callOff}, repairOnly: true,
	},
	acmrequest.CodeRebuildDataUnknown: {
		endsWhen: "the member is repaired and lists its data, or you accept the loss; Assent cannot know what it holds", needsPerson: true,
		findOut: "whether the member can be repaired", ways: []way{acceptLossOfMember, callOff}, details: []way{podLog}, repairOnly: true,
	},
	acmrequest.CodeRebuildWaiting: {endsWhen: "the members have caught up", followsFromDownPod: true, uncertain: true, findOut: "whether the member catches up", ways: []way{cancelRebuild, restoreAnyway, forceRelease}, details: []way{logOfSubject}},

	acmrequest.CodeMaintenanceInvalid:     {endsWhen: "the node's mark is corrected or removed", needsPerson: true, ways: []way{unmarkNode}, repairOnly: true, whomToAsk: platformRunsNodes},
	acmrequest.CodeMaintenanceUnderway:    {endsWhen: "the approved step is done", underWay: true},
	acmrequest.CodeMaintenanceReturning:   {endsWhen: "the pods are available again", uncertain: true, ways: []way{openNode}, repairOnly: true, whomToAsk: platformRunsNodes},
	acmrequest.CodeMaintenanceSchedulable: {endsWhen: "the node is cordoned", needsPerson: true, ways: []way{cordonNode}, repairOnly: true, whomToAsk: platformRunsNodes},
	acmrequest.CodeNodeUnproven:           {endsWhen: "the node is back, or is declared lost", needsPerson: true, ways: []way{outOfService}, repairOnly: true, whomToAsk: platformRunsNodes},

	"acm.starting":       adviceRetried,
	"session.superseded": adviceRetried,
	"session.new":        {endsWhen: "the approvals of the operator's last leader have expired, which happens by itself", whomToAsk: platformRunsAssent},
	"facts.stale":        adviceNoFacts,
	"facts.missing":      adviceNoFacts,
	"bundle.missing":     {endsWhen: "the ACM has a policy of that name", needsPerson: true, ways: []way{namePolicyOrEdit, forceStep}},
	"bundle.invalid":     adviceBadPolicy,
	"policy.undefined":   adviceBadPolicy,
	"policy.conflict":    adviceBadPolicy,
	"policy.error":       adviceBadPolicy,
	"policy.malformed":   adviceBadPolicy,
	"policy.no_approval": {endsWhen: "a rule of the policy approves", ways: []way{editPolicy, callOff, forceStep}},
	"policy.timeout":     {endsWhen: "the policy answers within its time", ways: []way{editPolicy, callOff, forceStep}, details: []way{acmLog}},
}

const pvcGone = "the PVC is gone; its finalizers show what blocks the deletion"

// byCondition has the advice for the reasons of a set's conditions that no pod's step explains.
var byCondition = map[string]advice{
	"TemplateInvalid":         {endsWhen: "the template is corrected", needsPerson: true, ways: []way{editSet}},
	"RevisionNotFound":        {endsWhen: "spec.revision names a Revision of the set, or is removed", needsPerson: true, ways: []way{cancelUndo}},
	"ApplicationConflict":     byCode[acmrequest.CodeConflict],
	"GuardIncomplete":         {endsWhen: "the problem in the message is corrected", needsPerson: true, ways: []way{editSet}, details: []way{describeQuota}},
	"ServiceTaken":            {endsWhen: "the Service is headless and selects the pods, or spec.serviceName names it", blocksNoStep: true, needsPerson: true, findOut: "who uses that Service", ways: []way{acceptService}, details: []way{listServices}},
	"ServiceInvalid":          {endsWhen: "the set's Service is corrected", blocksNoStep: true, needsPerson: true, ways: []way{editSet}},
	"ObjectRefused":           {endsWhen: "the API server accepts the object", needsPerson: true, ways: []way{editSet}, details: []way{describeSet}},
	"NameTaken":               {endsWhen: "the object with that name is deleted, or the set can adopt it", needsPerson: true, ways: []way{editSet}, details: []way{describeSet}},
	"Refused":                 {endsWhen: "the policy is corrected; its last good version decides", blocksNoStep: true, needsPerson: true, ways: []way{editPolicy}, details: []way{acmLog}},
	"Growing":                 {endsWhen: "the PVCs have grown", blocksNoStep: true, ways: []way{rebuildSmallPVCs}, details: []way{describePVCs}},
	"Waiting":                 {endsWhen: pvcGone, oftenStuck: true, details: []way{describePVCs}},
	"SecondBudget":            {endsWhen: "one PDB selects the pods", blocksNoStep: true, needsPerson: true, ways: []way{dropOwnPDB}, details: []way{listPDBs}},
	"BudgetTaken":             {endsWhen: "the other PDB is gone", blocksNoStep: true, needsPerson: true, details: []way{listPDBs}},
	"OverrideUnreadable":      {endsWhen: "the override is removed or corrected", blocksNoStep: true, needsPerson: true, ways: []way{endOverride}},
	"MembersOutside":          {endsWhen: "all members are in one application", blocksNoStep: true, oftenStuck: true, details: []way{scanSets}},
	reasonNotVisible:          {endsWhen: "the ACM sees the members; the message says what to configure", oftenStuck: true, findOut: "what the message asks for", ways: []way{grantACM, admitACM, joinMesh, correctSecret, editConnection, createPolicy}, details: []way{scanSets}},
	acmrequest.ReasonOldLogin: {endsWhen: "the Secret has the login that the members accept", blocksNoStep: true, needsPerson: true, ways: []way{correctSecret}},
}
