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

// createTables creates the first tables. If that fails in an empty directory, it empties the directory again. If the agent dies meanwhile,
// it leaves unfinishedFile for setAsideUnfinished.
func (o Options) createTables(ctx context.Context) error {
	before, err := o.dataEntries()
	if err != nil {
		return err
	}
	if len(before) > 0 { // files that were there before must not be deleted after a failure
		return o.installTables(ctx)
	}
	marker := filepath.Join(o.DataDir, unfinishedFile)
	if err := cmp.Or(os.WriteFile(marker, nil, 0o600), o.syncDataDir()); err != nil {
		return fmt.Errorf("creating the first tables: %w", err)
	}
	failure := o.installTables(ctx)
	if failure != nil {
		if err := o.forEachDataEntry(os.RemoveAll); err != nil {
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

// installTables runs mariadb-install-db. Without that binary the server is MySQL, which creates its first tables itself.
func (o Options) installTables(ctx context.Context) error {
	const installer = "mariadb-install-db"
	if _, err := exec.LookPath(installer); err == nil {
		_, err = o.runWithServerArgs(ctx, installer, "--auth-root-authentication-method=normal", "--skip-test-db", "--wsrep-on=OFF")
		return err
	}
	if _, err := os.Stat(filepath.Join(o.DataDir, "mysql.ibd")); err == nil {
		return nil
	}
	_, err := o.runWithServerArgs(ctx, o.Server[0], "--initialize-insecure")
	return err
}

// setAsideUnfinished moves the data to lost+found if the agent died in createTables. It deletes nothing: a person may have restored
// a backup since.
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
		err = o.forEachDataEntry(func(entry string) error { return os.Rename(entry, filepath.Join(aside, filepath.Base(entry))) })
	}
	if err != nil {
		return fmt.Errorf("moving unfinished tables aside: %w", err)
	}
	return errors.Join(os.Remove(marker), o.syncDataDir())
}

// dataEntries lists the data directory without lost+found and without hidden names, which MySQL allows in a new data directory
// ("Initializing the Data Directory").
func (o Options) dataEntries() ([]os.DirEntry, error) {
	entries, err := os.ReadDir(o.DataDir)
	return slices.DeleteFunc(entries, func(e os.DirEntry) bool { return strings.HasPrefix(e.Name(), ".") || e.Name() == lostFound }), err
}

// forEachDataEntry calls do with the path of each of dataEntries, and joins the errors.
func (o Options) forEachDataEntry(do func(path string) error) error {
	entries, err := o.dataEntries()
	for _, e := range entries {
		err = errors.Join(err, do(filepath.Join(o.DataDir, e.Name())))
	}
	return err
}
