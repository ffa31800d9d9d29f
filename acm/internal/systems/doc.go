// Package systems has the databases that the ACM knows. Each has a folder here with its collector, actions and recordings, and below
// that its client and its agent, where it has them. The folder common has what they share. facts/collectors registers them.
//
// Each system's doc.go ends with its misleading answers and its tests of the six questions. These lists follow the package clause, so that
// they stay out of the generated reference. Their tests check facts, and the bundles' tests check verdicts. "recordings only" means
// edited or scripted answers. No collector sees a second cluster that has not answered since the ACM started.
package systems

// Misleading answers that shared code handles. Each test fails if the answer is believed.
//
//   - A frozen process takes the connection and says nothing, for ever. In truth nothing is known of it, and nobody
//     else waits. (common/ask/ask_test.go "TestEveryPodIsAskedAtOnceAndEachReplyIsItsOwn")
//   - Something answers, and makes no sense. In truth nothing is known of the member.
//     (../cli/collect_test.go "TestEveryCollectorTreatsOddRepliesAlike")
//   - Java and etcd end with exit code 143 when they are asked to. In truth nothing has crashed.
//     (../../../operator/internal/plan/statefulpod/evidence_test.go "it was stopped and starts again")
//   - A reply is endless, compressed, nested or slow, or declares a huge length. Each collector's bounds end it.
//     (../cli/replies_test.go "TestCollectors")
//   - Two bytes of JSON, or a short line, become hundreds in memory. The memory limit counts what is decoded.
//     (../cli/replies_test.go "JSON of zeros")
//   - A long name is repeated for each shard. Names and lists of members have bounds.
//     (../cli/replies_test.go "a long topic")
//   - MySQL asks for a local file. The driver never gets the packet. (../cli/replies_test.go "a local file")
//   - MongoDB's clusterTime has another type, and the driver panics. The driver never gets the packet.
//     (../cli/replies_test.go "a false time")
//   - A number is NaN or infinite. It counts as unknown. (common/ask/each_test.go "FuzzNumber")
//   - An answer has no lag, or null, which is less than any number. In truth nothing is known of it: MySQL reports none
//     once replication is broken. (../facts/httpjson/compare_test.go "TestWhatIsNotToldIsLessThanNothing")
//   - An HTTP server answers 404 or 503. In truth that may mean "none", or be a valid answer; the settings say which.
//     (../facts/httpjson/status_test.go "TestTheSettingsSayWhatAnotherStatusMeans")
//   - A Prometheus query succeeds, with warnings or isPartial. In truth some of the data is missing.
//     (../facts/prometheus/collector_test.go "TestWhatIsNoNumberOrNotCompleteIsUnknown")
//   - A replica says that it is connected. In truth its source is dead.
//     (common/replicas/collector_test.go "TestAReplicaThatStillHearsADeadPrimaryIsNotBelieved")
//   - A replica has all that its source has. In truth that source is a replica, and behind.
//     (common/replicas/collector_test.go "TestAReplicaOfAReplicaIsAsFarBehindAsBoth")
//   - One server follows nobody. In truth the primary of a second cluster is down.
//     (common/replicas/collector_test.go "TestASecondPrimaryCountsWhileItIsDown")
