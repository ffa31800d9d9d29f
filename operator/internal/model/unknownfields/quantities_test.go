package unknownfields

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

func TestQuantities(t *testing.T) {
	exponent, digits := strings.Repeat("9", maxExponentDigits), strings.Repeat("9", maxQuantityDigits)
	for path, template := range map[string]string{
		"spec.containers[0].resources.limits.cpu":                          `{"spec":{"containers":[{"resources":{"limits":{"cpu":"%s"}}}]}}`,
		"spec.volumes[0].emptyDir.sizeLimit":                               `{"spec":{"volumes":[{"emptyDir":{"sizeLimit":"%s"}}]}}`,
		"spec.initContainers[0].env[0].valueFrom.resourceFieldRef.divisor": `{"spec":{"initContainers":[{"env":[{"valueFrom":{"resourceFieldRef":{"divisor":"%s"}}}]}]}}`,
		"spec.Overhead.cpu":                                                `{"spec":{"Overhead":{"cpu":"%s"}}}`,
	} {
		t.Run(path, func(t *testing.T) {
			decode := func(quantity string) error {
				_, err := Decode(fmt.Appendf(nil, template, quantity), &corev1.PodTemplateSpec{})
				return err
			}
			for _, quantity := range []string{"1Gi", "1e" + exponent, "1e-" + exponent, digits} {
				require.NoError(t, decode(quantity), quantity)
			}
			for _, quantity := range []string{"1e9" + exponent, "9" + digits, "1e999999999", "1e-999999999", "\u00a0 -.5E+999999999", "e-999999999"} {
				require.ErrorContains(t, decode(quantity), path+": write a quantity", quantity)
			}
		})
	}
	t.Run("a text that looks like one", func(t *testing.T) {
		_, err := Decode([]byte(`{"metadata":{"labels":{"commit":"12e45678"}},"spec":{"new":["1e999"]}}`), &corev1.PodTemplateSpec{})
		require.NoError(t, err)
	})
}
