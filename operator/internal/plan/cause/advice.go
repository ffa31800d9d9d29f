package cause

import (
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/explain"
	"assent.dev/assent/operator/internal/plan/question"
)

// advice is what ends a wait. The message says what the wait is.
type advice struct {
	endsWhen      string
	ways, details []way
	// person: nothing helps but a person. stuck: it may pass, but seldom does.
	person, stuck bool
	// down: a pod does not serve. underWay: an approved step is carried out. inLine: other pods or the next request come first.
	down, underWay, inLine bool
	// follows: a pod that is down or in flight gives this reason to all others.
	follows bool
	// aside: it wants attention, but holds no step.
	aside    bool
	ofPolicy bool
	// blind is true if no verdict means anything while the cause lasts.
	blind bool
	// repairOnly is true if going ahead without the policy would not help, or is for the owner of the nodes to decide.
	repairOnly bool
	// ask names who can end the wait where the team cannot.
	ask string
}

// Whom a team has to ask.
const (
	platformRunsNodes  = "the platform team, which runs the nodes"
	platformRunsAssent = "the platform team, which runs Assent's operator and ACM"
	platformSetsFloor  = "the platform team, whose floor policy holds the step; no Policy of yours can lift it"
)

// onlyPodHeld is the code of a team that holds its only pod.
const onlyPodHeld = "restart.held"

// redisNotOnDisk is what the bundle redis_replication says in place of guard.not_on_disk.
const redisNotOnDisk = "redis_replication.not_on_disk"

const podAvailable = "its Pod is available"

var (
	askedAgain = advice{endsWhen: "the operator has asked again, by itself", inLine: true, ask: platformRunsAssent}
	noAnswer   = advice{endsWhen: "an ACM answers in time", stuck: true, ways: []way{callOff, force}, details: []way{acmPods}, ask: platformRunsAssent}
	noFacts    = advice{endsWhen: "the ACM gets fresh facts from the application", follows: true, ways: []way{callOff, force}, details: []way{acmLog}}
	badPolicy  = advice{endsWhen: "the policy is corrected", person: true, ways: []way{editPolicy, callOff, force}}
	pdbBlocks  = advice{endsWhen: "one PDB selects the pod, and allows a disruption", stuck: true, follows: true, ways: []way{callOff, loosenPDB}, details: []way{listPDBs}}
	denied     = advice{endsWhen: "the change is called off, or the policy is edited", ofPolicy: true, person: true, ways: []way{callOff, skipChecks}}
	final      = advice{
		endsWhen: "the team accepts the outage or adds a member; waiting does not help", ofPolicy: true, person: true, ways: []way{callOff, acceptOutage, skipChecks},
	}
	settling   = advice{endsWhen: "the pause after the members' last change is over, by itself", ofPolicy: true, inLine: true, follows: true}
	catchingUp = advice{endsWhen: "the member has caught up, by itself unless it is cut off; kubectl assent why tells which", ofPolicy: true, follows: true, ways: []way{callOff, skipLag}}
	removed    = advice{
		endsWhen: "you have added the member again, as its bundle's page says, or the scale-in is finished", down: true, person: true,
		ways: []way{finishScaleIn}, details: []way{podLog},
	}
	floor    = advice{endsWhen: "the platform's floor policy no longer objects", ofPolicy: true, ways: []way{skipChecks, callOff}}
	deferred = advice{
		endsWhen: "the policy no longer objects; it is asked whenever the facts change", ofPolicy: true, ways: []way{callOff, skipChecks},
	}
)

// byDataRisk has the codes of the check guard for a member whose data would be lost.
var byDataRisk = map[string]advice{
	question.CodeDiskFails: {
		endsWhen: "the member can write to its disk again, so free or enlarge its volume; a restart before that may lose data", ofPolicy: true, person: true,
		ways: []way{growPVC, rebuildCorruptMember, callOff}, details: []way{describePVCs, podLog},
	},
	question.CodeNotOnDisk: {
		endsWhen: "a healthy member would keep the data, or the team accepts the loss", ofPolicy: true, follows: true,
		ways: []way{callOff, acceptDataLoss},
	},
	question.CodeDataUnknown: {
		endsWhen: "the member is known to have its data on a PVC, its pod is Ready again, or its process has ended", ofPolicy: true, stuck: true, follows: true,
		ways: []way{callOff}, details: []way{podLog},
	},
}

