package sizes

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// zoneRuleOverGroups is the zone rule as a team would write it over input.target.groups.shard.
const zoneRuleOverGroups = `
defer contains {"code": "shop.zones_of_groups", "message": "m"} if {
	some group in input.target.groups.shard
	zones := {data.facts.pods[pod].zone | some pod in data.facts.shards[group.name].in_sync; pod in data.acm.pod.staying}
	count(zones) < 2
}
`

// placement is a random application, and a restart of one of its pods.
type placement struct {
	*world
	target   int
	inFlight []int
}

// randomPlacement returns thousands of well-placed shards, and hides a few among them whose copies are anywhere, and in any state.
func randomPlacement(seed uint64) placement {
	random := rand.New(rand.NewPCG(seed, 0))
	pods := 3 * (2 + random.IntN(9))
	p := placement{world: newWorld(pods, map[string]*facts.Shard{}), target: random.IntN(pods)}
	for range 2000 + random.IntN(3000) {
		p.shards[fmt.Sprint("shard-", random.Uint32())] = healthyShard(oneInEachZone(random, pods)...)
	}
	for range random.IntN(3) {
		others := slices.DeleteFunc(random.Perm(pods), func(i int) bool { return i == p.target })
		odd := healthyShard(append(others[:random.IntN(5)], p.target)...)
		odd.InSync = slices.DeleteFunc(odd.InSync, func(string) bool { return random.IntN(4) == 0 })
		odd.MinInSync = 1 + random.IntN(3)
		p.shards[fmt.Sprint("shard-", random.Uint32())] = odd
	}
	// Others of the target's zone share only the odd shards with it.
	for i := p.target % 3; i < pods; i += 3 {
		switch draw := random.IntN(6); {
		case i == p.target:
		case draw == 0:
			p.pods[podName(i)].Available = false
		case draw <= 2:
			p.inFlight = append(p.inFlight, i)
		}
	}
	return p
}

func (p placement) stays(pod string) bool {
	isInFlight := slices.ContainsFunc(p.inFlight, func(i int) bool { return podName(i) == pod })
	return pod != podName(p.target) && p.pods[pod].Available && !isInFlight
}

// expectedCodes visits every shard, and returns the codes that some shard calls for. It knows nothing of classes or kinds.
func (p placement) expectedCodes() map[string]bool {
	target := podName(p.target)
	someoneIsAway := slices.ContainsFunc(slices.Collect(maps.Keys(p.pods)), func(pod string) bool { return pod != target && !p.stays(pod) })
	codes := map[string]bool{}
	add := func(code string, holds bool) { codes[code] = codes[code] || holds }
	for _, shard := range p.shards {
		if !slices.Contains(shard.Replicas, target) {
			continue
		}
		left := slices.DeleteFunc(slices.Clone(shard.InSync), func(pod string) bool { return !p.stays(pod) })
		zones := map[string]bool{}
		for _, pod := range left {
			zones[p.pods[pod].Zone] = true
		}
		away := slices.DeleteFunc(slices.Clone(shard.Replicas), p.stays)
		inSync := slices.Contains(shard.InSync, target)
		replicas := len(shard.Replicas)
		tooFew := inSync && len(left) > 0 && len(left) < shard.MinInSync
		add("shop.two_zones", len(zones) < 2)
		add("shop.zones_of_groups", len(zones) < 2)
		add("budget.shard", len(away) > 1)
		add("shards.catching_up", !inSync)
		add("shards.others_behind", inSync && len(shard.InSync) < replicas)
		add("shards.min_in_sync", tooFew && replicas > shard.MinInSync)
		add("shards.unsatisfiable", replicas < shard.MinInSync || (tooFew && replicas == shard.MinInSync))
		add("shards.last_copy", inSync && len(left) == 0 && replicas > 1)
		add("only listed copy", replicas == 1 && someoneIsAway)
	}
	return codes
}

func TestBundlesAgreeWithAnOracle(t *testing.T) {
	const seeds = 60
	everywhere := []string{"shop.two_zones", "shop.zones_of_groups", "shards.catching_up", "shards.min_in_sync", "shards.unsatisfiable", "shards.last_copy"}
	for name, own := range map[string][]string{
		"kafka": {"budget.shard"}, "elasticsearch": {"budget.shard"}, "rabbitmq": {"shards.others_behind"}, "nats": nil,
	} {
		t.Run(name, func(t *testing.T) {
			policy := loadPolicy(t, name, zoneRuleOfManual(t)+zoneRuleOverGroups, generousCPULimit)
			shardOptions, _ := policy.Options(decision.OptionsKey{Type: "deployment", Stage: "remove"}).Checks["shards"].(map[string]any)
			timesExpected := map[string]int{}
			compared := slices.Concat(everywhere, own)
			for seed := range uint64(seeds) {
				p := randomPlacement(seed)
				steps := []decision.Instance{restart(p.target)}
				for _, i := range p.inFlight {
					steps = append(steps, restarting(i))
				}
				reasons := p.reasonsFor(t, policy, steps...)
				expected := p.expectedCodes()
				if shardOptions["lists_down_copies"] != true && expected["only listed copy"] {
					expected["shards.last_copy"] = true
				}
				for _, code := range compared {
					_, given := reasons[code]
					require.Equal(t, expected[code], given, "seed %d, code %s; reasons: %v", seed, code, reasons)
					if given {
						timesExpected[code]++
					}
				}
			}
			for _, code := range compared {
				require.Positive(t, timesExpected[code], "no seed calls for %s", code)
				require.Less(t, timesExpected[code], seeds, "every seed calls for %s", code)
			}
		})
	}
}
