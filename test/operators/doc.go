// Package operators runs other projects' operators, and guards what they own as docs/guard-a-database.md says.
// Its tests have the build tag operators: make test-operators.
//
// RabbitMQ's cluster operator and Zalando's postgres-operator each run with their own roles, and roll three real servers under write load.
// No pod may go while a rule defers. Without that rule the rollout must end, with one approved step for each pod and no lost write.
//
// The tests build from Go modules and run no container images. So they differ from production:
//
//   - The scripts in the folder images start Debian's RabbitMQ, Patroni and PostgreSQL.
//   - RabbitMQ finds its peers in a list of addresses.
//   - Zalando's operator has a main of ours, without its HTTP API and its access to the databases. Patroni's store is in ConfigMaps.
//
// Other operators do not fit. Strimzi is written in Java. ECK and the MongoDB operators need their own images. Not every Go module proxy
// serves mariadb-operator, or Percona's operator for XtraDB Cluster.
package operators