// byCode has the system's reason codes. A policy may use the same ones, and gets none of this advice.
var byCode = map[string]advice{
	CodeNodeUnreachable: {endsWhen: "the node is back, or is declared lost", down: true, stuck: true, ways: []way{outOfService, rebuildOffDeadNode}, details: []way{describeNode}, repairOnly: true, ask: platformRunsNodes},
	CodeNodeClosed:      {endsWhen: "its node is open again", down: true, ways: []way{openNode, rebuildOffRetiredNode, consentOnRetiredNode}, repairOnly: true, ask: platformRunsNodes},
	CodeUnschedulable:   {endsWhen: "a node has room for the Pod", down: true, stuck: true, ways: []way{reopenLast, editSet, takeBack}, details: []way{describePod}, ask: platformRunsNodes},
	CodeImage:           {endsWhen: "the image can be pulled", down: true, stuck: true, ways: []way{setImage, takeBack}, details: []way{describePod}},
	CodeCrashes:         {endsWhen: "the container stays up", down: true, stuck: true, ways: []way{editSet, rebuildCorruptMember, takeBack}, details: []way{podLog}},
	CodeNotReady:        {endsWhen: podAvailable, down: true, ways: []way{restartPod}, details: []way{describePod}},
	CodeMemberDown:      {endsWhen: "the member is healthy again", down: true, stuck: true, ways: []way{restartPod}, details: []way{podLog}},
	CodeMissing:         {endsWhen: "the workload's controller has created the Pod", down: true, ways: []way{editSet}, details: []way{describeSet}},
	CodeFinalizer:       {endsWhen: "the finalizer's controller removes it", down: true, person: true, ways: []way{dropFinalizers}, details: []way{describePod}},
	CodeTerminating:     {endsWhen: "the old Pod is gone", down: true, person: true, ways: []way{forceDelete}, details: []way{describePod}},
	CodePVCUnusable:     {endsWhen: pvcGone, down: true, stuck: true, ways: []way{releasePVCs}, details: []way{describePVCs}},
	CodePVCLost:         {endsWhen: "the node is back with its disk, or the pod has new PVCs", down: true, person: true, ways: []way{replaceLostPVCs, rebuildLostMember, consentToRebuild}, details: []way{describePVCs}},
	CodeUnderWay:        {endsWhen: "Kubernetes has carried the step out", underWay: true, details: []way{describePod}},

	question.CodeNotAsked:        {endsWhen: "the operator has asked, and an ACM has answered", inLine: true, details: []way{operatorPods}, ask: platformRunsAssent},
	question.CodeUnavailable:     noAnswer,
	question.CodeTimeout:         noAnswer,
	question.CodeNotDeciding:     askedAgain,
	question.CodeGrantExpired:    askedAgain,
	question.CodeStateChanged:    askedAgain,
	question.CodeForced:          {endsWhen: "the forced step is done", inLine: true, repairOnly: true},
	question.CodeMalformed:       {endsWhen: "the versions of operator and ACM fit", person: true, ways: []way{callOff, force}, details: []way{acmLog}, ask: platformRunsAssent},
	question.CodeRefused:         {endsWhen: "the ACM accepts the operator's request", person: true, ways: []way{callOff, force}, details: []way{acmLog}, ask: platformRunsAssent},
	question.CodeCapFull:         {endsWhen: "one more pod may be down", inLine: true, follows: true, ways: []way{callOff}},
	question.CodePodBusy:         {endsWhen: "what the message names has ended", inLine: true, follows: true},
	question.CodeOnlyCopy:        {endsWhen: "another pod has the data, the node stays, or the team gives the data up", stuck: true, follows: true, ways: []way{giveUpDisk, callOff}, repairOnly: true},
	question.CodeSwaps:           {endsWhen: "one of the open swaps ends", inLine: true, follows: true, ways: []way{moreSwaps}},
	question.CodePreparing:       {endsWhen: "the pod that prepares is done", inLine: true, follows: true},
	question.CodeFactsBehind:     {endsWhen: "the ACM has facts from after the last step, by itself", inLine: true, follows: true, ask: platformRunsAssent},
	question.CodeActionFailed:    {endsWhen: "the call succeeds; it is repeated", stuck: true, ways: []way{editPolicy, callOff, force}},
	question.CodeEvictionRefused: {endsWhen: "the cluster's admission rule allows the eviction; it is tried again", stuck: true, ways: []way{callOff, force}},
	question.CodePaused:          {endsWhen: "the set is resumed", person: true, ways: []way{resume}, repairOnly: true},
	question.CodeConflict:        {endsWhen: "all sets of the application name the same policy and ACM", person: true, ways: []way{agree}, repairOnly: true},
	question.CodePodRefused:      {endsWhen: "the API server accepts the Pod", down: true, person: true, ways: []way{enlargeQuota, editSet, takeBack}, details: []way{quota}, repairOnly: true},
	question.CodeNodeGroup:       {endsWhen: "that many pods may be down at once, or the drain is called off", person: true, ways: []way{callOff, together}, ask: platformRunsNodes},
	question.CodeNodeDenied:      {endsWhen: "the denied pod may leave too, or the drain is called off", person: true, ways: []way{callOff}, details: []way{whyNode}, ask: platformRunsNodes},
	question.CodeNoPlace:         {endsWhen: "another node is open, or the pod has waited for ten minutes", ways: []way{callOff, force}, details: []way{listNodes}, ask: platformRunsNodes},
	question.CodeNodeTurn:        {endsWhen: "the nodes before this one are back, and no other application holds it", inLine: true, follows: true, ways: []way{callOff}, details: []way{whyNode}, repairOnly: true, ask: platformRunsNodes},
	question.CodeNodeOthers:      {endsWhen: "the other applications on the node are approved too", inLine: true, follows: true, details: []way{whyNode}, ask: platformRunsNodes},
	question.CodeOwnerBusy:       {endsWhen: "the owner's status says that its work is over", ways: []way{callOff, force}},
	question.CodeSizeUnknown:     {endsWhen: "the Policy has spec.size, or the owner tells it", person: true, ways: []way{writeSize, callOff, force}, repairOnly: true},
	question.CodeClaimDeleted:    {endsWhen: "the data is safe: " + explain.ClaimDeletedAdvice, person: true, ways: []way{giveUpPVC, callOff}, details: []way{describePVCs}, repairOnly: true},

	question.CodeRebuildRefused: {
		endsWhen: "what the message names is corrected, or the rebuild is called off", person: true, ways: []way{leaveWithoutRebuild, callOff},
		repairOnly: true, ask: platformRunsAssent,
	},
	question.CodeRebuildNotDeclared: {
		endsWhen: "the policy says that an empty member rejoins, or the rebuild is called off", person: true,
		ways: []way{declareRejoining, leaveWithoutRebuild, callOff}, repairOnly: true,
	},
	question.CodeRebuildWaiting: {endsWhen: "the members have caught up", follows: true, ways: []way{cancelRebuild, forceRelease}, details: []way{podLog}},

	question.CodeMaintenanceInvalid:     {endsWhen: "the node's mark is corrected or removed", person: true, ways: []way{unmark}, repairOnly: true, ask: platformRunsNodes},
	question.CodeMaintenanceUnderway:    {endsWhen: "the approved step is done", underWay: true},
	question.CodeMaintenanceReturning:   {endsWhen: "the pods are available again", ways: []way{openNode}, repairOnly: true, ask: platformRunsNodes},
	question.CodeMaintenanceSchedulable: {endsWhen: "the node is cordoned", person: true, ways: []way{cordon}, repairOnly: true, ask: platformRunsNodes},
	question.CodeNodeUnproven:           {endsWhen: "the node is back, or is declared lost", person: true, ways: []way{outOfService}, repairOnly: true, ask: platformRunsNodes},

	"acm.starting":       askedAgain,
	"session.superseded": askedAgain,
	"session.new":        {endsWhen: "the approvals of the operator's last leader have expired, by itself", ask: platformRunsAssent},
	"facts.stale":        noFacts,
	"facts.missing":      noFacts,
	"bundle.missing":     {endsWhen: "the ACM has a policy of that name", person: true, ways: []way{editSet, force}},
	"bundle.invalid":     badPolicy,
	"policy.undefined":   badPolicy,
	"policy.conflict":    badPolicy,
	"policy.error":       badPolicy,
	"policy.malformed":   badPolicy,
	"policy.no_approval": {endsWhen: "a rule of the policy approves", ways: []way{editPolicy, callOff, force}},
	"policy.timeout":     {endsWhen: "the policy answers within its time", ways: []way{editPolicy, callOff, force}, details: []way{acmLog}},
}

