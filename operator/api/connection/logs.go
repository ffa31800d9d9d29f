package connection

import (
	"path"
	"slices"
	"strings"
)

// logLayouts has the settings and the usual folders of each system's log, by the first of its layout's images.
var logLayouts = map[string]struct {
	sources []Source
	folders []string
}{
	"etcd":      {[]Source{"--wal-dir", "ETCD_WAL_DIR"}, []string{"member/wal"}},
	"kafka":     {[]Source{"KAFKA_METADATA_LOG_DIR", "KAFKA_CFG_METADATA_LOG_DIR"}, nil},
	"mongo":     {nil, []string{"journal"}},
	"mysql":     {[]Source{"--innodb-log-group-home-dir", "--innodb_log_group_home_dir"}, []string{"#innodb_redo"}},
	"postgres":  {[]Source{"POSTGRES_INITDB_WALDIR", "POSTGRESQL_INITDB_WAL_DIR", "--waldir"}, []string{"pg_wal"}},
	"redis":     {nil, []string{"appendonlydir"}},
	"zookeeper": {[]Source{"ZOO_DATA_LOG_DIR"}, nil},
}

// addLogsAndModes notes what else the server's spec says about the data, beside its directories.
func (s *Storage) addLogsAndModes(server container, system string) {
	s.LogFolders = logLayouts[system].folders
	for _, source := range logLayouts[system].sources {
		if dir := server.textOf(source); path.IsAbs(dir) && !strings.Contains(dir, "$") {
			s.Logs = append(s.Logs, dir)
		}
	}
	switch system {
	case "consul", "vault":
		words := strings.Fields(strings.Join(slices.Concat(server.Command, server.Args), " "))
		s.InMemory = slices.Contains(words, "-dev")
	case "redis":
		s.IgnoresLog = server.textOf("--appendonly") == "no" || server.textOf("REDIS_AOF_ENABLED") == "no"
	}
}
