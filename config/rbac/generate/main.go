// Command generate writes the roles of each size, and their page of the manual, from config/rbac/rights.yaml.
// It runs in the root of the repository.
package main

import (
	"log"
	"os"
)

func main() {
	files, err := generate(".")
	if err != nil {
		log.Fatal(err)
	}
	for path, text := range files {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			log.Fatal(err)
		}
	}
}

// generate returns the text of each generated file by its path in the repository.
func generate(root string) (map[string]string, error) {
	r, err := readRights(root)
	if err != nil {
		return nil, err
	}
	components, err := readComponents(root)
	if err != nil {
		return nil, err
	}
	files := roleFiles(r)
	files["docs/reference/rights.md"] = page(r, components)
	return files, nil
}