const pvcGone = "the PVC is gone; its finalizers say who holds it"

// byCondition has the reasons of a set's conditions that no pod's step explains.
var byCondition = map[string]advice{
	"TemplateInvalid":     {endsWhen: "the template is corrected", person: true, ways: []way{editSet}},
	"RevisionNotFound":    {endsWhen: "spec.revision names a Revision of the set, or is removed", person: true, ways: []way{cancelUndo}},
	"ApplicationConflict": byCode[question.CodeConflict],
	"GuardIncomplete":     {endsWhen: "what the message names is corrected", person: true, ways: []way{editSet}, details: []way{quota}},
	"ServiceTaken":        {endsWhen: "the Service fits, or the set accepts it", aside: true, person: true, ways: []way{acceptService}, details: []way{listServices}},
	"ServiceInvalid":      {endsWhen: "the set's Service is corrected", aside: true, person: true, ways: []way{editSet}},
	"ObjectRefused":       {endsWhen: "the API server accepts the object", person: true, ways: []way{editSet}, details: []way{describeSet}},
	"NameTaken":           {endsWhen: "the other object is gone, or fits the set", person: true, ways: []way{editSet}, details: []way{describeSet}},
	"Refused":             {endsWhen: "the policy is corrected; its last good version decides", aside: true, person: true, ways: []way{editPolicy}, details: []way{acmLog}},
	"Growing":             {endsWhen: "the PVCs have grown", aside: true, ways: []way{rebuildSmallPVCs}, details: []way{describePVCs}},
	"Waiting":             {endsWhen: pvcGone, stuck: true, details: []way{describePVCs}},
	"SecondBudget":        {endsWhen: "one PDB selects the pods", aside: true, person: true, ways: []way{dropOwnPDB}, details: []way{listPDBs}},
	"BudgetTaken":         {endsWhen: "the other PDB is gone", aside: true, person: true, details: []way{listPDBs}},
	"OverrideUnreadable":  {endsWhen: "the override is removed or corrected", aside: true, person: true, ways: []way{endOverride}},
	"MembersOutside":      {endsWhen: "all members are in one application", aside: true, stuck: true, details: []way{scanSets}},
	reasonNotVisible:      {endsWhen: "the ACM sees the members; the cause says what to write", stuck: true, ways: []way{admitACM, joinMesh, correctSecret, editPolicy, createPolicy}, details: []way{scanSets}},
}

