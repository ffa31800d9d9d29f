//go:build integration

package install_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/stretchr/testify/require"
)

// rebuildPage returns the code blocks of docs/rebuild.md in that language.
func (u *onCall) rebuildPage(language string) (blocks []string) {
	for _, block := range regexp.MustCompile("(?s)```"+language+"\n(.*?)\n```").FindAllStringSubmatch(u.manualPart("docs/rebuild.md"), -1) {
		blocks = append(blocks, block[1])
	}
	return blocks
}

// claimOf tells the UID and the PV of the pod's PVC.
func (u *onCall) claimOf(pod string) (uid, volume string) {
	uid, volume, _ = strings.Cut(u.kubectl("get pvc data-"+pod+" -o jsonpath={.metadata.uid},{.spec.volumeName}"), ",")
	return uid, volume
}

// addVolume adds a PV that every node can use.
func (u *onCall) addVolume(name, class, size string) {
	u.apply(fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: TENANT-%s},
  spec: {accessModes: [ReadWriteOnce], storageClassName: %s, capacity: {storage: %s}, nfs: {server: nowhere.invalid, path: /}}}`, name, class, size))
}

// rebuildsMembers follows docs/rebuild.md. No other story needs the component, so this one installs it.
func rebuildsMembers(u *onCall) {
	commands := u.rebuildPage("sh")
	require.Len(u, commands, 4)
	rebuild, wayBack, move, consent := commands[0]+u.editor(), commands[1]+" --as=editor", commands[2], commands[3]
	u.apply(strings.Replace(u.rebuildPage("yaml")[0], "extends: etcd", "extends: default", 1))
	u.prints("get policy db", "True")
	u.guardedBy("db", u.localVolumes())
	before := u.pods()
	oldClaim, oldVolume := u.claimOf("db-1")

	u.does(rebuild, failed, "db-1 is not rebuilt, and keeps its volumes: .*may not patch PersistentVolumes.*config/components/rebuild")
	u.requireReplaced(before)
	claim, _ := u.claimOf("db-1")
	require.Equal(u, oldClaim, claim)

	out, err := u.try("", "apply", "-f", filepath.Join(repository, "config/components/rebuild/rbac.yaml"))
	require.NoError(u, err, out)
	u.prints("auth can-i patch persistentvolumes --as=system:serviceaccount:assent-system:assent-operator", "yes")
	u.rebuildsInVain(rebuild, wayBack)
	_, volume := u.claimOf("db-1")
	require.Equal(u, oldVolume, volume)

	u.addVolume("spare", u.ns, "1Gi")
	u.does(rebuild, done, "db-1 has caught up")
	_, volume = u.claimOf("db-1")
	require.Equal(u, u.ns+"-spare", volume)
	u.requireReplaced(before, "db-1")
	u.does(wayBack, failed, "the rebuild cannot be canceled")

	for i := range 3 {
		u.addVolume(fmt.Sprint("fast-", i), u.ns+"-fast", "5Gi")
	}
	u.does("set -e; "+strings.Replace(move, `"fast"`, `"`+u.ns+`-fast"`, 1), done, "db-0 has caught up", "db-1 has caught up", "db-2 has caught up")
	require.Equal(u, strings.Repeat(u.ns+"-fast ", 3), u.kubectl("get pvc -o jsonpath={..spec.storageClassName}")+" ")
	u.does("kubectl assent rebuild db --all", done, "nothing to do")

	u.does(consent, done)
	u.prints("get lss db -o jsonpath={.spec.disruption.lostDisk}", "Rebuild")
}

// rebuildsInVain lets the new Pod of db-1 stay Pending, since the only free PV is on a closed node, and takes the way back.
func (u *onCall) rebuildsInVain(rebuild, wayBack string) {
	free := u.kubectl("get pv -o", `jsonpath={range .items[?(@.status.phase=="Available")]}{.metadata.name}{"\n"}{end}`)
	spare := regexp.MustCompile(`(?m)^` + u.ns + `-\d$`).FindString(free)
	u.kubectl("cordon " + spare) // the PVs have the names of their nodes
	u.does(rebuild+" --wait=false", done, "the operator continues")
	u.prints("get pvc data-db-1 -o jsonpath={.spec.volumeName}", spare)
	u.says("kubectl assent why db --as=editor", waits, "assent rebuild db --pod db-1 --cancel")
	u.does(wayBack, done, "its new PV "+spare+" is kept", "it has the volumes that it had before")
	u.awaits("set db 3 Stable")
}
