// Command hello imports no standard package, so it compiles quickly, and one module, for the bill of materials.
package main

import "github.com/google/go-containerregistry/pkg/compression"

func main() { println("hello", compression.GZip) }
