package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"
)

func TestFilenames(t *testing.T) {
	set := func(name string) string {
		return `{"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "` + name + `"}}`
	}
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String("kind: Secret\r\n---\r\n" + set("wide") + "\r\n")
	require.NoError(t, err)
	saved := fstest.MapFS{}
	for name, text := range map[string]string{
		"chart/a.yaml": set("a"), "chart/b.json": "\ufeff" + set("b"), "chart/secret.yml": "kind: Secret", "chart/README.md": "[", "chart/more/c.yaml": set("c"),
		"list.txt": "kind: List\nitems: [" + set("d") + ", null, {kind: List, items: [" + set("e") + "]}]",
		"typed":    "apiVersion: apps/v1\nkind: StatefulSetList\nitems: [{metadata: {name: f}}]",
		"wide":     wide, "bad/x.yaml": "[",
	} {
		saved[name] = &fstest.MapFile{Data: []byte(text)}
	}
	t.Chdir(t.TempDir())
	require.NoError(t, os.CopyFS(".", saved))
	server := httptest.NewServer(http.FileServerFS(saved))
	defer server.Close()

	for _, c := range []struct {
		names, want, refused string
		recursive            bool
	}{
		{names: "chart/a.yaml chart/secret.yml -", want: "a piped"},
		{names: "chart", want: "a b"},
		{names: "chart", recursive: true, want: "a b c"},
		{names: "chart/*.json", want: "b"},
		{names: "chart chart/a.yaml", want: "b a"},
		{names: "list.txt typed wide", want: "d e f wide"},
		{names: server.URL + "/typed", want: "f"},
		{names: server.URL + "/none", refused: "status 404"},
		{names: "chart none", refused: "-f none: stat none: no such file"},
		{names: "chart bad", refused: "-f bad/x.yaml: document 1"},
	} {
		all, err := filenames{strings.Fields(c.names), c.recursive}.readSets(t.Context(), strings.NewReader(set("piped")))
		if c.refused != "" {
			require.ErrorContains(t, err, c.refused)
			continue
		}
		require.NoError(t, err, c.names)
		var names []string
		for _, m := range lastOfEach(all, "shop") {
			names = append(names, m.GetName())
		}
		require.Equal(t, strings.Fields(c.want), names, c.names)
	}
}
