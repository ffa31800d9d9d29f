package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// unfinishedFile is in the data directory while the first tables are created there. Neither server finishes what was cut off:
// mariadb-install-db takes a half-made database mysql for a whole one, and MySQL refuses a directory that is not empty.
const unfinishedFile = ".assent-unfinished"

// lostFound is the one folder that a copy to another member leaves out (wsrep_sst_rsync, and mariabackup's cpat).
const lostFound = "lost+found"

// createTables creates the first tables. After a failure or the agent's death, the next try finds the directory as this one did.
func (o Options) createTables(ctx context.Context) error {
	before, err := o.dataEntries()
	if err != nil {
		return err
	}
	if len(before) > 0 { // not ours to clear
		return o.install(ctx)
	}
	marker := filepath.Join(o.DataDir, unfinishedFile)
	if err := cmp.Or(os.WriteFile(marker, nil, 0o600), o.syncDataDir()); err != nil {
		return fmt.Errorf("creating the first tables: %w", err)
	}
	failure := o.install(ctx)
	if failure != nil {
		if err := o.eachEntry(os.RemoveAll); err != nil {
			return errors.Join(failure, err)
		}
	}
	return errors.Join(failure, os.Remove(marker), o.syncDataDir())
}

// syncDataDir makes the marker's creation or removal outlast a power cut. Only a sync of its directory does that (fsync(2)).
func (o Options) syncDataDir() error {
	dir, err := os.Open(o.DataDir)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func (o Options) install(ctx context.Context) (err error) {
	const install = "mariadb-install-db"
	if _, missing := exec.LookPath(install); missing == nil {
		_, err = o.run(ctx, install, "--auth-root-authentication-method=normal", "--skip-test-db", "--wsrep-on=OFF")
	} else if _, missing := os.Stat(filepath.Join(o.DataDir, "mysql.ibd")); missing != nil {
		_, err = o.run(ctx, o.Server[0], "--initialize-insecure") // MySQL's server creates its first tables itself
	}
	return err
}

// setAsideUnfinished empties the directory after a death in createTables. It deletes nothing: a person may have restored a backup since.
func (o Options) setAsideUnfinished() error {
	marker := filepath.Join(o.DataDir, unfinishedFile)
	if _, err := os.Stat(marker); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	aside := filepath.Join(o.DataDir, lostFound)
	err := os.MkdirAll(aside, 0o750)
	if err == nil {
		aside, err = os.MkdirTemp(aside, "unfinished-")
	}
	if err == nil {
		o.Log.Warn("the creation of the first tables was cut off; moving what is there aside", "to", aside)
		err = o.eachEntry(func(entry string) error { return os.Rename(entry, filepath.Join(aside, filepath.Base(entry))) })
	}
	if err != nil {
		return fmt.Errorf("moving unfinished tables aside: %w", err)
	}
	return errors.Join(os.Remove(marker), o.syncDataDir())
}

// dataEntries leaves out hidden names, which MySQL allows in a new data directory ("Initializing the Data Directory"), and lost+found.
func (o Options) dataEntries() ([]os.DirEntry, error) {
	entries, err := os.ReadDir(o.DataDir)
	return slices.DeleteFunc(entries, func(e os.DirEntry) bool { return strings.HasPrefix(e.Name(), ".") || e.Name() == lostFound }), err
}

func (o Options) eachEntry(do func(path string) error) error {
	entries, err := o.dataEntries()
	for _, e := range entries {
		err = errors.Join(err, do(filepath.Join(o.DataDir, e.Name())))
	}
	return err
}
