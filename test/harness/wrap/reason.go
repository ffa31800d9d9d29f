package wrap

import "assent.dev/assent/operator/api/v1alpha1"

// meanings are those that the shipped rules declare for the codes that the operator's tests use.
var meanings = map[string]v1alpha1.Reason{
	"budget.application":            {Ends: v1alpha1.EndsWithRepair, Cost: v1alpha1.CostsOutage},
	"caught_up.lagging":             {Ends: v1alpha1.EndsByItself, Cost: v1alpha1.CostsData},
	"caught_up.unknown":             {Ends: v1alpha1.EndsWithRepair, Cost: v1alpha1.CostsData},
	"cloudnative_pg.lagging":        {Ends: v1alpha1.EndsByItself, Cost: v1alpha1.CostsData},
	"cloudnative_pg.primary":        {Ends: v1alpha1.EndsByItself, Cost: v1alpha1.CostsPause},
	"guard.data_unknown":            {Ends: v1alpha1.EndsWithRepair, Cost: v1alpha1.CostsData},
	"guard.disk_fails":              {Ends: v1alpha1.EndsWithRepair, Cost: v1alpha1.CostsData},
	"guard.not_on_disk":             {Ends: v1alpha1.EndsWithRepair, Cost: v1alpha1.CostsData, Setting: `{"guard":{"accept_data_loss":true}}`},
	"leader.election":               {Ends: v1alpha1.EndsByItself, Cost: v1alpha1.CostsOutage},
	"leader.last":                   {Ends: v1alpha1.EndsByItself, Cost: v1alpha1.CostsNothing},
	"leader.none":                   {Ends: v1alpha1.EndsWithRepair, Cost: v1alpha1.CostsOutage},
	"leader.settling":               {Ends: v1alpha1.EndsByItself, Cost: v1alpha1.CostsNothing},
	"leader.transfer_first":         {Ends: v1alpha1.EndsByItself, Cost: v1alpha1.CostsPause},
	"mongodb.no_candidate":          {Ends: v1alpha1.EndsWithRepair, Cost: v1alpha1.CostsOutage},
	"mongodb.still_member":          {Ends: v1alpha1.EndsWithDecision, Cost: v1alpha1.CostsOutage, Setting: `{"actions":{"remove_members":true}}`},
	"pace.soak":                     {Ends: v1alpha1.EndsAsPlanned, Cost: v1alpha1.CostsNothing, Setting: `{"pace":false}`},
	"primary.last":                  {Ends: v1alpha1.EndsByItself, Cost: v1alpha1.CostsNothing},
	"primary.stays":                 {Ends: v1alpha1.EndsWithDecision, Cost: v1alpha1.CostsData},
	"quorum.lost":                   {Ends: v1alpha1.EndsWithRepair, Cost: v1alpha1.CostsOutage},
	"quorum.majority":               {Ends: v1alpha1.EndsWithRepair, Cost: v1alpha1.CostsOutage},
	"quorum.scale_in":               {Ends: v1alpha1.EndsWithRepair, Cost: v1alpha1.CostsOutage},
	"quorum.single":                 {Ends: v1alpha1.EndsWithDecision, Cost: v1alpha1.CostsOutage},
	"redis.no_candidate":            {Ends: v1alpha1.EndsWithRepair, Cost: v1alpha1.CostsOutage},
	"redis_replication.not_on_disk": {Ends: v1alpha1.EndsWithRepair, Cost: v1alpha1.CostsData, Setting: `{"guard":{"accept_data_loss":true}}`},
	"shards.transfer_first":         {Ends: v1alpha1.EndsByItself, Cost: v1alpha1.CostsPause},
	"shards.unknown":                {Ends: v1alpha1.EndsWithRepair, Cost: v1alpha1.CostsData},
	"window.closed":                 {Ends: v1alpha1.EndsAsPlanned, Cost: v1alpha1.CostsNothing, Setting: `{"window":false}`},
	"window.freeze":                 {Ends: v1alpha1.EndsAsPlanned, Cost: v1alpha1.CostsNothing, Setting: `{"window":false}`},
	"zookeeper.two_ensembles":       {Ends: v1alpha1.EndsWithDecision, Cost: v1alpha1.CostsData},
}

// Reason returns a reason as the operator stores it, with its rule's meaning. Any other code is of a rule that declares nothing.
func Reason(code string) v1alpha1.Reason {
	r := meanings[code]
	r.Code = code
	return r
}
