package listatefulset

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
)

const repository = "../../../.."

func TestEverySamplesTemplateIsAccepted(t *testing.T) {
	files, err := filepath.Glob(repository + "/config/samples/*.yaml")
	require.NoError(t, err)
	sets := 0
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for document := range strings.SplitSeq(string(text), "\n---\n") {
			if strings.Contains(document, "\nkind: LiStatefulSet\n") {
				var set v1alpha1.LiStatefulSet
				require.NoError(t, yaml.UnmarshalStrict([]byte(document), &set), file)
				_, err := ReadTemplate(set.Spec.Template.Raw)
				require.NoError(t, err, file)
				sets++
			}
		}
	}
	require.GreaterOrEqual(t, sets, len(files)-1)
}

func TestATemplateMayHaveEveryAnnotationThatACollectorReadsAndNoOtherOfOurs(t *testing.T) {
	with := func(field, key string) error {
		_, err := ReadTemplate(fmt.Appendf(nil, `{"metadata": {%q: {%q: "1"}}, "spec": {"containers": [{"name": "a"}]}}`, field, key))
		return err
	}
	text, err := os.ReadFile(repository + "/docs/reference/facts.md")
	require.NoError(t, err)
	named := regexp.MustCompile(`assent\.dev/[a-z]+-[a-z-]+`).FindAllString(string(text[strings.Index(string(text), "## What each collector knows"):]), -1)
	require.Contains(t, named, "assent.dev/kafka-first-id")
	for _, key := range named {
		require.NoError(t, with("annotations", key))
		require.Error(t, with("labels", key))
	}
	for _, key := range []string{v1alpha1.AnnotationNeeds, v1alpha1.AnnotationMaintenanceID, "assent.dev/galera-bootstrap"} {
		require.ErrorContains(t, with("annotations", key), "reserved for the operator")
	}
}
