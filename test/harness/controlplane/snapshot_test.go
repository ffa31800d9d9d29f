package controlplane

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/test/harness/wait"
)

func TestRestore(t *testing.T) {
	ctx := t.Context()
	cp, err := Start(ctx, Options{ControllerManager: true})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, cp.Stop()) })
	core := clients(t, cp.Config()).CoreV1()
	configMaps := core.ConfigMaps("default")
	create := func(name string, finalizers ...string) *corev1.ConfigMap {
		created, err := configMaps.Create(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name, Finalizers: finalizers}}, metav1.CreateOptions{})
		require.NoError(t, err)
		return created
	}
	edited, deleted := create("edited"), create("deleted")
	snapshot, err := cp.Snapshot(ctx)
	require.NoError(t, err)
	edited.Data = map[string]string{"key": "value"}
	_, err = configMaps.Update(ctx, edited, metav1.UpdateOptions{})
	require.NoError(t, err)
	require.NoError(t, configMaps.Delete(ctx, deleted.Name, metav1.DeleteOptions{}))
	create("added", "example.com/stays")

	require.NoError(t, cp.Restore(ctx, snapshot, ""))

	for _, was := range []*corev1.ConfigMap{edited, deleted} {
		is, err := configMaps.Get(ctx, was.Name, metav1.GetOptions{})
		require.NoError(t, err)
		require.Equal(t, was.UID, is.UID)
		require.Empty(t, is.Data)
	}
	_, err = configMaps.Get(ctx, "added", metav1.GetOptions{})
	require.True(t, apierrors.IsNotFound(err), "%v", err)
	_, err = core.Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "later"}}, metav1.CreateOptions{})
	require.NoError(t, err)
	wait.NoError(t, "the controllers to run again", func() error {
		_, err := core.ServiceAccounts("later").Get(ctx, "default", metav1.GetOptions{})
		return err
	})
}
