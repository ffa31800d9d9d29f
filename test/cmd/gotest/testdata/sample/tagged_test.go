//go:build integration

package sample

import "testing"

func TestTagged(t *testing.T) { t.Log("it ran") }
