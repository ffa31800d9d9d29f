// Package system registers the databases that the ACM knows. Each has a folder here with its collector, actions and recordings, and below
// that its client and its agent, where it has them. What all share is in the packages collect and agent.
package system
