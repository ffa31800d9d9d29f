package screen

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/internal/plugin/scan"
)

func TestScan(t *testing.T) {
	application := func(name string, replicas int, sight scan.Visibility) scan.Application {
		return scan.Application{Namespace: "shop", Name: name, Sets: []scan.Set{{Name: name, Replicas: replicas}}, Visibility: sight, Command: "guard " + name}
	}
	t.Run("single pods share a line", func(t *testing.T) {
		r := &scan.Report{}
		for i := range 13 {
			r.Applications = append(r.Applications, application(fmt.Sprint("a", i), 1, scan.PodsOnly))
		}
		require.Equal(t, "  Single pod 13 applications, each down while its pod moves: shop/a0, shop/a1, shop/a2 and 10 more. -o wide shows each\n", Scan(r, Style{}))
		require.Contains(t, Scan(r, Style{Wide: true}), "guard a12")
	})
	t.Run("no application without sight is passed over", func(t *testing.T) {
		guarded := application("wiki", 2, scan.PodsOnly)
		guarded.Guard = "by policy default"
		text := Scan(&scan.Report{Applications: []scan.Application{application("db", 1, scan.Unseen), guarded}}, Style{})
		require.Regexp(t, "(?s)shop/db.*Members +the ACM cannot see them.*shop/wiki.*its policy looks at pods only", text)
	})
	t.Run("sum", func(t *testing.T) {
		sum := &scan.Sum{Applications: 15, Pods: 44, PodsOnly: 3, ProtectedBy: map[scan.Protection]int{scan.ByAssent: 15, scan.HeldUnseen: 29}}
		require.Contains(t, Scan(&scan.Report{Sum: sum}, Style{}),
			"Protected in a drain: 15 by Assent (3 by readiness alone), 0 only by a PDB, 0 by nothing. Held by Assent, but unseen by the ACM: 29")
	})
}
