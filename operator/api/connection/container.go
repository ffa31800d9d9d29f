package connection

import (
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

const filePrefix = "file:"

// variableReference is a text that Kubernetes replaces with a variable.
var variableReference = regexp.MustCompile(`^\$\(([-.\w]+)\)$`)

// container is a container of a pod, with the pod's volumes.
type container struct {
	*corev1.Container
	volumes []corev1.Volume
}

// containersOf returns all containers of a pod. Init containers come last: some charts give only them the password, to write it into a file.
func containersOf(spec *corev1.PodSpec) (all []container) {
	for _, list := range [][]corev1.Container{spec.Containers, spec.InitContainers} {
		for i := range list {
			all = append(all, container{&list[i], spec.Volumes})
		}
	}
	return all
}

// setting is what a container's spec says about a source.
type setting struct {
	Value
	// unknown is true if the container gets a value that the spec does not show. Text is then at most an expression for it.
	unknown bool
	// mounted is true if the source's value is the path at which the container mounts the Secret's key.
	mounted bool
	// unset is the variable that would have the value. It is not in env, so only envFrom can give it.
	unset string
}

// knownValue returns the value, and false if it is unknown or empty.
func (s setting) knownValue() (Value, bool) {
	if s.unknown {
		return Value{}, false
	}
	return s.Value, s.Value != Value{}
}

// fileContent treats the setting as a path, and returns the content of that file. A file that is in no Secret, such as one that Vault
// writes, is unknown.
func (s setting) fileContent() setting {
	if s.mounted {
		return s
	}
	return setting{unknown: true}
}

// valueOf returns the known value of a source. It does not consider envFrom.
func (c container) valueOf(s Source) (Value, bool) { return c.lookupSource(s).knownValue() }

// lookupSource returns what the container's spec says about a file, a flag or a variable. A variable NAME without a value falls back to NAME_FILE.
func (c container) lookupSource(s Source) setting {
	name := string(s)
	if name == "" {
		return setting{}
	}
	if end, isFile := strings.CutPrefix(name, filePrefix); isFile {
		v, _ := c.fileEnding(end)
		return setting{Value: v}
	}
	if strings.HasPrefix(name, "--") {
		found, _ := c.findFlag(name)
		return found
	}
	found := c.resolveVariable(name, len(c.Env))
	filePath := c.resolveVariable(name+"_FILE", len(c.Env))
	_, hasValue := found.knownValue()
	hasFileVariable := filePath.unknown || filePath.Value != Value{}
	if !hasValue && hasFileVariable {
		return filePath.fileContent()
	}
	return found
}

// resolveVariable returns the value of a variable among the container's first envCount ones. The last of one name wins, and $(NAME)
// refers to an earlier one (Kubernetes, EnvVar.value).
func (c container) resolveVariable(name string, envCount int) setting {
	for i, e := range slices.Backward(c.Env[:envCount]) {
		switch {
		case e.Name != name:
		case e.ValueFrom == nil:
			return c.resolveText(e.Value, i)
		case e.ValueFrom.SecretKeyRef != nil:
			return setting{Value: Value{Secret: e.ValueFrom.SecretKeyRef.Name, Key: e.ValueFrom.SecretKeyRef.Key}}
		default:
			return setting{unknown: true}
		}
	}
	return setting{unset: name}
}

// resolveText returns what the text of a variable or an argument stands for: another variable among the first envCount, a mounted
// Secret's key, or the text itself.
func (c container) resolveText(text string, envCount int) setting {
	if name := variableReference.FindStringSubmatch(text); name != nil {
		found := c.resolveVariable(name[1], envCount)
		found.unknown = found.unknown || found.unset != ""
		return found
	}
	if strings.Contains(text, "$(") {
		return setting{Value: Value{Text: text}, unknown: true}
	}
	if v, mounted := c.fileAt(text); mounted {
		return setting{Value: v, mounted: true}
	}
	return setting{Value: Value{Text: text}}
}

// file is a Secret's key at a path. Without a key it is a folder with all keys.
type file struct{ path, secret, key string }

// secretFiles returns the files and folders of Secrets that the container mounts, with their paths in the container.
func (c container) secretFiles() (all []file) {
	for _, m := range c.VolumeMounts {
		at := slices.IndexFunc(c.volumes, func(v corev1.Volume) bool { return v.Name == m.Name })
		if at < 0 {
			continue
		}
		for _, f := range filesOf(&c.volumes[at]) {
			below, within := strings.CutPrefix(f.path+"/", path.Clean(m.SubPath)+"/")
			switch {
			case m.SubPath == "":
				all = append(all, file{path.Join(m.MountPath, f.path), f.secret, f.key})
			case f.key == "": // subPath selects one key of a whole Secret
				all = append(all, file{path.Clean(m.MountPath), f.secret, m.SubPath})
			case within:
				all = append(all, file{path.Join(m.MountPath, below), f.secret, f.key})
			}
		}
	}
	return all
}

// filesOf returns the files and folders of Secrets in a volume, with their paths within the volume.
func filesOf(v *corev1.Volume) (all []file) {
	add := func(secret string, items []corev1.KeyToPath) {
		if len(items) == 0 {
			all = append(all, file{secret: secret})
		}
		for _, item := range items {
			all = append(all, file{path.Clean(item.Path), secret, item.Key})
		}
	}
	if v.Secret != nil {
		add(v.Secret.SecretName, v.Secret.Items)
	}
	if v.Projected != nil {
		for _, s := range v.Projected.Sources {
			if s.Secret != nil {
				add(s.Secret.Name, s.Secret.Items)
			}
		}
	}
	return all
}

// fileAt returns the Secret's key that is mounted at an absolute path.
func (c container) fileAt(at string) (Value, bool) {
	if !path.IsAbs(at) {
		return Value{}, false
	}
	return c.findFile(path.Clean(at), func(have, want string) bool { return have == want })
}

// fileEnding returns the Secret's key for a source of the form DIR/NAME or NAME#KEY. See Source.
func (c container) fileEnding(source string) (Value, bool) {
	end, otherKey, _ := strings.Cut(source, "#")
	v, there := c.findFile("/"+end, strings.HasSuffix)
	if there && otherKey != "" {
		v.Key = otherKey
	}
	return v, there
}

// findFile returns the Secret's key whose path fits. It prefers a file that the volume names to a whole Secret that may have such a key.
func (c container) findFile(want string, fits func(have, want string) bool) (Value, bool) {
	all := c.secretFiles()
	if at := slices.IndexFunc(all, func(f file) bool { return f.key != "" && fits(f.path, want) }); at >= 0 {
		return Value{Secret: all[at].secret, Key: all[at].key}, true
	}
	if at := slices.IndexFunc(all, func(f file) bool { return f.key == "" && fits(f.path, path.Dir(want)) }); at >= 0 {
		return Value{Secret: all[at].secret, Key: path.Base(want)}, true
	}
	return Value{}, false
}
