// Package forecast compares kubectl assent maintain --dry-run with what kubectl drain then does, on clusters without Assent.
// It also compares it with whole runs of maintain, after a change that may keep pods from coming back: 26 seeds try each of those hazards.
//
//	ASSENT_SEEDS=100 make test-integration PACKAGES=./test/suites/forecast TESTFLAGS=-v
//
// With the tag charts, it forecasts the upgrade of a healthy cluster with other people's charts, which stay outside the repository:
//
//	ASSENT_CHARTS=/folder make test-integration PACKAGES=./test/suites/forecast TESTFLAGS='-v -tags integration,charts -run TestCharts'
//
// ASSENT_SEEDS (4) is the number of clusters, and ASSENT_FIRST_SEED (1) the first seed. ASSENT_SEED runs one seed alone.
// A seed decides the nodes, the workloads and the faults. The scheduler decides where the pods run, so a replay may differ in that.
//
// The API server, the controllers, the scheduler, kubectl and the plugin are real. kwok plays the nodes, and the test plays the
// database operators, and the answers of Assent's operator. Neither shares code with the product.
//
// The clusters share one control plane. Each has its own namespace and nodes, and all its pods select those nodes. So no pod competes
// with that of another cluster for room, or counts in its topology spread.
package forecast
