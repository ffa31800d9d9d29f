// Package maintenance derives a block's maintenance requests from Node marks, evictions and lost nodes. From the
// progress of those requests it derives each marked Node's answer.
//
// A request never removes a pod by itself. It leads to an Operation, which needs an approval like any other. When the
// request ends, pending steps are withdrawn and stopped pods come back.
//
// The API type of a request is MaintenanceWish. A node is closed if it is cordoned or has a known drainer's taint, and open otherwise.
package maintenance
