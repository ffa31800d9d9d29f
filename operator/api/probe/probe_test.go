package probe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admission/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestSuspended(t *testing.T) {
	for name, c := range map[string]struct {
		refused []string
		want    bool
	}{
		"in force":                   {[]string{kindHold, kindInstalled}, false},
		"suspended":                  {[]string{kindInstalled}, true},
		"missing admission policies": {nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			create := DryRun(func(_ context.Context, i *v1alpha1.Inspection) error {
				if slices.Contains(c.refused, i.Labels[v1alpha1.LabelProbe]) {
					return errors.New("denied request: " + suspensionAnswer)
				}
				return nil
			})
			suspended, err := create.Suspended(t.Context(), "shop")
			require.NoError(t, err)
			require.Equal(t, c.want, suspended)
		})
	}
	t.Run("another refusal is an error", func(t *testing.T) {
		create := DryRun(func(context.Context, *v1alpha1.Inspection) error { return errors.New("no quota") })
		suspended, err := create.Suspended(t.Context(), "shop")
		require.ErrorContains(t, err, "no quota")
		require.False(t, suspended)
	})
}

func TestUnansweredEvictions(t *testing.T) {
	post := func(answer error, body string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		UnansweredEvictions(func(_ context.Context, i *v1alpha1.Inspection) error {
			require.Equal(t, "shop/db-0", i.Namespace+"/"+i.Name)
			return answer
		}).ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body)))
		return w
	}
	const eviction = `{"request":{"uid":"7","subResource":"eviction","namespace":"shop","name":"db-0"}}`
	for name, c := range map[string]struct {
		answer  error
		message string
	}{
		"a held pod":        {errors.New("denied request: " + evictionAnswer + ", so wait"), evictionAnswer + ", so wait"},
		"a slow API server": {fmt.Errorf("posting: %w", context.DeadlineExceeded), "too busy"},
		"another pod":       {nil, ""},
		"a missing right":   {apierrors.NewForbidden(schema.GroupResource{}, "db-0", errors.New("no role")), ""},
	} {
		t.Run(name, func(t *testing.T) {
			review := admissionv1.AdmissionReview{}
			require.NoError(t, json.Unmarshal(post(c.answer, eviction).Body.Bytes(), &review))
			require.EqualValues(t, "7", review.Response.UID)
			require.Empty(t, review.Response.Patch, "a mark would let the eviction pass")
			require.Equal(t, c.message == "", review.Response.Allowed)
			if c.message != "" {
				require.EqualValues(t, http.StatusTooManyRequests, review.Response.Result.Code)
				require.Contains(t, review.Response.Result.Message, c.message)
			}
		})
	}
	t.Run("other bodies are refused", func(t *testing.T) {
		for _, body := range []string{"", "{}", `{"request":{}}`, strings.Repeat(" ", maxBodyBytes) + eviction} {
			require.Equal(t, http.StatusBadRequest, post(nil, body).Code)
		}
	})
}