// NeedsPerson says whether only a person can end the wait for a reason of the system, or a final one.
func NeedsPerson(r v1alpha1.Reason) bool {
	return byCode[question.SystemCode(r)].person || r.Kind == v1alpha1.KindFinal
}

// healthRisks has the library's checks that judge the health of the other members, and what skipping each may cost.
var healthRisks = map[string]string{
	"quorum":    "the application may lose its quorum, and stop",
	"leaders":   "the application may lose its quorum, and stop",
	"shards":    "the last copy of a shard may go",
	"primary":   "the only current copy of the data may go",
	"caught_up": "the only current copy of the data may go",
	"leader":    "writes may fail until a leader is elected",
	"budget":    "more pods may be down than the application can spare",
	"zones":     "more pods may be down than the application can spare",
	"guard":     "more pods may be down than the application can spare",
}

// goesLast are the library's codes that only set the order.
var goesLast = map[string]bool{"leader.last": true, "primary.last": true, "shards.leader_last": true}

// OnlyOrders says whether a reason merely lets other pods go first.
func OnlyOrders(r v1alpha1.Reason) bool {
	return goesLast[r.Code] || r.Code == "leader.settling" || question.SystemCode(r) == question.CodePreparing
}

// catchesUp are codes that every healthy rollout gives for a while.
var catchesUp = map[string]bool{"caught_up.lagging": true, "caught_up.catching_up": true}

func riskOf(code string) string {
	return healthRisks[checkOf(code)]
}

// shipped are the prefixes of the shipped bundles' own codes. Their rules judge the members' health too.
var shipped = strings.Fields(`cloudnative_pg elasticsearch etcd galera kafka mongodb mysql nats patroni postgresql prometheus rabbitmq redis
	redis_cluster redis_replication zookeeper`)

func aboutHealth(code string) bool {
	prefix, _, _ := strings.Cut(code, ".")
	return healthRisks[prefix] != "" || slices.Contains(shipped, prefix)
}

// needsText describes a policy's preconditions.
func needsText(needs []v1alpha1.Need) string {
	var parts []string
	for _, n := range needs {
		parts = append(parts, strings.TrimSpace(n.Action+" "+n.Subject))
	}
	return "the application has done: " + strings.Join(parts, ", ")
}
