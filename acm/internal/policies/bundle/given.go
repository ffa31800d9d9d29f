package bundle

import (
	"bytes"
	"cmp"
	"io/fs"
	"maps"
	"path"
	"slices"

	"go.yaml.in/yaml/v3"
)

// MaxTeamBytes bounds the files of a bundle that a team gives.
const MaxTeamBytes = 512 << 10

// ContentOf reads the files of a team's bundle, by path. The error is a Problems.
func ContentOf(name string, files map[string][]byte) (*Content, error) {
	c := &Content{Name: name, Files: map[string][]byte{}}
	for _, rel := range sortedKeys(files) {
		if !fs.ValidPath(rel) {
			return nil, problemsIn(name, "%.80q is no path within a folder; write it as policy.rego or apps/orders/data.json", rel)
		}
		if err := c.add(rel, func() ([]byte, error) { return files[rel], nil }); err != nil {
			return nil, err
		}
	}
	return c.ofTeam()
}

// Unpack reads a team's bundle from a .tar.gz. The error is a Problems.
func Unpack(name string, tarball []byte) (*Content, error) { return unpackFolder(name, tarball, "") }

func unpackFolder(name string, tarball []byte, folder string) (*Content, error) {
	c := &Content{Name: name, Files: map[string][]byte{}}
	if err := c.unpack(bytes.NewReader(tarball), folder); err != nil {
		return nil, err
	}
	return c.ofTeam()
}

func (c *Content) ofTeam() (*Content, error) {
	if c.size > MaxTeamBytes {
		return nil, problemsIn(c.Name, "larger than %d KiB; leave the tests out, as acm bundle build does", MaxTeamBytes>>10)
	}
	for _, rel := range sortedKeys(c.Files) {
		// An alias repeats a text of any length in two bytes, and nothing can stop the decoder.
		if doc := (yaml.Node{}); isData(rel) && path.Ext(rel) != ".json" && (yaml.Unmarshal(c.Files[rel], &doc) != nil || hasAlias(&doc)) {
			return nil, problemsIn(path.Join(c.Name, rel), "want valid YAML without aliases (*name); write the values out")
		}
	}
	c.Digest = digest(c.Files)
	return c, nil
}

func hasAlias(n *yaml.Node) bool {
	return n.Kind == yaml.AliasNode || slices.ContainsFunc(n.Content, hasAlias)
}

// All are the files as ContentOf takes them, with the signatures.
func (c *Content) All() map[string][]byte {
	all := maps.Clone(c.Files)
	if c.Signatures != nil {
		all[signaturesName] = c.Signatures
	}
	return all
}

// PublicKey makes the key of a Policy from PEM.
func PublicKey(raw []byte, algorithm, scope string) (*Key, error) {
	const maxKeys = 4
	algorithm, all := cmp.Or(algorithm, DefaultAlgorithm), splitPEM(raw)
	if len(all) > maxKeys {
		return nil, problemsIn("", "%d keys, want at most %d", len(all), maxKeys)
	}
	for _, one := range all {
		if err := checkKey(verification, one, algorithm); err != nil {
			return nil, err
		}
	}
	return newKey(raw, algorithm, scope), nil
}

// Key is the one that the platform signs all rules with; nil if it signs none.
func (m *Manager) Key() (*Key, error) { return m.key.Read() }
