//go:build !etcdonly

package scenario

func (h *here) postgresql() [][2]string {
	programs := h.postgresPrograms()
	return [][2]string{
		{entryPoint, notAsRoot(" ", image(h.root, "postgres"), programs)},
		// The machine may have none of these, or those of an older release.
		{"pg_basebackup", programs + "/pg_basebackup"},
		{"pg_isready", programs + "/pg_isready"},
	}
}
