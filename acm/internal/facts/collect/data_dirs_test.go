package collect

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/operator/api/connection"
)

func TestDataDirs(t *testing.T) {
	mounts := map[string]connection.VolumeKind{"/data": connection.EmptyDir, "/data/kept": connection.Lasting}
	// collect returns the member after one collection. The server refuses the question if it has no directories.
	collect := func(last *dataDirs, uid string, spec connection.Storage, healthy *bool, reported ...string) *facts.Member {
		if spec.Mounts == nil {
			spec.Mounts = mounts
		}
		pod := &facts.Pod{UID: uid, Phase: "Running", IP: "127.0.0.1", Storage: spec}
		pods := facts.NewStore(nil).Apply(facts.Changes{Pods: map[string]*facts.Pod{"db-0": pod}})
		c := &ask.Each[any]{Locate: func(context.Context, *facts.Pod) ([]string, error) {
			if reported == nil {
				return nil, errors.New("permission denied")
			}
			return reported, nil
		}}
		m := &facts.Member{Healthy: healthy}
		*last = last.markEphemeral(t.Context(), c, pods, &facts.Facts{Members: map[string]*facts.Member{"db-0": m}}, time.Unix(1000, 0))
		return m
	}
	onPVC := connection.Storage{Dirs: []string{"/data/kept"}, Guessed: true}
	unmounted := connection.Storage{Dirs: []string{"/var/lib/db"}, Guessed: true}
	unknownImage := func(pvc, emptyDir string) connection.Storage {
		return connection.Storage{Mounts: map[string]connection.VolumeKind{pvc: connection.Lasting, emptyDir: connection.EmptyDir}}
	}
	for name, c := range map[string]struct {
		spec     connection.Storage
		reported []string
		lost     string
		unknown  bool
	}{
		"on the PVC, against the default": {spec: unmounted, reported: []string{"/data/kept/db", "", "./"}},
		"in an emptyDir":                  {spec: onPVC, reported: []string{"/data/db"}, lost: "/data/db"},
		"in the container":                {spec: onPVC, reported: []string{"/database"}, lost: "/database"},
		"one of two":                      {spec: onPVC, reported: []string{"/data/kept", "/wal"}, lost: "/wal"},
		"refused, default on the PVC":     {spec: onPVC},
		"refused, default on no volume":   {spec: unmounted, unknown: true},

		"a log beside the reported directory": {spec: connection.Storage{Logs: []string{"/wal"}}, reported: []string{"/data/kept"}, lost: "/wal"},
		"a VOLUME of the image": {
			spec:     connection.Storage{Mounts: map[string]connection.VolumeKind{"/pg": connection.Lasting, "/pg/data": connection.ImageVolume}},
			reported: []string{"/pg/data"}, unknown: true,
		},

		"unknown image, a PVC for backups":       {spec: unknownImage("/data/backups", "/srv/db"), unknown: true},
		"unknown image, a PVC at a usual place":  {spec: unknownImage("/data", "/tmp"), unknown: true},
		"unknown image that names its directory": {spec: unknownImage("/srv", "/data"), reported: []string{"/srv/db"}},
	} {
		t.Run(name, func(t *testing.T) {
			m := collect(&dataDirs{}, "a", c.spec, new(true), c.reported...)
			require.Equal(t, c.lost, m.DataDir)
			require.Equal(t, c.lost != "", m.Persists != nil && !*m.Persists)
			require.Equal(t, c.unknown, m.Unknown["persists"] != "")
		})
	}
	t.Run("all data is in memory", func(t *testing.T) {
		require.Equal(t, new(false), collect(&dataDirs{}, "a", connection.Storage{Dirs: onPVC.Dirs, InMemory: true}, new(true)).Persists)
	})
	t.Run("the answer counts while that pod is silent", func(t *testing.T) {
		last := &dataDirs{}
		collect(last, "a", onPVC, new(true), "/data/db")
		require.Equal(t, "/data/db", collect(last, "a", onPVC, nil).DataDir)
		require.Empty(t, collect(last, "b", onPVC, nil).DataDir)
	})
}
