package main

import (
	"os/exec"
	"runtime"
	"syscall"
)

// runAsChild runs a command that is killed if this process is killed. Otherwise the next run would start it a second time.
func runAsChild(c *exec.Cmd) error {
	// Linux sends the signal when the thread that started the child ends (PR_SET_PDEATHSIG in prctl(2)).
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return c.Run()
}
