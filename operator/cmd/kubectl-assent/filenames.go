package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"assent.dev/assent/operator/internal/plugin/change"
)

// filenames holds the flags -f and -R. They work as in kubectl apply (FilenameParam in k8s.io/cli-runtime).
type filenames struct {
	names     []string
	recursive bool
}

func (f *filenames) addFlags(cmd *cobra.Command, usage string) {
	cmd.Flags().StringSliceVarP(&f.names, "filename", "f", nil, usage)
	cmd.Flags().BoolVarP(&f.recursive, "recursive", "R", false, "also read the subfolders of a folder")
	completeFlag(cmd, "filename", completeFiles)
}

// readSets returns the StatefulSets and LiStatefulSets of all files, in order. It fails if there are none.
func (f filenames) readSets(ctx context.Context, stdin io.Reader) ([]*unstructured.Unstructured, error) {
	if len(f.names) == 0 {
		return nil, errors.New("-f: name a file, or - for standard input")
	}
	all, err := f.readObjects(ctx, stdin, change.SetKinds)
	if err == nil && len(all) == 0 {
		return nil, fmt.Errorf("-f %s: has no StatefulSet and no LiStatefulSet", strings.Join(f.names, ","))
	}
	return all, err
}

// readObjects returns the objects of the given kinds from all files, in order.
func (f filenames) readObjects(ctx context.Context, stdin io.Reader, kinds change.KindFilter) (all []*unstructured.Unstructured, err error) {
	for _, name := range f.names {
		files, err := f.expandName(name)
		if err != nil {
			return nil, fmt.Errorf("-f %s: %w", name, err)
		}
		for _, file := range files {
			objects, err := readManifests(ctx, file, stdin, kinds)
			if err != nil {
				return nil, fmt.Errorf("-f %s: %w", file, err)
			}
			all = append(all, objects...)
		}
	}
	return all, nil
}

// expandName returns the files of a folder or a glob pattern. It returns any other name unchanged.
func (f filenames) expandName(name string) (files []string, err error) {
	paths := []string{name}
	if name == "-" || isURL(name) {
		return paths, nil
	}
	if _, statErr := os.Stat(name); statErr != nil {
		paths, err = filepath.Glob(name)
		if err != nil || len(paths) == 0 {
			return nil, statErr
		}
	}
	for _, top := range paths {
		err = errors.Join(err, filepath.WalkDir(top, func(path string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
			case d.IsDir() && path != top && !f.recursive:
				return fs.SkipDir
			case !d.IsDir() && (path == top || slices.Contains([]string{".json", ".yaml", ".yml"}, filepath.Ext(path))):
				files = append(files, path)
			}
			return err
		}))
	}
	return files, err
}

func isURL(name string) bool {
	return strings.HasPrefix(name, "http://") || strings.HasPrefix(name, "https://")
}

func readManifests(ctx context.Context, name string, stdin io.Reader, kinds change.KindFilter) ([]*unstructured.Unstructured, error) {
	switch {
	case name == "-":
		return change.Manifests(stdin, kinds)
	case isURL(name):
		return downloadManifests(ctx, name, kinds)
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return change.Manifests(file, kinds)
}

func downloadManifests(ctx context.Context, url string, kinds change.KindFilter) ([]*unstructured.Unstructured, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the server answers with status %d", response.StatusCode)
	}
	return change.Manifests(response.Body, kinds)
}

// lastOfEach drops a manifest if a later one is for the same object, since the later one wins in kubectl apply.
func lastOfEach(all []*unstructured.Unstructured, namespace string) []*unstructured.Unstructured {
	key := func(m *unstructured.Unstructured) [3]string {
		return [3]string{m.GetKind(), cmp.Or(m.GetNamespace(), namespace), m.GetName()}
	}
	last := map[[3]string]*unstructured.Unstructured{}
	for _, m := range all {
		last[key(m)] = m
	}
	return slices.DeleteFunc(all, func(m *unstructured.Unstructured) bool { return last[key(m)] != m })
}
