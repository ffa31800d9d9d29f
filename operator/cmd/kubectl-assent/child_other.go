//go:build !linux

package main

import "os/exec"

// runAsChild runs a command. Only Linux can kill it when this process is killed.
func runAsChild(c *exec.Cmd) error { return c.Run() }
