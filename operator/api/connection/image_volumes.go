package connection

import (
	"regexp"
	"strings"
)

// imageVolumes has the VOLUME for the data of each official image, as its Dockerfile declares it.
var imageVolumes = map[string]string{
	"apache/kafka": "/var/lib/kafka/data", "hashicorp/consul": "/consul/data", "hashicorp/vault": "/vault/file", "mariadb": "/var/lib/mysql",
	"mongo": "/data/db", "mysql": "/var/lib/mysql", "postgres": "/var/lib/postgresql/data", "rabbitmq": "/var/lib/rabbitmq",
}

// postgresSince18 matches the tags whose VOLUME is /var/lib/postgresql. An image that names no version may have that of the table.
var postgresSince18 = regexp.MustCompile(`^(1[89]|[2-9]\d)`)

// addImageVolume notes a VOLUME of the image that hides a folder of a lasting volume. containerd mounts an empty folder at each VOLUME
// that is not itself a mount of the pod (its CRI plugin, volumeMounts).
func (s *Storage) addImageVolume(image string) {
	name, _, _ := strings.Cut(image, "@")
	name = "/" + name + ":"
	for repository, dir := range imageVolumes {
		_, tag, found := strings.Cut(name, "/"+repository+":")
		if !found || (repository == "postgres" && postgresSince18.MatchString(tag)) {
			continue
		}
		if s.Mounts[dir] == "" && s.KindAt(dir) == Lasting {
			s.Mounts[dir] = ImageVolume
		}
	}
}
