package kube

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestAnIdlePartLastsUntilOneOfItsPodsChanges(t *testing.T) {
	inFirstBlock := func(name string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Name: name, Labels: map[string]string{v1alpha1.LabelSet: "db", v1alpha1.LabelBlock: "0"}}
	}
	block := v1alpha1.PodIndexName("db", 0)
	busy := &corev1.Pod{ObjectMeta: inFirstBlock("db-1")}
	idle := &corev1.Pod{ObjectMeta: inFirstBlock("db-2")}
	operation := &v1alpha1.Operation{ObjectMeta: inFirstBlock("db-0-dis-1")}
	parts := map[string]IdlePart[string]{block: {Summary: "the others", BusyPods: sets.New("db-1")}}
	for name, c := range map[string]struct {
		change func(*Blocks[string])
		lasts  bool
	}{
		"a busy pod":        {func(b *Blocks[string]) { b.Changed(busy) }, true},
		"an Operation":      {func(b *Blocks[string]) { b.Changed(operation) }, true},
		"Wake":              {func(b *Blocks[string]) { b.Wake(block) }, true},
		"an idle pod":       {func(b *Blocks[string]) { b.Changed(idle) }, false},
		"a new StatefulPod": {func(b *Blocks[string]) { b.Changed(&v1alpha1.StatefulPod{ObjectMeta: inFirstBlock("db-2-i1")}) }, false},
		"WakePods":          {func(b *Blocks[string]) { b.WakePods(block) }, false},
		"WakeAll":           {(*Blocks[string]).WakeAll, false},
	} {
		for when, duringReconcile := range map[string]bool{"during the reconcile": true, "after it": false} {
			t.Run(name+" "+when, func(t *testing.T) {
				blocks := &Blocks[string]{}
				blocks.Changed(idle)
				selection := blocks.Select("basis")
				if duringReconcile {
					c.change(blocks)
				}
				blocks.Keep(selection, nil, parts)
				if !duringReconcile {
					c.change(blocks)
				}

				next := blocks.Select("basis")
				require.Equal(t, c.lasts, len(next.Idle) == 1)
				require.Equal(t, !c.lasts, next.Reads(idle))
				require.True(t, next.Reads(busy))
				require.True(t, next.Reads(operation))
				require.Empty(t, blocks.Select("another basis").Idle)
			})
		}
	}
}
