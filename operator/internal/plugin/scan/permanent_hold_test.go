package scan

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestAFinalHoldIsAnnounced(t *testing.T) {
	const etcd = "image: gcr.io/etcd-development/etcd:v3.7.3"
	toDo := func(pods int32, container, policy string, checks ...string) string {
		sets := objects{sized(pods, set("db", container, "labels: {assent.dev/policy: "+policy+"}"))}
		for _, own := range checks {
			sets = append(sets, parsed[v1alpha1.Policy](`{metadata: {name: own}, spec: {extends: etcd, checks: %s}}`, own))
		}
		for _, todo := range scanned(t, Request{}, sets...)[0].ToDo {
			return todo.Command
		}
		return ""
	}
	require.Regexp(t, `kind: Policy.*"unavoidable".* && kubectl assent guard db --policy=db`, toDo(2, etcd, "etcd"))
	require.Contains(t, toDo(2, etcd, "own", "{}"), "patch policies.assent.dev own")
	require.Empty(t, toDo(2, etcd, "own", "{restart: {outage: unavoidable}}"))
	require.Empty(t, toDo(1, etcd, "etcd"))
	require.Empty(t, toDo(3, etcd, "etcd"))
	require.Empty(t, toDo(2, with("postgres:17", "POSTGRES_PASSWORD", "x"), "postgresql"))
}
